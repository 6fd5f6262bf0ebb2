import { Schema } from "effect"
import type { Hex } from "viem"
import { keccak256 } from "viem/utils"
import type { FieldValue } from "../../../../../core/plugin/index.ts"
import { selectorOf } from "./arguments.ts"

/* The calls that the events of timelocks and governors hold. */

/** A call that a Safe, timelock or governor makes. */
export const ContractCall = Schema.Struct({
  /** A `refund` is what a Safe pays for the gas of its transaction. Its signers choose the price and the receiver. */
  via: Schema.Literals(["call", "delegatecall", "refund"]),
  to: Schema.String,
  value: Schema.BigIntFromString,
  input: Schema.String,
  /** The contract that an earlier call asks to make this one. */
  through: Schema.NullOr(Schema.String),
})
export type ContractCall = typeof ContractCall.Type

export const plainCall = (to: string, value: bigint, input: string): ContractCall => ({
  via: "call",
  to,
  value,
  input,
  through: null,
})

/** The input of a call whose function Compound's contracts take as text, or else as a part of the data. Both are hex. */
export const inputOf = (signature: string, data: string): string =>
  signature === "0x" ? data : keccak256(signature as Hex).slice(0, 10) + data.slice(2)

/**
 * Builds a call from the arguments of a Compound contract, which takes the function as text, or else as a part of the
 * data. Null if one is incomplete.
 */
const callOf = (...[to, value, signature, data]: ReadonlyArray<FieldValue | undefined>): ContractCall | null => {
  // Bytes that are no UTF-8 have been replaced, so their hash is lost.
  if (typeof signature !== "string" || signature.includes("\ufffd")) return null
  if (typeof to !== "string" || typeof value !== "bigint" || typeof data !== "string") return null
  return plainCall(to, value, signature === "" ? data : selectorOf(signature) + data.slice(2))
}

/**
 * Reads the calls that an event announces. Arguments are taken by position, because contracts name them as they like.
 */
type Read = (args: ReadonlyArray<FieldValue>) => ReadonlyArray<ContractCall | null>

const ofOpenZeppelin: Read = ([, , to, value, data]) => [callOf(to, value, "", data)]
const ofCompound: Read = (args) => [callOf(...args.slice(1))]

const ofProposal: Read = (args) => {
  const [targets, values, signatures, data] = args.slice(2, 6).map((list) => (Array.isArray(list) ? list : []))
  return targets!.map((to, i) => callOf(to, values![i], signatures![i] ?? "", data![i]))
}

const EVENTS: Readonly<Record<string, Read>> = {
  "CallScheduled(bytes32,uint256,address,uint256,bytes,bytes32,uint256)": ofOpenZeppelin,
  "CallExecuted(bytes32,uint256,address,uint256,bytes)": ofOpenZeppelin,
  "QueueTransaction(bytes32,address,uint256,string,bytes,uint256)": ofCompound,
  "ExecuteTransaction(bytes32,address,uint256,string,bytes,uint256)": ofCompound,
  "ProposalCreated(uint256,address,address[],uint256[],string[],bytes[],uint256,uint256,string)": ofProposal,
  "ProposalCreated(uint256,address,address[],uint256[],string[],bytes[],uint256,uint256,string,uint8)": ofProposal,
}

export const announcesCalls = (signature: string): boolean => signature in EVENTS

/** The calls that a timelock's or governor's event announces. Null for any other event, and if a call is incomplete. */
export const announcedCalls = (
  signature: string,
  args: ReadonlyArray<FieldValue>,
): ReadonlyArray<ContractCall> | null => {
  const calls = EVENTS[signature]?.(args)
  return calls?.every((call) => call !== null) ? calls : null
}
