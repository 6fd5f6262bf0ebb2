import type { DeadLetterRow } from "./dead-letter.ts"

const encode = (text: string): string => Buffer.from(text).toString("base64url")

/** The number after `prefix` in an encoded token; null if the token is malformed. */
const numberIn = (token: string, prefix: string): number | null => {
  const value = Number(Buffer.from(token, "base64url").toString().slice(prefix.length))
  return Number.isSafeInteger(value) && value >= 0 && encode(`${prefix}${value}`) === token ? value : null
}

const prefixOf = (network: string): string => `letter:${network}:`

/** The id of a dead letter: its network and the key of its delivery row. */
export const deadLetterId = ({ network, seq }: Pick<DeadLetterRow, "network" | "seq">): string =>
  encode(`${prefixOf(network)}${seq}`)

/** The network and the row's key in a dead letter's id. Null for a malformed id. */
export const parseDeadLetterId = (id: string): { readonly network: string; readonly seq: number } | null => {
  const [, network] = Buffer.from(id, "base64url").toString().split(":")
  if (network === undefined) return null
  const seq = numberIn(id, prefixOf(network))
  return seq === null ? null : { network, seq }
}

/** A page cursor. `died` numbers dead letters in the order of their creation. */
export const deadLetterCursor = (died: number): string => encode(`died:${died}`)

/** The `died` in a page cursor. Null for a malformed cursor. */
export const parseDeadLetterCursor = (cursor: string): number | null => numberIn(cursor, "died:")
