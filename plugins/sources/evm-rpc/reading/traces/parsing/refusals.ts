import { INVALID_PARAMS, isTooLarge, isTransient, type RpcFailure } from "../../../rpc/errors.ts"
import { says } from "../../../rpc/error-patterns.ts"

/**
 * Why a node returned no trace.
 *
 * - `unsupported`: it does not support the method
 * - `pruned`: it says that it lacks the state that the block needs
 * - `outage`: it cannot answer now
 * - `unclear`: the trace is missing, incomplete or refused, and may still come
 */
export type Refusal = "unsupported" | "pruned" | "outage" | "unclear"

/** What proxies answer for a method that they block. */
const BLOCKED = new Set([401, 402, 403, 405, 501])

/** Whether the node began to trace, and gave up for the time or the size. */
export const exceedsLimit = (failure: RpcFailure): boolean =>
  isTooLarge(failure) || says(failure, "executionTimeout", "tooLarge")

export const refusalOf = (failure: RpcFailure): Refusal => {
  const { kind } = failure
  const isNotJsonRpc = kind === "malformed" && failure.status !== undefined
  if (kind === "quota" || isNotJsonRpc || says(failure, "temporary")) return "outage"
  if (says(failure, "pruned", "noHeight")) return "pruned"
  if (says(failure, "unknownType")) return "unclear"
  if (kind === "unsupported" || failure.shown === "unsupported" || BLOCKED.has(failure.status ?? 0))
    return "unsupported"
  if (isTransient(failure) && !exceedsLimit(failure)) return "outage"
  return !isTooLarge(failure) && says(failure, "notSupported") ? "unsupported" : "unclear"
}

/** Whether asking the node in another way would only add to the wait. */
export const isBusy = ({ kind, timedOut }: RpcFailure): boolean => kind === "quota" || timedOut === true

/** Whether the node may still trace the block's transactions one by one. */
export const isTooHeavy = (failure: RpcFailure): boolean =>
  exceedsLimit(failure) || failure.timedOut === true || says(failure, "timedOut")

/** Whether the node may have refused only because it was tracing other blocks, and may be asked again at once. */
export const mayBeFull = (failure: RpcFailure): boolean =>
  ["outage", "unclear"].includes(refusalOf(failure)) &&
  failure.kind !== "missing" &&
  !isBusy(failure) &&
  !isTooHeavy(failure) &&
  failure.retryAfterMs === undefined

/** Whether the node may have refused the request for its option `timeout`, which not all nodes know or allow. */
export const mayRefuseTimeout = (failure: RpcFailure): boolean =>
  failure.code === INVALID_PARAMS ||
  failure.status === 400 ||
  (failure.kind === "refused" && says(failure, "aboutOption")) ||
  says(failure, "badTimeout")
