import { randomBytes } from "node:crypto"
import { Effect, Redacted } from "effect"
import { errorText } from "../base/error-text.ts"
import { parseAddress } from "../storage/postgres/address.ts"
import { openEndpoint } from "../storage/postgres/endpoint.ts"
import { testFailed } from "./failure.ts"

const unreachable = (why: string) =>
  testFailed(`the test cannot use a schema of its own, so name its database without a pooler: ${why}`)

/** Creates a PostgreSQL schema until the scope closes, and returns the URL that uses it. Tests so share none of our tables. */
export const temporarySchema = Effect.fnUntraced(function* (url: Redacted.Redacted) {
  const { Client } = yield* openEndpoint(url, { createsSchema: false })
  const execute = (statement: string) =>
    Effect.tryPromise({
      try: async () => {
        const client = new Client({})
        await client.connect()
        await client.query(statement).finally(() => client.end())
      },
      catch: (error) => testFailed(`the test's database cannot ${statement}: ${errorText(error)}`),
    })
  const schema = `blockwatcher_test_${randomBytes(8).toString("hex")}`
  yield* Effect.acquireRelease(execute(`create schema ${schema}`), () =>
    Effect.orDie(execute(`drop schema ${schema} cascade`)),
  )
  const address = parseAddress(Redacted.value(url))!
  // The parameter `schema` would be refused if the default schema has tables of ours.
  address.searchParams.delete("schema")
  address.searchParams.set("options", `${address.searchParams.get("options") ?? ""} -c search_path=${schema}`.trim())
  const inSchema = Redacted.make(address.href)
  const reached = yield* Effect.mapError(Effect.scoped(openEndpoint(inSchema)), ({ reason }) => unreachable(reason))
  if (reached.schema !== schema) return yield* unreachable(`it would change the tables in "${reached.schema}"`)
  return inSchema
})
