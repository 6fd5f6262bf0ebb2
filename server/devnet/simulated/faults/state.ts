import { SHARED_CODE } from "../../../../plugins/sources/evm-rpc/reading/state/shared-call.ts"
import type { NodeFault, RpcCall } from "../fault.ts"
import { headOf, type View } from "../methods.ts"
import { answerShared, answerState, asksForState, blockIndexOf, codeOf, STATE_METHODS, stateAt } from "../state.ts"

/** The block whose state a call asks for, if the node has it. */
const blockOf = ({ method, params }: RpcCall, view: View) => {
  if (!asksForState(method, params)) return undefined
  const at = params[blockIndexOf(method)]
  const block = at?.blockHash === undefined ? view.chain.at(Number(at)) : view.chain.byHash(at.blockHash)
  return block !== undefined && block.number <= headOf(view) ? block : undefined
}

const isShared = ({ method, params }: RpcCall): boolean =>
  method === "eth_call" && codeOf(params)?.startsWith(SHARED_CODE) === true

/**
 * A full node, which keeps the state of its newest blocks only.
 * Response: The samples of older blocks are skipped and reported.
 */
export const noArchive = (blocks: number): NodeFault => ({
  name: "no-archive",
  says: `keeps the state of only ${blocks} blocks`,
  answer: (call, view, given) => {
    const block = blockOf(call, view)
    return block !== undefined && block.number <= headOf(view) - blocks
      ? { error: { code: -32000, message: `missing trie node ${block.hash.slice(2)} (path ) state is not available` } }
      : given()
  },
})

/**
 * A node that gives a shared call only enough gas for so many reads.
 * Response: The reads are split over several calls.
 */
export const callGasLimit = (reads: number): NodeFault => ({
  name: "call-gas-limit",
  says: `gives a call only enough gas for ${reads} reads`,
  answer: (call, view, given) => {
    const block = isShared(call) ? blockOf(call, view) : undefined
    return block === undefined ? given() : answerShared(block, call.params, reads)
  },
})

/**
 * A node that refuses calls with more than so many bytes of input.
 * Response: The reads are split over several calls.
 */
export const callSizeLimit = (bytes: number): NodeFault => ({
  name: "call-size-limit",
  says: `refuses calls with more than ${bytes} bytes of input`,
  answer: ({ method, params }, _, given) =>
    method === "eth_call" && params[0].data.length > 2 + 2 * bytes
      ? { error: { code: -32000, message: "max initcode size exceeded" } }
      : given(),
})

/**
 * A node that omits the data of a call that reverts.
 * Response: The reads are split over several calls.
 */
export const noRevertData = (): NodeFault => ({
  name: "no-revert-data",
  says: "omits the data of a call that reverts",
  answer: (_, __, given) => {
    const answer = given()
    return "error" in answer && answer.error.code === 3
      ? { error: { code: -32000, message: "execution reverted" } }
      : answer
  },
})

/**
 * A node without EIP-1898.
 * Response: A read that keeps failing for the hash is tried for the number. The block's hash is then checked before and
 * after it.
 */
export const stateByNumberOnly = (): NodeFault => ({
  name: "state-by-number-only",
  says: "refuses to read state by block hash",
  answer: ({ method, params }, _, given) =>
    STATE_METHODS.has(method) && typeof params[blockIndexOf(method)] === "object"
      ? { error: { code: -32602, message: "invalid argument: cannot unmarshal object into a block number" } }
      : given(),
})

/**
 * A node that answers from the state of its head whatever block is named, like HyperEVM's public endpoint.
 * Response: Only values of the right block count. Another node is asked, or the read is reported.
 */
export const stateOfHead = (methods = STATE_METHODS): NodeFault => ({
  name: "state-of-head",
  says: "answers from its head, whatever block is named",
  answer: ({ method, params }, view, given) =>
    methods.has(method) && asksForState(method, params)
      ? answerState(view.chain.at(headOf(view))!, method, params)
      : given(),
})

/**
 * A node that lacks the state of its newest blocks and answers zero for it, like Frontier. Its calls run in the newest
 * block whose state it has.
 * Response: The zero does not count, and the read is retried. Without state overrides the EVM cannot read a slot, so
 * slots that are all zero are reported, even if they are empty.
 */
export const zeroForLateState = (blocks: number): NodeFault => ({
  name: "zero-for-late-state",
  says: `lacks the state of its newest ${blocks} blocks, and answers zero for it`,
  answer: (call, view, given) => {
    const { method, params } = call
    const newest = headOf({ chain: view.chain, lag: view.lag + blocks })
    if (!asksForState(method, params) || (blockOf(call, view)?.number ?? newest + 1) <= newest) return given()
    if (method === "eth_call") return answerState(view.chain.at(newest)!, method, params)
    return answerState({ ...view.chain.head, state: () => 0n }, method, params)
  },
})

/**
 * A node that refuses or ignores the state overrides of `eth_call`.
 * Response: The shared call runs as a creation, or each read is sent alone.
 */
export const noStateOverrides = (how: "refuses" | "ignores"): NodeFault => ({
  name: "no-state-overrides",
  says: `${how} state overrides`,
  answer: ({ method, params }, _, given) => {
    if (method !== "eth_call" || params.length < 3) return given()
    return how === "ignores"
      ? { result: "0x" }
      : { error: { code: -32602, message: "too many arguments, want at most 2" } }
  },
})

/**
 * A node that fails every `eth_call` that brings its own code.
 * Response: The shared call runs as a creation, or each read is sent alone.
 */
export const onlyPlainCalls = (): NodeFault => ({
  name: "only-plain-calls",
  says: "fails calls that bring their own code",
  answer: ({ method, params }, _, given) =>
    method === "eth_call" && codeOf(params) !== undefined
      ? { error: { code: -32603, message: "Internal Server Error" } }
      : given(),
})

/**
 * A node that omits the leading zeros of a storage slot, and all digits of an empty one.
 * Response: An empty answer for a slot is zero.
 */
export const shortSlots = (): NodeFault => ({
  name: "short-slots",
  says: "omits the leading zeros of a slot, and all digits of an empty one",
  answer: ({ method }, _, given) => {
    const answer = given()
    return method === "eth_getStorageAt" && "result" in answer
      ? { result: String(answer.result).replace(/^0x0*/, "0x") }
      : answer
  },
})

/**
 * A node whose calls see the block number of another chain, like Arbitrum, but without the precompile that has the
 * chain's own number.
 * Response: Arbitrum's own number is used, or else the timestamp.
 */
export const otherEvmNumber = (): NodeFault => ({
  name: "other-evm-number",
  says: "gives calls the block number of another chain",
  answer: (call, view, given) => {
    const block = isShared(call) ? blockOf(call, view) : undefined
    return block === undefined
      ? given()
      : answerShared(
          { ...block, state: (question) => stateAt(block, question), number: 9e6 + (block.number >> 3) },
          call.params,
        )
  },
})
