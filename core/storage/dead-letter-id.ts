import { fromBase64Url, toBase64Url } from "../base/base64url.ts"
import type { DeadLetterRow } from "./dead-letter.ts"

/** The number after `prefix` in an encoded token; null if the token is malformed. */
const numberIn = (token: string, prefix: string): number | null => {
  const value = Number(fromBase64Url(token)?.slice(prefix.length))
  return Number.isSafeInteger(value) && value >= 0 && toBase64Url(`${prefix}${value}`) === token ? value : null
}

const prefixOf = (network: string): string => `letter:${network}:`

/** The id of a dead letter: its network and the key of its delivery row. */
export const deadLetterId = ({ network, seq }: Pick<DeadLetterRow, "network" | "seq">): string =>
  toBase64Url(`${prefixOf(network)}${seq}`)

/** The network and the row's key in a dead letter's id. Null for a malformed id. */
export const parseDeadLetterId = (id: string): { readonly network: string; readonly seq: number } | null => {
  const network = fromBase64Url(id)?.split(":")[1]
  if (network === undefined) return null
  const seq = numberIn(id, prefixOf(network))
  return seq === null ? null : { network, seq }
}

/** A page cursor. `died` numbers dead letters in the order of their creation. */
export const deadLetterCursor = (died: number): string => toBase64Url(`died:${died}`)

/** The `died` in a page cursor. Null for a malformed cursor. */
export const parseDeadLetterCursor = (cursor: string): number | null => numberIn(cursor, "died:")
