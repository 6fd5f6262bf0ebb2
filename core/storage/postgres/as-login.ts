import type { NativeClient, NativeResult } from "./native.ts"

/**
 * Runs a statement with the rights of the login, and returns its rows as arrays. A login may act as another role, as with
 * `ALTER ROLE app SET ROLE owner`. That role can neither see what the login's sessions do, nor end them.
 */
export const rowsAsLogin = async <Row>(client: NativeClient, statement: string): Promise<ReadonlyArray<Row>> => {
  const results = await client.query({ text: `SET LOCAL ROLE NONE; ${statement}; RESET ROLE`, rowMode: "array" })
  return (results as ReadonlyArray<NativeResult>)[1]!.rows as ReadonlyArray<Row>
}
