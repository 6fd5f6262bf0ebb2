/* The rules that say whether a payment or an entry is right, in flight, different or undecided. */
import type { Transfer } from "../../../../core/model/match-facts.ts"
import type { Found } from "./chain.ts"
import { MAX_AGE_MS, type Stored } from "./deliveries.ts"
import type { BlockFate } from "./fates.ts"
import type { Entry } from "./ledger.ts"
import { type Payment, wrongColumns } from "./pairing.ts"
import type { Cause } from "./report.ts"
import { roundingOf } from "./rows/values.ts"
import type { Setting } from "./setting.ts"
import { type Difference, IN_FLIGHT, RIGHT, unchecked, undecided, type Verdict } from "./verdict.ts"

/** The verdict on a difference that a delivery on its way explains, or null if none does. */
export const judgeFlight = (stored: ReadonlyArray<Stored>, asOf: number): Verdict | null => {
  const waits = stored.flatMap(({ delivery }) =>
    delivery.state === "waiting" ? [asOf - (delivery.since ?? asOf)] : [],
  )
  if (waits.some((ms) => ms >= MAX_AGE_MS))
    return undecided(
      "its delivery, or one before it, has waited for hours; mend what holds it up, and do not enter it yourself",
    )
  if (waits.length > 0) return IN_FLIGHT
  const times = stored.flatMap(({ delivery }) => (delivery.state === "done" && delivery.at > asOf ? [delivery.at] : []))
  if (times.length === 0) return null
  return Math.min(...times) - asOf < MAX_AGE_MS
    ? IN_FLIGHT
    : undecided("it was delivered hours after the ledger was read; compare newer rows")
}

const isSymbol = (asset: string | null | undefined): boolean => /^[a-z][\w.]{1,9}$/i.test(asset ?? "")

/** Compares the columns of an entry with what was paid. */
export const judgeColumns = (entry: Entry, transfer: Transfer | null, matches?: ReadonlyArray<Found>): Verdict => {
  if (transfer === null) {
    const hasColumns =
      (entry.address ?? (entry.isAssetInferred ? undefined : entry.asset) ?? entry.amount) !== undefined
    return hasColumns ? undecided("the amount of its event is unknown; export only id, block and hash") : RIGHT
  }
  const wrong = wrongColumns(entry, transfer, matches)
  if (wrong.length === 0) return entry.lacksAmount ? undecided("it has no amount, unlike other rows") : RIGHT
  if (wrong.every((column) => column === "asset") && isSymbol(entry.asset) && !isSymbol(transfer.asset))
    return undecided(`its asset "${entry.asset}" is a symbol; export the token's address, and nothing for the coin`)
  const corrections = wrong.map((column) => `${column} ${transfer[column] ?? "coin"}`)
  const rounding = roundingOf(entry.amount ?? transfer.amount, transfer.amount)
  return {
    kind: "wrong",
    cause: "wrong",
    detail: `the chain has ${corrections.join(", ")}${rounding ? `; ${rounding}` : ""}`,
  }
}

export const doubled = (id: string): Verdict => ({ kind: "doubled", cause: "doubled", detail: `it repeats ${id}` })

export const disproved = (detail: string): Verdict => ({ kind: "wrong", cause: "disproved", detail })

/**
 * Judges an entry whose payment already has one. If two names of an action have applied one id, a table that is keyed by
 * that id has one row, but a plain sum is doubled.
 */
export const judgeRepeat = (entry: Entry, first: Entry): Verdict =>
  entry.formerName !== undefined && (entry.facts!.paymentId !== null || entry.id === first.id)
    ? undecided(
        `"${entry.formerName}" has applied it too, which may be a double credit; compare your table with --rows`,
      )
    : doubled(first.id)

/** The verdict on a booked payment if one of its matches has not arrived, and will not by itself. Otherwise it is null. */
export const judgeSides = (sides: ReadonlyArray<Stored>): Verdict | null => {
  const lost = sides.find(
    ({ retracted, delivery }) => !retracted && ("id" in delivery || delivery.state === "cancelled"),
  )
  return lost
    ? undecided(`the match of "${lost.monitor}" has not arrived, so a debit or a credit may be missing`)
    : null
}

/** The delivery that waits for an operator, if there is one. */
const haltedIn = (stored: ReadonlyArray<Stored>): Pick<Difference, "cause" | "target"> | undefined =>
  stored.flatMap(({ delivery }) => ("id" in delivery ? [{ cause: delivery.state, target: delivery.id }] : []))[0]

/** What is known of an entry for which no payment was found. */
interface Unmatched {
  readonly entry: Entry
  readonly fate: BlockFate
  /** Its retracted matches. */
  readonly retracted: ReadonlyArray<Stored>
  /** The id of the match for which the action still holds it. */
  readonly applied: string | undefined
  /** Why it may be right although its block is not on this chain. */
  readonly doubt: string | null
  /** An entry without a payment's id that reports an equal event of its transaction from another block. */
  readonly inOtherBlock: Entry | undefined
}

/** Judges an entry whose transaction is on the chain, and which an earlier definition or list has matched. */
const judgeEarlier = (entry: Entry, { credit }: BlockFate): Verdict => {
  const columns = judgeColumns(entry, entry.facts!.transfer)
  return columns.kind !== "right" || credit?.verdict === "PAID"
    ? columns
    : unchecked(credit?.reason ?? "its match is gone")
}

/** An entry is an orphan only if its block has left the chain, and its payment stands in no other. */
export const judgeUnmatched = ({ entry, fate, retracted, applied, doubt, inOtherBlock }: Unmatched): Verdict => {
  const { stands, credit } = fate
  if (stands === null) return undecided(`no monitor matches it, and ${fate.reason}`)
  if (stands && entry.facts === undefined)
    return undecided("its block stands, but no monitor matches it, and no stored match has its id")
  if (stands) return credit?.verdict === "DISPROVED" ? disproved(credit.reason!) : judgeEarlier(entry, fate)
  const isMinedAgain = credit?.verdict === "PAID" || credit?.verdict === "UNCHECKED"
  if (isMinedAgain && inOtherBlock !== undefined) return doubled(inOtherBlock.id)
  // Without a payment's id, the new block may have a credit of its own, which only a reading of that block pairs with this one.
  if (isMinedAgain && (entry.facts!.paymentId !== null || doubt === null)) return judgeEarlier(entry, fate)
  if (doubt !== null) return undecided(`its block is not on the chain, but ${doubt}`)
  const halted = haltedIn(retracted)
  if (halted !== undefined) return { kind: "orphaned", ...halted }
  if (retracted.some(({ delivery }) => delivery.state === "dead_retraction"))
    return { kind: "orphaned", cause: "dead_retraction" }
  if (credit?.verdict === "DISPROVED") return disproved(`it was mined again, and ${credit.reason}`)
  if (credit?.verdict === "DOUBTED") return undecided(`it was mined again, and ${credit.reason}`)
  if (applied === undefined) return { kind: "orphaned", cause: "orphaned_row" }
  // If the source cannot look for a transaction, a repair reverts only what the runtime has retracted for this action.
  return credit?.verdict === "REPLACED" && (retracted.length === 0 || entry.formerName !== undefined)
    ? { kind: "orphaned", cause: "cannot_revert" }
    : { kind: "orphaned", cause: "not_reverted", target: applied }
}

/** What is known of a payment that the ledger lacks. */
interface Missing {
  /** The match by which it would be sent. */
  readonly match: Found
  /** Its canonical matches. */
  readonly stored: ReadonlyArray<Stored>
  /** Whether the action has applied it, or null if nothing records that. */
  readonly isApplied: boolean | null
  readonly isSink: boolean
  /** Why the network has not found it, if the second reading shows that. */
  readonly hiddenBy: Extract<Cause, "omitted" | "unlisted"> | undefined
}

export const judgeMissing = ({ match, stored, isApplied, isSink, hiddenBy }: Missing): Difference => {
  const kind = "missing"
  if (isApplied ?? stored.some(({ delivery }) => delivery.state === "done")) return { kind, cause: "dropped" }
  const halted = haltedIn(stored)
  if (halted !== undefined) return { kind, ...halted }
  const [first] = stored
  const found = { kind, target: match.match, toFind: match } as const
  if (first === undefined && hiddenBy === "omitted") return { ...found, cause: hiddenBy }
  if (!isSink && isApplied === null) return { kind, cause: "cannot_resend" }
  if (first === undefined) return { ...found, cause: hiddenBy ?? "not_sent", isUndelivered: !isSink }
  if (isSink) return { ...found, cause: "not_sent" }
  return { kind, cause: "not_applied", target: first.match, isUndelivered: first.delivery.state === "none" }
}

/** Whether a ledger may leave out a match, because it pays nothing, as with an amount of 0 or a transfer to oneself. */
export const paysNothing = (payment: Payment, setting: Setting): boolean =>
  payment.transfer?.amount === "0" || (isNoPayment(payment, setting) && payment.matches[0]!.isToSelf)

/** Whether a transfer has reached the ledger with a `payment` of null, which many ledgers skip. */
export const isNoPayment = ({ transfer, matches }: Payment, { withPayments }: Setting): boolean =>
  transfer !== null && matches.every(({ monitor, paymentId }) => paymentId === null && withPayments.has(monitor))
