import { Effect } from "effect"
import { NEAR_BLOCKS } from "../../config.ts"
import { hasStatus, INVALID_PARAMS, isTooLarge, isTransient, type RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { readQuantity } from "../../wire/values.ts"

const NO_STATE =
  /missing trie node|prun|archiv|historical|\bstate\b.*(?:not available|unavailable|not found|discarded)|no state|version does not exist|too old|blockoutofrange/i

const NO_BLOCK = /(?:block|header|resource|hash).*not (?:be )?found|not (?:currently )?canonical/i

/** Unlike `isTooLarge`, this leaves out timeouts, which depend on the node's load. */
const OVER_LIMIT = /more gas than|gas required exceeds|size (?:limit )?exceeded|too (?:large|big)|oversized/i

/** Without the name of the node, which may contain a word such as "archive". */
const messageOf = ({ reason }: RpcFailure): string => reason.slice(reason.indexOf(": "))

/** Whether the node lacks the block or its state, either still or already. */
export const lacksState = (failure: RpcFailure): boolean =>
  failure.kind === "missing" ||
  (failure.kind !== "quota" &&
    !/override/i.test(messageOf(failure)) &&
    [NO_STATE, NO_BLOCK].some((words) => words.test(messageOf(failure))))

/** Whether the node answers with an error that it might not give for a block's number. */
export const mayRefuseHashes = (failure: RpcFailure): boolean =>
  (!isTransient(failure) || failure.status === 400 || /internal (?:server )?error/i.test(messageOf(failure))) &&
  ![NO_STATE, OVER_LIMIT].some((words) => words.test(messageOf(failure)))

/** Whether the error is how most nodes say that they accept only numbers for blocks. */
export const refusesHashes = (failure: RpcFailure): boolean =>
  !lacksState(failure) &&
  (failure.code === INVALID_PARAMS || /invalid (?:argument|param)|unmarshal/i.test(messageOf(failure)))

/** Whether fewer reads in a shared call, or none, may succeed. */
export const mayRefuseSharing = (failure: RpcFailure): boolean =>
  !lacksState(failure) &&
  (isTooLarge(failure) || failure.kind === "refused" || /execution|revert|\bgas\b|too large/i.test(messageOf(failure)))

/** Whether the failure can be one of this call, rather than of the node. A call that hangs is not tried in other forms. */
export const mayConcernCall = (failure: RpcFailure): boolean =>
  !lacksState(failure) && failure.kind !== "quota" && failure.timedOut !== true

/** java-tron refuses a block number in these words, and answers for a block hash from its head. */
export const servesOnlyHead = (failure: RpcFailure): boolean =>
  /(?:only|just) support.*latest|only.*latest.*support/i.test(messageOf(failure))

/** Whether a call exceeds the node's limit on gas or size. */
export const exceedsLimit = (failure: RpcFailure): boolean =>
  !isTransient(failure) && (hasStatus(failure, 413) || OVER_LIMIT.test(messageOf(failure)))

/** Whether the node has dropped the state of a block. A node that lags can use the same words, so its head decides. */
export const hasDropped = Effect.fnUntraced(function* ({ client }: RpcNode, block: number, failure: RpcFailure) {
  const answer = yield* client.call({ method: "eth_blockNumber", params: [] })
  const head = yield* client.read(() => readQuantity(answer, "the block number"))
  // Under a load balancer, one machine may not know a block that another has passed.
  return head > block + (NO_STATE.test(messageOf(failure)) ? 0 : NEAR_BLOCKS)
})
