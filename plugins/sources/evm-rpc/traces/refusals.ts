import { isTooLarge, isTransient, type RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"

/**
 * Why a node returned no trace.
 *
 * - `unsupported`: it does not offer the method
 * - `pruned`: it says that it lacks the state that the block needs
 * - `outage`: it cannot answer now
 * - `unclear`: the trace is missing, incomplete or refused, and may still come
 */
export type Refusal = "unsupported" | "pruned" | "outage" | "unclear"

const PRUNED =
  /missing trie node|historical state|prun(?:ed|ing)|archive|too old|no state|state\b.{0,100}\b(?:unavailable|not available|not found|discarded)|insufficient changesets|height is not available/i

const NOT_OFFERED =
  /not (?:supported|whitelisted|allowed|permitted|enabled|implemented)|unsupported|disabled|restricted|unknown (?:method|tracer)|tracer (?:not found|is not defined)|\b(?:plans?|(?:free)?tier|paid)\b/i

/** What proxies answer for a method that they block. */
const BLOCKED = /: HTTP (?:40[1235]|501)\b/

export const refusalOf = ({ client }: RpcNode, failure: RpcFailure): Refusal => {
  const { kind } = failure
  const words = failure.reason.slice(client.label.length)
  if (kind === "quota" || /temporar|not JSON-RPC/i.test(words)) return "outage"
  if (PRUNED.test(words)) return "pruned"
  if (kind === "unsupported" || BLOCKED.test(words)) return "unsupported"
  if (isTransient(failure)) return "outage"
  return !isTooLarge(failure) && NOT_OFFERED.test(words) ? "unsupported" : "unclear"
}

/** Whether the node may still trace the block's transactions one by one. */
export const isTooHeavy = (failure: RpcFailure): boolean =>
  isTooLarge(failure) || failure.timedOut === true || /time.?d? ?out|too (?:big|large)/i.test(failure.reason)
