/* Reads from a match what a ledger would book. Matches from before `payment` are read by the fields of our sources. */
import { hash } from "node:crypto"
import { Predicate } from "effect"
import type { Match } from "./sink-event.ts"

/** An amount that an address has received. The asset of a chain's coin is null. */
export interface Transfer {
  readonly address: string
  readonly asset: string | null
  readonly amount: string
}

export interface MatchFacts {
  readonly match: string
  readonly monitor: string
  readonly network: string
  readonly paymentId: string | null
  /** The CAIP-2 id of the payment's chain. */
  readonly chain: string | null
  readonly block: number | null
  readonly hash: string | null
  /** A hash that stays the same if the event is matched under other names, with other includes, or in another block. */
  readonly fingerprint: string
  readonly transfer: Transfer | null
}

const at = (value: unknown, ...path: ReadonlyArray<string>): unknown =>
  path.reduce((inner, key) => (Predicate.hasProperty(inner, key) ? inner[key] : undefined), value)

const firstText = (...values: ReadonlyArray<unknown>): string | null => values.find(Predicate.isString) ?? null

const transferOf = (address: string | null, asset: string | null, amount: string | null): Transfer | null =>
  address !== null && amount !== null && /^\d+$/.test(amount) ? { address, asset, amount } : null

/** The transfer that an event shows without its `payment`. */
export const plainTransferOf = ({ args, to, owner, address, mint, received, value, amount }: Match["event"]) =>
  args === undefined
    ? transferOf(firstText(to, owner, address), firstText(mint), firstText(received, value, amount))
    : transferOf(firstText(at(args, "to")), firstText(address), firstText(at(args, "value"), at(args, "amount")))

/** Whether an event names one address as its sender and its receiver. */
export const isToSelf = (event: Match["event"]): boolean => {
  const [from, to] = ["from", "to"].map((side) => firstText(at(event["args"] ?? event, side)))
  return from !== null && from === to
}

export const factsOf = ({ id, monitor, network, payment_id, event }: Match): MatchFacts => {
  const paid = (key: string) => (payment_id === undefined ? null : firstText(at(event, "payment", key)))
  const block = at(event, "block", "number")
  const blockHash = firstText(at(event, "block", "hash"))
  const plain = plainTransferOf(event)
  const place = firstText(at(event, "transaction", "hash"), blockHash)
  const content = plain ?? (event["args"] === undefined ? null : [event["address"], event["args"]])
  const essence = place === null || content === null ? { ...event, payment: undefined } : [place, content]
  return {
    match: id,
    monitor,
    network,
    paymentId: payment_id ?? null,
    chain: paid("chain"),
    block: typeof block === "number" ? block : null,
    hash: blockHash,
    fingerprint: hash("sha256", JSON.stringify(essence), "base64url"),
    transfer: transferOf(paid("to"), paid("asset"), paid("amount")) ?? plain,
  }
}

/** Whether two matches may report one transfer under other names or in other blocks, although no payment's id tells so. */
export const areTwins = (a: MatchFacts, b: MatchFacts): boolean =>
  a.fingerprint === b.fingerprint && (a.paymentId === null || b.paymentId === null) && !areOfOneReading(a, b)

/** Whether one monitor has reported two equal events in one block, so that their transaction must have both. */
export const areEqual = (a: MatchFacts, b: MatchFacts): boolean =>
  a.fingerprint === b.fingerprint && a.match !== b.match && areOfOneReading(a, b)

const areOfOneReading = (a: MatchFacts, b: MatchFacts): boolean =>
  a.network === b.network && a.monitor === b.monitor && a.hash === b.hash
