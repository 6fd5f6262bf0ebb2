import type { Call } from "../../rpc/client.ts"
import { areDigits, HASH_LENGTH, MalformedAnswer, show } from "../../wire/values.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import { findOutput, sharedInput } from "./shared-call.ts"

/** A block by its hash (EIP-1898), or by its number in hex. */
export type BlockParameter = { readonly blockHash: string } | string

const REVERTED = Symbol("reverted")
export const OUT_OF_GAS: unique symbol = Symbol("out of gas")

const REVERT = /revert/i
const NO_GAS = /out ?of ?gas/i
const HALT = /invalid ?(?:fe)?(?:opcode|jump)|opcodenotfound|bad ?(?:instruction|jump)|stack ?(?:under|over)flow/i

/** A revert is checked first, because its reason is the contract's own text and can look like any other error. */
const executionError = (error: unknown): symbol | undefined => {
  const text = JSON.stringify(error)
  if (REVERT.test(text) || HALT.test(text)) return REVERTED
  return NO_GAS.test(text) ? OUT_OF_GAS : undefined
}

/** No call names its gas: nodes then use their own limit, and some refuse a higher one. */
export const sharedCall = (requests: ReadonlyArray<StateRequest>, block: BlockParameter): Call => ({
  method: "eth_call",
  params: [{ data: sharedInput(requests) }, block],
  resultOfError: findOutput,
})

export const singleCall = ({ kind, address, data }: StateRequest, block: BlockParameter): Call => {
  if (kind === "balance") return { method: "eth_getBalance", params: [address, block] }
  if (kind === "storage") return { method: "eth_getStorageAt", params: [address, data, block] }
  return { method: "eth_call", params: [{ to: address, data }, block], resultOfError: executionError }
}

/** More counts as a revert. As a failure, it would let any contract delay a network. */
const MAX_ANSWER_BYTES = 2 ** 20

/** Reads the result of `singleCall`. Balances and slots become one word. Throws `MalformedAnswer`. */
export const singleAnswer = ({ kind, address }: StateRequest, result: unknown): string | null => {
  if (result === REVERTED) return null
  if (typeof result === "string" && result.startsWith("0x") && areDigits(result, 2)) {
    if (result.length > 2 + 2 * MAX_ANSWER_BYTES) return null
    if (kind === "view" || kind === "call") {
      if (result.length % 2 === 0) return result.toLowerCase()
    } else if (result.length > 2 && result.length <= HASH_LENGTH)
      return `0x${result.slice(2).toLowerCase().padStart(64, "0")}`
  }
  throw new MalformedAnswer(`the answer for ${address} should be hex data, but is ${show(result)}`)
}
