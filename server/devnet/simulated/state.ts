import { createHash } from "node:crypto"
import { getCreateAddress } from "viem/utils"
import { OPCODES, RETURN_WORD, SLOT_CODE } from "../../../plugins/sources/evm-rpc/reading/state/calls.ts"
import { ACCOUNT_READS, MARKER, SHARED_CODE } from "../../../plugins/sources/evm-rpc/reading/state/shared-call.ts"
import type { SimulatedBlock, StateOf, StateQuestion } from "./view.ts"

export const STATE_METHODS: ReadonlySet<string> = new Set([
  "eth_call",
  "eth_getBalance",
  "eth_getCode",
  "eth_getStorageAt",
  "eth_getTransactionCount",
])

/**
 * Whether a call reads the simulated state. `eth_getCode` for the latest block does not: simulated code has only a
 * size, so it is not offered to the checks that inspect code.
 */
export const asksForState = (method: string, params: ReadonlyArray<any>): boolean =>
  STATE_METHODS.has(method) && !(method === "eth_getCode" && params[1] === "latest")

/** The index of the block among the parameters of one of `STATE_METHODS`. */
export const blockIndexOf = (method: string): number => (method === "eth_getStorageAt" ? 2 : 1)

/** The default state, which answers each question with a number below 100 that depends on the block's hash. */
export const arbitraryState: StateOf = ({ kind, address, data }, block) =>
  BigInt(createHash("sha256").update(`${block.hash} ${kind} ${address} ${data}`).digest().readUInt32BE() % 100)

/** The answer after a block. It is arbitrary unless the chain defines its state. */
export const stateAt = (block: SimulatedBlock, question: StateQuestion): bigint | string | null =>
  (block.state ?? arbitraryState)(question, block)

const digits = (value: number | bigint, bytes: number): string => value.toString(16).padStart(2 * bytes, "0")

const dataAt = (block: SimulatedBlock, kind: StateQuestion["kind"], address: string, data: string): string | null => {
  const value = stateAt(block, { kind, address: address.toLowerCase(), data })
  return typeof value === "bigint" ? `0x${digits(BigInt.asUintN(256, value), 32)}` : value
}

const numberAt = (block: SimulatedBlock, kind: StateQuestion["kind"], address: string, slot = ""): bigint =>
  BigInt(dataAt(block, kind, address, slot) ?? 0)

/** Returns the answer that evm-rpc's code `RETURN_WORD` gives for a word: the word, and then the marker 0x6277. */
const marked = (word: bigint): string => `0x${digits(word, 32)}${digits(0x6277, 32)}`

const reverted = (data: string) => ({ error: { code: 3, message: "execution reverted", data } })

/** The code that an `eth_call` brings along, as a creation or as an override of the called address. */
export const codeOf = ([call, , overrides]: ReadonlyArray<any>): string | undefined =>
  call.to === undefined ? call.data : overrides?.[call.to]?.code

/** Does what the code of evm-rpc's shared call does on a real node. */
export const answerShared = (
  block: SimulatedBlock,
  params: ReadonlyArray<any>,
  maxReads = Number.POSITIVE_INFINITY,
) => {
  const [{ to, data: sent }, , overrides] = params
  const input: string = sent.slice(to === undefined ? SHARED_CODE.length : 2)
  const outputs: Array<string> = []
  for (let at = 0; at < input.length && outputs.length < maxReads;) {
    const address = `0x${input.slice(at, at + 40)}`
    const length = input.slice(at + 40, at + 44)
    const kind = (["balance", "code", "delegate"] as const).find((one) => ACCOUNT_READS[one] === length)
    const end = at + 44 + (kind === undefined ? 2 * Number.parseInt(length, 16) : 0)
    const asked = `0x${input.slice(at + 44, end)}`
    let data: string | null
    // Simulated code is all zeros.
    if (kind !== undefined) data = `0x${digits(kind === "delegate" ? 0 : numberAt(block, kind, address), 32)}`
    else if (overrides?.[address]?.code === SLOT_CODE) data = marked(numberAt(block, "storage", address, asked))
    else data = dataAt(block, "call", address, asked)
    outputs.push(data === null ? "00000000" : `01${digits(data.length / 2 - 1, 3)}${data.slice(2)}`)
    at = end
  }
  const output = `0x${MARKER}${digits(block.number, 8)}${digits(block.timestamp, 8)}${outputs.join("")}`
  return to === undefined && input !== "" ? reverted(output) : { result: output }
}

/** Does what the code of evm-rpc's `evmRead` does: an optional push, and one instruction. */
const evmNumber = (block: SimulatedBlock, { from, to }: Record<"from" | "to", `0x${string}`>, code: string): bigint => {
  const pushed = `0x${code.slice(4, -2)}`
  const opcode = code.slice(-2)
  // Simulated code is all zeros.
  if (opcode === OPCODES.delegate) return 0n
  if (opcode === OPCODES.storage) return numberAt(block, "storage", to, pushed)
  if (opcode === OPCODES.address) return BigInt(getCreateAddress({ from, nonce: numberAt(block, "nonce", from) }))
  return numberAt(block, opcode === OPCODES.code ? "code" : "balance", pushed)
}

/** Answers one of `STATE_METHODS`. */
export const answerState = (block: SimulatedBlock, method: string, params: ReadonlyArray<any>) => {
  const [first, slot] = params
  if (method === "eth_getBalance") return { result: `0x${numberAt(block, "balance", first).toString(16)}` }
  if (method === "eth_getTransactionCount") return { result: `0x${numberAt(block, "nonce", first).toString(16)}` }
  if (method === "eth_getCode") return { result: `0x${"00".repeat(Number(numberAt(block, "code", first)))}` }
  if (method === "eth_getStorageAt") return { result: `0x${digits(numberAt(block, "storage", first, slot), 32)}` }
  const code = codeOf(params)
  if (code?.startsWith(SHARED_CODE)) return answerShared(block, params)
  if (code?.endsWith(RETURN_WORD)) {
    const word = evmNumber(block, first, code.slice(0, -RETURN_WORD.length))
    return { result: marked(word) }
  }
  const result = first.to === undefined ? null : dataAt(block, "call", first.to, first.data)
  return result === null ? reverted("0x") : { result }
}
