import { INVALID_PARAMS, isTooLarge, isTransient, type RpcFailure } from "../rpc/errors.ts"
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
  /not (?:supported|whitelisted|allowed|permitted|enabled|implemented)|unsupported|only supports|disabled|restricted|unknown (?:method|tracer)|tracer (?:not found|is not defined)|\b(?:plans?|(?:free)?tier|paid)\b/i

/** Like `NOT_OFFERED`, but about one transaction. */
const UNKNOWN_TYPE = /(?<!tracer? )\btype (?:\w+ )?(?:is )?not supported|unsupported (?:transaction|tx) type/i

/** What proxies answer for a method that they block. */
const BLOCKED = new Set([401, 402, 403, 405, 501])

/** Whether the node began to trace, and gave up for the time or the size. */
export const exceedsLimit = (failure: RpcFailure): boolean =>
  isTooLarge(failure) || /execution timeout|too (?:big|large)/i.test(failure.reason)

export const refusalOf = ({ client }: RpcNode, failure: RpcFailure): Refusal => {
  const { kind } = failure
  const words = failure.reason.slice(client.label.length)
  const isNotJsonRpc = kind === "malformed" && failure.status !== undefined
  if (kind === "quota" || isNotJsonRpc || /temporar/i.test(words)) return "outage"
  if (PRUNED.test(words)) return "pruned"
  if (UNKNOWN_TYPE.test(words)) return "unclear"
  if (kind === "unsupported" || BLOCKED.has(failure.status ?? 0)) return "unsupported"
  if (isTransient(failure) && !exceedsLimit(failure)) return "outage"
  return !isTooLarge(failure) && NOT_OFFERED.test(words) ? "unsupported" : "unclear"
}

/** Whether asking the node in another way would only add to the wait. */
export const isBusy = ({ kind, timedOut }: RpcFailure): boolean => kind === "quota" || timedOut === true

/** Whether the node may still trace the block's transactions one by one. */
export const isTooHeavy = (failure: RpcFailure): boolean =>
  exceedsLimit(failure) || failure.timedOut === true || /time.?d? ?out/i.test(failure.reason)

/** Whether the node may have refused the request for its option `timeout`, which not all nodes know or allow. */
export const mayRefuseTimeout = ({ kind, code, status, reason }: RpcFailure): boolean =>
  code === INVALID_PARAMS ||
  status === 400 ||
  (kind === "refused" && /option|param|argument|field/i.test(reason)) ||
  (/\btimeout\b/i.test(reason) && /unknown|unexpected|unrecogni|invalid|allowed|support|maximum/i.test(reason))
