import { knownChain } from "../chains/table.ts"
import { EMPTY_ROOT, hasEntries } from "./header.ts"
import { FIRST_LOG } from "./logs.ts"
import { isUnknownType, mayHoldCalls } from "./transaction-types.ts"
import {
  areDigits,
  MalformedAnswer,
  optionalAddress,
  optionalInteger,
  optionalQuantity,
  readAddress,
  readHash,
  readObject,
  show,
  ZERO_ADDRESS,
} from "./values.ts"

/**
 * A transaction, or one call of a transaction that batches several in `calls`. Chain-specific types may lack some
 * fields.
 */
export interface Transaction {
  /** Its `transactionIndex`, or its position if the node sends none. */
  readonly index: number
  /** Its place for cursors: its index, unless the node's indexes do not rise within the block. */
  readonly position: number
  /** Which call of a batch it is; 0 for any other transaction. */
  readonly call: number
  readonly hash: string
  readonly from: string | null
  /** The receiver; null if the transaction creates a contract. */
  readonly to: string | null
  readonly value: bigint | null
  /** Raw hex of whole bytes. The digits are checked when they are read. */
  readonly input: string
  /** Its sender may be a contract that ignores `to` and `value`, as with type 0x71 of ZKsync. */
  readonly isRequest?: true
  /** The phase of a call, counted from 0, and how many the transaction has. Earlier phases stay if a later one reverts. */
  readonly phase?: { readonly number: number; readonly count: number }
  /** Set if the transaction has an unknown type and its calls cannot be read. `to`, `value` and `input` then say nothing. */
  readonly isUnreadable?: true
  /** The nonce and the fields of gas stay as the node sent them. They are parsed only for `include`. */
  readonly nonce?: unknown
  readonly gasPrice?: unknown
  readonly gas?: unknown
  readonly maxFeePerGas?: unknown
  readonly maxPriorityFeePerGas?: unknown
}

/** A transaction or inner call as selectors see it. Only a receipt or a trace names the contract that it `creates`. */
export interface RoutedCall extends Transaction {
  readonly creates?: string | null
}

/** The bound on an index that serves as a transaction's position. Higher ones would run into the cursors of logs. */
const MAX_INDEX = FIRST_LOG / 2

const ACCOUNT_TYPE = 0x71

/** Base's type for the transactions of EIP-8130. */
const PHASED_TYPE = 0x79

/**
 * The OP Stack ends a block with a transaction of this type to record its refunds of gas. It has no `to`, but creates no
 * contract: its client takes it for a call of the zero address.
 */
const REFUNDS_TYPE = 0x7d

/** Makes the creations of ZKsync, and passes their value on to the new contract. */
export const DEPLOYER = "0x0000000000000000000000000000000000008006"

/** Whether a transaction's `to` may not be who gets its value. */
export const hasOpenReceiver = ({ isRequest, to, value }: Transaction): boolean =>
  (isRequest === true || to === DEPLOYER) && (value ?? 0n) > 0n

/**
 * Whether a block's header shows that it has transactions to list. The root alone proves nothing: on several chains it
 * also covers transactions outside the EVM. On Harmony, so does the gas.
 */
const hasTransactions = (block: Raw, chainId: number | null): boolean =>
  hasEntries(block["transactionsRoot"]) &&
  (optionalInteger(block["gasUsed"]) ?? 0n) > 0n &&
  knownChain(chainId)?.family !== "harmony"

/** Reads the transactions of a block that was asked for with them. Throws `MalformedAnswer`. */
export const readTransactions = (answer: unknown, chainId: number | null): ReadonlyArray<Transaction> => {
  const block = readObject(answer, "a block")
  const listed = block["transactions"]
  if (Array.isArray(listed)) {
    if (listed.length === 0 && hasTransactions(block, chainId))
      throw new MalformedAnswer(
        `block ${Number(block["number"])} lists no transactions, but its transactionsRoot and gasUsed say that it has some; add another node to urls`,
      )
    const transactions: Array<Transaction> = []
    for (const one of listed) transactions.push(...readTransaction(one, (transactions.at(-1)?.position ?? -1) + 1))
    return transactions
  }
  if ((listed === undefined || listed === null) && block["transactionsRoot"] === EMPTY_ROOT) return []
  throw new MalformedAnswer("the transactions of a block should be a list")
}

/**
 * Reads a transaction: one entry, or one for each call of a batch. Throws `MalformedAnswer`.
 *
 * @param next the first position in its block that is not taken
 */
export const readTransaction = (answer: unknown, next: number): ReadonlyArray<Transaction> => {
  const raw = readObject(answer, "a transaction")
  const hash = readHash(raw["hash"], "the hash of a transaction")
  const from = optionalAddress(raw["from"])
  const index = optionalQuantity(raw["transactionIndex"]) ?? next
  const position = index > next && index < MAX_INDEX ? index : next
  return actionsOf(raw, hash, from).map((action, call) => ({
    index,
    position,
    call,
    hash,
    from,
    ...action,
    ...(optionalQuantity(raw["type"]) === ACCOUNT_TYPE && { isRequest: true }),
    nonce: raw["nonce"],
    gasPrice: raw["gasPrice"],
    gas: raw["gas"],
    maxFeePerGas: raw["maxFeePerGas"],
    maxPriorityFeePerGas: raw["maxPriorityFeePerGas"],
  }))
}

type Raw = Readonly<Record<string, unknown>>

/** What a transaction, or one of its calls, does. */
type Action = Pick<Transaction, "to" | "value" | "input" | "phase" | "isUnreadable">

const UNREADABLE: Action = { to: null, value: null, input: "0x", isUnreadable: true }

/** Whether an action has neither a receiver nor the code of a contract to create. */
const isBlank = ({ to, input }: Action): boolean => to === null && input === "0x"

/** Reads what a transaction does. One of an unknown type is unreadable if that fails, since no other node would do better. */
const actionsOf = (raw: Raw, hash: string, from: string | null): ReadonlyArray<Action> => {
  if (!isUnknownType(raw["type"])) return readActions(raw, hash, from)
  try {
    const actions = readActions(raw, hash, from)
    return actions.some(isBlank) && mayHoldCalls(raw) ? [UNREADABLE] : actions
  } catch (error) {
    if (error instanceof MalformedAnswer) return [UNREADABLE]
    throw error
  }
}

/** Reads the transaction's own call, its list of calls as on Tempo, or its list of phases as in EIP-8130. */
const readActions = (raw: Raw, hash: string, from: string | null): ReadonlyArray<Action> => {
  const { to, value, input, data, calls } = raw
  const type = optionalQuantity(raw["type"])
  const readCall = (answer: unknown): Action => {
    const call = readObject(answer, "a call of a transaction")
    return {
      to: readReceiver(call["to"]),
      value: readValue(call["value"], hash) ?? 0n,
      input: readInput(call["input"] ?? call["data"]),
    }
  }
  if (Array.isArray(calls) && (calls.length > 0 || type === PHASED_TYPE) && calls.every(Array.isArray)) {
    const actions = calls.flatMap((phase, number) =>
      phase.map((call) => ({ ...readCall(call), phase: { number, count: calls.length } })),
    )
    // A transaction without calls changes only its sender's account.
    return actions.length > 0 ? actions : [{ to: from, value: 0n, input: "0x" }]
  }
  const receiver = to === undefined && type === REFUNDS_TYPE ? ZERO_ADDRESS : readReceiver(to)
  if (Array.isArray(calls) && calls.length > 0 && receiver === null) return calls.map(readCall)
  return [{ to: receiver, value: readValue(value, hash), input: readInput(input ?? data) }]
}

const isAbsent = (value: unknown): boolean => value === undefined || value === null

/**
 * Reads a transaction's receiver; null if it has none. An unreadable one throws, because counting it as missing would
 * invent the creation of a contract.
 */
const readReceiver = (value: unknown): string | null =>
  isAbsent(value) || value === "" || value === "0x" ? null : readAddress(value, "the receiver of a transaction")

/**
 * Reads a transaction's value; null if it has none. An unreadable one throws, because otherwise the transaction would
 * silently fail `min_value`.
 */
const readValue = (value: unknown, hash: string): bigint | null => {
  const amount = optionalInteger(value)
  if (amount !== null || isAbsent(value)) return amount
  throw new MalformedAnswer(
    `the value of transaction ${hash} should be an exact integer, but is ${show(value)}; add another node to urls`,
  )
}

const readInput = (value: unknown): string => {
  if (isAbsent(value)) return "0x"
  if (typeof value === "string" && value.length % 2 === 0 && value.startsWith("0x")) return value
  throw new MalformedAnswer("the input of a transaction should be bytes in hex")
}

/** Characters of `0x` and the four bytes that name a function. */
export const SELECTOR_LENGTH = 10

/** The input after the four-byte function selector. */
export const argumentsOf = ({ input }: Transaction): string => `0x${input.slice(SELECTOR_LENGTH)}`

/** The input in lower case. Throws if it is not hex. */
export const inputOf = ({ input }: Transaction): string => {
  if (!areDigits(input, 2)) throw new Error("the input of the transaction is not hex")
  return input.toLowerCase()
}
