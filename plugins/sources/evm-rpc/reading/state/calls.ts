import { Predicate } from "effect"
import { getCreateAddress } from "viem/utils"
import type { Call } from "../../rpc/client.ts"
import { areDigits, HASH_LENGTH, MalformedAnswer, show, ZERO_ADDRESS } from "../../wire/values.ts"
import { isCall, type StateRequest } from "../../selectors/reads/request.ts"
import { findOutput, isSlot, SHARED_CODE, sharedInput } from "./shared-call.ts"

/** A block by its hash (EIP-1898), or by its number in hex. */
export type BlockParameter = { readonly blockHash: string } | string

const REVERTED = Symbol("reverted")
export const OUT_OF_GAS: unique symbol = Symbol("out of gas")

const REVERT = /revert/i
const NO_GAS = /out ?of ?gas/i

/** How geth, reth, Besu and Nethermind name the halts of the EVM. */
const HALT = new RegExp(
  [
    "invalid ?(?:(?:0x)?fe ?)?(?:opcode|jump|code)",
    "opcode ?not ?(?:found|activated)",
    "bad ?(?:instruction|jump)",
    "stack ?(?:underflow|overflow|limit)",
    "write protection|static ?call ?violation|state ?change",
    "return data out of bounds|out ?of ?offset|access ?violation",
    "(?:gas|nonce) uint64 overflow",
    "call ?(?:depth exceeded|too ?deep)",
    "insufficient balance for transfer|address collision|max code size",
  ].join("|"),
  "i",
)

/**
 * Matches the words that reth and Frontier put before the name of any halt, but also before a failure of their
 * database.
 */
const ANY_HALT = /\bevm (?:error|fatal)\b/i
const OWN_FAULT = /database|external|provider|trie|prun|discarded|available|header|time.?d? ?out/i

/**
 * Whether a node's error is a revert or a lack of gas; undefined if it is neither. A revert is checked first, because
 * its reason is the contract's own text and can look like any other error.
 */
export const executionError = (error: unknown): symbol | undefined => {
  const text = JSON.stringify(error)
  if (REVERT.test(text) || HALT.test(text)) return REVERTED
  if (NO_GAS.test(text)) return OUT_OF_GAS
  return ANY_HALT.test(text) && !OWN_FAULT.test(text) ? REVERTED : undefined
}

/** Finds the data of a revert in a node's error. Nodes nest it, or put a word before it. */
export const revertData = (error: unknown): `0x${string}` =>
  Predicate.isObject(error)
    ? revertData(error["data"] ?? error["originalError"])
    : ((/0x[0-9a-f]*$/i.exec(String(error))?.[0] ?? "0x") as `0x${string}`)

/** Code that returns the word on the stack, and then the word 0x6277, which no other answer ends with. */
export const RETURN_WORD = "60005261627760205260406000f3"

/** EVM code that returns the storage slot which its call data names. */
export const SLOT_CODE = `0x60003554${RETURN_WORD}`

/**
 * The state overrides of a shared call: its code at address 0, and `SLOT_CODE` at each contract whose slots are read.
 * Only a contract's own code can read its slots. Other reads would see that code, so slots share a call only with
 * slots.
 */
const overridesFor = (requests: ReadonlyArray<StateRequest>) => ({
  [ZERO_ADDRESS]: { code: SHARED_CODE },
  ...Object.fromEntries(requests.filter(isSlot).map(({ address }) => [address, { code: SLOT_CODE }])),
})

/**
 * The one `eth_call` that makes several reads. With an override, the reads come from address 0, as those of a plain
 * call do. No call names its gas: nodes then use their own limit, and some refuse a higher one.
 */
export const sharedCall = (requests: ReadonlyArray<StateRequest>, block: BlockParameter, overrides: boolean): Call => ({
  method: "eth_call",
  params: overrides
    ? [{ to: ZERO_ADDRESS, data: `0x${sharedInput(requests)}` }, block, overridesFor(requests)]
    : [{ data: SHARED_CODE + sharedInput(requests) }, block],
  resultOfError: findOutput,
})

/** A shared call without reads, which tells only in which block it ran. */
export const blockCheckCall = (block: BlockParameter): Call => sharedCall([], block, false)

export const OPCODES = { address: "30", balance: "31", code: "3b", delegate: "51", storage: "54" } as const

const evmParams = ({ kind, address, data }: StateRequest, block: BlockParameter): ReadonlyArray<unknown> => {
  if (kind === "balance" || kind === "code")
    return [{ data: `0x73${address.slice(2)}${OPCODES[kind]}${RETURN_WORD}` }, block]
  // Copies 23 bytes of its code to the end of a word, and loads that.
  if (kind === "delegate")
    return [{ data: `0x60176000600973${address.slice(2)}3c6000${OPCODES.delegate}${RETURN_WORD}` }, block]
  // No instruction reads a nonce, but the address of a creation follows from that of its sender.
  if (kind === "nonce") return [{ from: address, data: `0x${OPCODES.address}${RETURN_WORD}` }, block]
  const code = `0x7f${data.slice(2)}${OPCODES.storage}${RETURN_WORD}`
  return [{ to: address, data: "0x" }, block, { [address]: { code } }]
}

/** Lets the EVM make a read that is no call. */
export const evmRead = (request: StateRequest, block: BlockParameter): Call => ({
  method: "eth_call",
  params: evmParams(request, block),
})

const toWord = (digits: string): string => `0x${digits.toLowerCase().padStart(64, "0")}`

/** The word that `evmRead` finds if this answer is right. */
export const expectedWord = ({ kind, address }: StateRequest, answer: string | null): string | null =>
  kind === "nonce" && answer !== null
    ? toWord(getCreateAddress({ from: address as `0x${string}`, nonce: BigInt(answer) }).slice(2))
    : answer

/** The word that `evmRead` or `SLOT_CODE` found; undefined if it did not run. */
export const evmWord = (result: unknown): string | undefined =>
  typeof result === "string" ? /^(0x[0-9a-f]{64})0{60}6277$/.exec(result.toLowerCase())?.[1] : undefined

export const HEAD: Call = { method: "eth_blockNumber", params: [] }

const METHODS = {
  balance: "eth_getBalance",
  code: "eth_getCode",
  delegate: "eth_getCode",
  nonce: "eth_getTransactionCount",
}

export const singleCall = ({ kind, address, data, written }: StateRequest, block: BlockParameter): Call => {
  if (kind === "storage") return { method: "eth_getStorageAt", params: [address, data, block] }
  if (kind !== "view" && kind !== "call") return { method: METHODS[kind], params: [address, block] }
  const params = [written?.transaction ?? { to: address, data }, block, ...(written?.overrides ?? [])]
  return { method: "eth_call", params, resultOfError: executionError }
}

/**
 * The longest answer of a call. A longer one counts as a revert, because as a failure it would let any contract delay a
 * network.
 */
export const MAX_ANSWER_BYTES = 2 ** 20

const isHex = (result: unknown): result is string =>
  typeof result === "string" && result.startsWith("0x") && areDigits(result, 2)

/** The result of a `singleCall` that is no call, as one word; null if it is malformed. */
export const wordOf = ({ kind }: StateRequest, result: unknown): string | null => {
  if (!isHex(result)) return null
  if (kind === "delegate") return toWord(result.slice(2, 48).padEnd(46, "0"))
  if (kind !== "code") return result.length <= HASH_LENGTH ? toWord(result.slice(2)) : null
  // Some nodes write empty code as a quantity.
  return result.length % 2 === 0 || result === "0x0" ? toWord(((result.length - 2) >> 1).toString(16)) : null
}

/** Reads the result of `singleCall`. Throws `MalformedAnswer`. */
export const singleAnswer = (request: StateRequest, result: unknown): string | null => {
  if (!isCall(request)) {
    const word = wordOf(request, result)
    if (word !== null) return word
  } else if (result === REVERTED) return null
  else if (isHex(result)) {
    if (result.length > 2 + 2 * MAX_ANSWER_BYTES) return null
    if (result.length % 2 === 0) return result.toLowerCase()
  }
  throw new MalformedAnswer(`the answer for ${request.address} should be hex data, but is ${show(result)}`)
}

const ZERO_WORD = `0x${"0".repeat(64)}`

/**
 * Whether an answer is a zero that is not the result of a call. Frontier also gives that for a block whose state it
 * lacks.
 */
export const isZero = (request: StateRequest, answer: string | null): boolean =>
  !isCall(request) && answer === ZERO_WORD
