import { createHash } from "node:crypto"
import { MARKER, SHARED_CODE } from "../../../plugins/sources/evm-rpc/reading/state/shared-call.ts"
import type { SimulatedBlock, StateQuestion } from "./view.ts"

export const STATE_METHODS: ReadonlySet<string> = new Set(["eth_call", "eth_getBalance", "eth_getStorageAt"])

/** The answer after a block. Unless the chain defines its state, it is a number below 100 that depends on the hash. */
export const stateAt = (block: SimulatedBlock, question: StateQuestion): bigint | string | null => {
  if (block.state !== undefined) return block.state(question, block)
  const { kind, address, data } = question
  return BigInt(createHash("sha256").update(`${block.hash} ${kind} ${address} ${data}`).digest().readUInt32BE() % 100)
}

const digits = (value: number | bigint, bytes: number): string => value.toString(16).padStart(2 * bytes, "0")

const dataAt = (block: SimulatedBlock, kind: StateQuestion["kind"], address: string, data: string): string | null => {
  const value = stateAt(block, { kind, address: address.toLowerCase(), data })
  return typeof value === "bigint" ? `0x${digits(BigInt.asUintN(256, value), 32)}` : value
}

const reverted = (data: string) => ({ error: { code: 3, message: "execution reverted", data } })

/** Does what the code of evm-rpc's shared call does on a real node. */
export const answerShared = (block: SimulatedBlock, input: string, maxReads = Number.POSITIVE_INFINITY) => {
  const outputs: Array<string> = []
  for (let at = SHARED_CODE.length; at < input.length && outputs.length < maxReads;) {
    const end = at + 44 + 2 * Number.parseInt(input.slice(at + 40, at + 44), 16)
    const data = dataAt(block, "call", `0x${input.slice(at, at + 40)}`, `0x${input.slice(at + 44, end)}`)
    outputs.push(data === null ? "00000000" : `01${digits(data.length / 2 - 1, 3)}${data.slice(2)}`)
    at = end
  }
  return reverted(`0x${MARKER}${outputs.join("")}`)
}

/** Answers one of `STATE_METHODS`. */
export const answerState = (block: SimulatedBlock, method: string, [first, slot]: ReadonlyArray<any>) => {
  if (method === "eth_getBalance")
    return { result: `0x${BigInt(dataAt(block, "balance", first, "") ?? 0).toString(16)}` }
  if (method === "eth_getStorageAt") return { result: dataAt(block, "storage", first, slot) ?? `0x${digits(0, 32)}` }
  if (first.to === undefined)
    return first.data?.startsWith(SHARED_CODE) ? answerShared(block, first.data) : reverted("0x")
  const result = dataAt(block, "call", first.to, first.data)
  return result === null ? reverted("0x") : { result }
}
