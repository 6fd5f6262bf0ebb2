import type { NodeFault, RpcCall } from "../fault.ts"
import { headOf, type View } from "../methods.ts"
import { answerShared, STATE_METHODS } from "../state.ts"

/** The block whose state a call asks for, if the node has it. */
const blockOf = ({ method, params }: RpcCall, view: View) => {
  if (!STATE_METHODS.has(method)) return undefined
  const at = params.at(-1)
  const block = at?.blockHash === undefined ? view.chain.at(Number(at)) : view.chain.byHash(at.blockHash)
  return block !== undefined && block.number <= headOf(view) ? block : undefined
}

const isShared = ({ method, params }: RpcCall): boolean => method === "eth_call" && params[0].to === undefined

/** A full node, which keeps the state of its newest blocks only. */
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

export const callGasLimit = (reads: number): NodeFault => ({
  name: "call-gas-limit",
  says: `gives a call only enough gas for ${reads} reads`,
  answer: (call, view, given) => {
    const block = isShared(call) ? blockOf(call, view) : undefined
    return block === undefined ? given() : answerShared(block, call.params[0].data, reads)
  },
})

export const callSizeLimit = (bytes: number): NodeFault => ({
  name: "call-size-limit",
  says: `refuses calls with more than ${bytes} bytes of input`,
  answer: ({ method, params }, _, given) =>
    method === "eth_call" && params[0].data.length > 2 + 2 * bytes
      ? { error: { code: -32000, message: "max initcode size exceeded" } }
      : given(),
})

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

/** A node without EIP-1898. */
export const stateByNumberOnly = (): NodeFault => ({
  name: "state-by-number-only",
  says: "refuses to read state by block hash",
  answer: ({ method, params }, _, given) =>
    STATE_METHODS.has(method) && typeof params.at(-1) === "object"
      ? { error: { code: -32602, message: "invalid argument: cannot unmarshal object into a block number" } }
      : given(),
})
