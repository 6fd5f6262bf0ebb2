import { Effect } from "effect"
import { NEAR_BLOCKS } from "../../config.ts"
import { hasStatus, INVALID_PARAMS, isTooLarge, isTransient, type RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { says } from "../../rpc/error-patterns.ts"
import { readQuantity, toQuantity, ZERO_ADDRESS } from "../../wire/values.ts"

const saysNoState = (failure: RpcFailure): boolean => says(failure, "pruned", "noVersion")

/**
 * Whether a node says that a request exceeds a limit on gas or size. Unlike `isTooLarge`, this leaves out timeouts,
 * which depend on the node's load.
 */
const isOverLimit = (failure: RpcFailure): boolean =>
  failure.shown === "over-limit" || says(failure, "overGasOrSize", "tooLarge")

/** Whether the node lacks the block or its state, either still or already. */
export const lacksState = (failure: RpcFailure): boolean =>
  failure.kind === "missing" ||
  (failure.kind !== "quota" && !says(failure, "aboutOverride") && (saysNoState(failure) || says(failure, "noBlock")))

/** Whether the node answers with an error that it might not give for a block's number. */
export const mayRefuseHashes = (failure: RpcFailure): boolean =>
  (!isTransient(failure) || failure.status === 400 || says(failure, "internal")) &&
  !saysNoState(failure) &&
  !isOverLimit(failure)

/** The JSON-RPC code of a parse error, which Ganache also gives to a parameter of the wrong type. */
const PARSE_ERROR = -32700

/** Whether the error is how most nodes say that they accept only numbers for blocks. */
export const refusesHashes = (failure: RpcFailure): boolean =>
  !lacksState(failure) &&
  (failure.code === INVALID_PARAMS || failure.code === PARSE_ERROR || says(failure, "invalidArgument"))

/** Whether fewer reads in a shared call, or none, may succeed. */
export const mayRefuseSharing = (failure: RpcFailure): boolean =>
  !lacksState(failure) &&
  (isTooLarge(failure) || failure.kind === "refused" || says(failure, "aboutExecution", "tooLarge"))

/** Whether the failure can be one of this call, rather than of the node. A call that hangs is not tried in other forms. */
export const mayConcernCall = (failure: RpcFailure): boolean =>
  !lacksState(failure) && failure.kind !== "quota" && failure.timedOut !== true

export const servesOnlyHead = (failure: RpcFailure): boolean => says(failure, "onlyHead")

/** Whether a call exceeds the node's limit on gas or size. */
export const exceedsLimit = (failure: RpcFailure): boolean =>
  !isTransient(failure) && (hasStatus(failure, 413) || isOverLimit(failure))

const isInternalError = (failure: RpcFailure): boolean => failure.code === -32603 && says(failure, "internal")

/**
 * Whether the internal errors of an old block's calls mean that the node lacks its state. Besu gives no other reason
 * for a call, but it answers null for a balance in such a block.
 */
export const hidesMissingState = (node: RpcNode, block: number, failures: ReadonlyArray<RpcFailure>) => {
  const isRecent = node.head >= block && node.head <= block + NEAR_BLOCKS
  if (isRecent || !failures.every((one) => isInternalError(one) || lacksState(one))) return Effect.succeed(false)
  return Effect.match(node.client.call({ method: "eth_getBalance", params: [ZERO_ADDRESS, toQuantity(block)] }), {
    onSuccess: (balance) => balance === null,
    onFailure: () => false,
  })
}

/** Whether the node has dropped the state of a block. A node that lags can use the same words, so its head decides. */
export const hasDropped = Effect.fnUntraced(function* ({ client }: RpcNode, block: number, failure: RpcFailure) {
  const answer = yield* client.call({ method: "eth_blockNumber", params: [] })
  const head = yield* client.read(() => readQuantity(answer, "the block number"))
  // Under a load balancer, one machine may not know a block that another has passed.
  return head > block + (saysNoState(failure) ? 0 : NEAR_BLOCKS)
})
