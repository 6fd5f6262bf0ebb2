import { Predicate } from "effect"
import { optionalQuantity } from "./values.ts"

/**
 * The transaction types whose form is known: those of Ethereum, of Arbitrum, of ZKsync's accounts, of Tempo's batches
 * and of the OP Stack's deposits.
 */
const KNOWN_TYPES: ReadonlySet<number | null> = new Set([
  0, 1, 2, 3, 4, 0x64, 0x65, 0x66, 0x68, 0x69, 0x6a, 0x71, 0x76, 0x7e,
])

/**
 * Whether the `type` of a transaction or receipt is one whose fields may have any shape. In a known type, a field of
 * another shape is the node's fault.
 */
export const isUnknownType = (type: unknown): boolean =>
  type !== undefined && type !== null && !KNOWN_TYPES.has(optionalQuantity(type))

/** The fields with records that describe no call. */
const NOT_CALLS = /^(?:accessList|authorizationList)$|signature/i

const hasRecords = (value: unknown): boolean =>
  Array.isArray(value) ? value.some(hasRecords) : Predicate.isObject(value)

/** Whether a transaction has a field that may hold its calls, such as a list of frames. */
export const mayHoldCalls = (transaction: Readonly<Record<string, unknown>>): boolean =>
  Object.entries(transaction).some(([name, value]) =>
    name === "calls" ? value != null : !NOT_CALLS.test(name) && hasRecords(value),
  )
