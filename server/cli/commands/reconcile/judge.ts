/*
 * The rules by which `blockwatcher reconcile` judges one difference between a ledger and the chain. They read nothing.
 *
 * An *entry* is one credit in the ledger: an exported row, or a match that an action has applied. Its `facts` describe the
 * match for which it was made, if that is known. A *payment* is what a backtest has found on the chain. A verdict is:
 *
 * - `right`, or `in_flight` if a delivery on its way explains the difference;
 * - `missing`, `orphaned`, `doubled` or `wrong`, with a cause that selects the advice for the operator;
 * - `undecided`, if the two sides differ but the evidence does not show which is right;
 * - `unchecked`, if nothing proves or disproves a credit.
 *
 * Operators move money on this advice, so a rule accuses a credit only with proof. For example, an action still holds a
 * credit of 700 from block 100, which a reorg has replaced. If the transaction pays 700 again in block 101, the credit is
 * right. If it is in no block, the credit is orphaned. If no node can tell whether block 100 stands, it is undecided.
 */
import type { Transfer } from "../../../../core/model/for-server.ts"
import type { Found } from "./chain.ts"
import { MAX_AGE_MS, type Stored } from "./deliveries.ts"
import type { BlockFate } from "./fates.ts"
import type { Entry } from "./ledger.ts"
import { type Payment, wrongColumns } from "./pairing.ts"
import type { Cause } from "./report.ts"
import { roundingOf } from "./rows/values.ts"
import type { Setting } from "./setting.ts"
import { type Difference, IN_FLIGHT, RIGHT, unchecked, undecided, type Verdict } from "./verdict.ts"

export const doubled = (id: string): Verdict => ({ kind: "doubled", cause: "doubled", detail: `it repeats ${id}` })

export const disproved = (detail: string): Verdict => ({ kind: "wrong", cause: "disproved", detail })

/**
 * The verdict on a difference that a delivery on its way explains, or null if none does. A delivery counts as on its way
 * for six hours (`MAX_AGE_MS`), so that a stuck queue or a stale export does not pass for ever.
 *
 * @param asOf when the ledger was read
 */
export const judgeFlight = (stored: ReadonlyArray<Stored>, asOf: number): Verdict | null => {
  const waitedMs: Array<number> = []
  const arrivedLaterMs: Array<number> = []
  for (const { delivery } of stored) {
    // A delivery that only waits for its confirmations has no `since`, and is never overdue.
    if (delivery.state === "waiting") waitedMs.push(asOf - (delivery.since ?? asOf))
    if (delivery.state === "done" && delivery.at > asOf) arrivedLaterMs.push(delivery.at - asOf)
  }
  if (waitedMs.some((ms) => ms >= MAX_AGE_MS))
    return undecided(
      "its delivery, or one before it, has waited for hours; fix what is holding it up, and do not enter it yourself",
    )
  if (waitedMs.length > 0) return IN_FLIGHT
  if (arrivedLaterMs.length === 0) return null
  if (arrivedLaterMs.some((ms) => ms < MAX_AGE_MS)) return IN_FLIGHT
  return undecided("it was delivered hours after the ledger was read; compare newer rows")
}

/** Whether an asset looks like "USDC", and not like an address. */
const isSymbol = (asset: string | null | undefined): boolean => /^[a-z][\w.]{1,9}$/i.test(asset ?? "")

/** Whether an entry states an address, an asset or an amount. An asset from a column that was only guessed does not count. */
const hasColumns = (entry: Entry): boolean => {
  const declaredAsset = entry.isAssetInferred ? undefined : entry.asset
  return (entry.address ?? declaredAsset ?? entry.amount) !== undefined
}

/**
 * Compares the address, asset and amount of an entry with what was paid.
 *
 * @param transfer null if the event does not show what it pays
 */
export const judgeColumns = (entry: Entry, transfer: Transfer | null, matches?: ReadonlyArray<Found>): Verdict => {
  if (transfer === null)
    return hasColumns(entry) ? undecided("the amount of its event is unknown; export only id, block and hash") : RIGHT

  const wrong = wrongColumns(entry, transfer, matches)
  if (wrong.length === 0) return entry.lacksAmount ? undecided("it has no amount, unlike other rows") : RIGHT

  const differsOnlyInAsset = wrong.every((column) => column === "asset")
  if (differsOnlyInAsset && isSymbol(entry.asset) && !isSymbol(transfer.asset))
    return undecided(
      `its asset "${entry.asset}" is a symbol; export the token's address, or nothing for the native token`,
    )

  const corrections = wrong.map((column) => `${column} ${transfer[column] ?? "coin"}`).join(", ")
  const rounding = roundingOf(entry.amount ?? transfer.amount, transfer.amount)
  const hint = rounding ? `; ${rounding}` : ""
  return { kind: "wrong", cause: "wrong", detail: `the chain has ${corrections}${hint}` }
}

/**
 * Judges an entry whose payment already has the entry `first`. If an action has applied one id under its former name and
 * under its present one, a table that is keyed by that id has one row, but a plain sum is doubled. Only the table can tell.
 */
export const judgeRepeat = (entry: Entry, first: Entry): Verdict => {
  if (entry.formerName === undefined) return doubled(first.id)
  const sharesId = entry.facts!.paymentId !== null || entry.id === first.id
  if (!sharesId) return doubled(first.id)
  return undecided(
    `"${entry.formerName}" has applied it too, which may be a double credit; compare your table with --rows`,
  )
}

/**
 * Judges a booked payment that several matches report, such as one for the sender's debit and one for the recipient's
 * credit. It is undecided if one of them has not arrived, and will not by itself. Otherwise the result is null.
 */
export const judgeSides = (sides: ReadonlyArray<Stored>): Verdict | null => {
  const lost = sides.find(({ retracted, delivery }) => {
    // Only a dead letter, or a failed or parked delivery, has an id.
    const isStopped = "id" in delivery || delivery.state === "cancelled"
    return !retracted && isStopped
  })
  if (lost === undefined) return null
  return undecided(`the match of "${lost.monitor}" has not arrived, so a debit or a credit may be missing`)
}

/** Finds the first delivery that waits for an operator: a dead letter, or a failed or parked delivery. */
const findHalted = (stored: ReadonlyArray<Stored>): Pick<Difference, "cause" | "target"> | undefined => {
  for (const { delivery } of stored) if ("id" in delivery) return { cause: delivery.state, target: delivery.id }
  return undefined
}

/** What is known of an entry for which no payment was found. */
interface Unmatched {
  readonly entry: Entry
  /**
   * What the nodes say. `stands` tells whether its block is on the chain, and is null if they cannot tell. If its match is
   * known, `credit` tells whether its transaction makes the payment, in that block or in the one that has it now. That is
   * `DOUBTED` if only answers that may be incomplete deny it, and `REPLACED` if the source cannot look for a transaction.
   */
  readonly fate: BlockFate
  /** Its retracted matches. Their `delivery` is that of the retraction. */
  readonly retracted: ReadonlyArray<Stored>
  /** The id of the match for which the action still holds it. */
  readonly applied: string | undefined
  /** Why it may be right although its block is not on this chain. */
  readonly doubt: string | null
  /** An entry without a payment's id that reports an equal event of its transaction from another block. */
  readonly inOtherBlock: Entry | undefined
}

/** Judges an entry whose transaction is on the chain, and which only an earlier version of a monitor or list has matched. */
const judgeByOwnMatch = (entry: Entry, { credit }: BlockFate): Verdict => {
  const columns = judgeColumns(entry, entry.facts!.transfer)
  if (columns.kind !== "right") return columns
  return credit?.verdict === "PAID" ? RIGHT : unchecked(credit?.reason ?? "its match is gone")
}

const judgeInStandingBlock = ({ entry, fate }: Unmatched): Verdict => {
  if (entry.facts === undefined)
    return undecided("its block is canonical, but no monitor matches it, and no stored match has its id")
  if (fate.credit?.verdict === "DISPROVED") return disproved(fate.credit.reason!)
  return judgeByOwnMatch(entry, fate)
}

/** Judges a credit that the ledger should have reverted, and finds out why it has not. */
const judgeUnreverted = ({ entry, fate: { credit }, retracted, applied }: Unmatched): Verdict => {
  const halted = findHalted(retracted)
  if (halted !== undefined) return { kind: "orphaned", ...halted }
  if (retracted.some(({ delivery }) => delivery.state === "dead_retraction"))
    return { kind: "orphaned", cause: "dead_retraction" }
  if (credit?.verdict === "DISPROVED") return disproved(`it was mined again, and ${credit.reason}`)
  if (credit?.verdict === "DOUBTED") return undecided(`it was mined again, and ${credit.reason}`)
  if (applied === undefined) return { kind: "orphaned", cause: "orphaned_row" }

  // If the source cannot look for a transaction, a repair reverts only what the runtime has retracted for this action.
  const isRetractedForAction = retracted.length > 0 && entry.formerName === undefined
  if (credit?.verdict === "REPLACED" && !isRetractedForAction) return { kind: "orphaned", cause: "cannot_revert" }
  return { kind: "orphaned", cause: "not_reverted", target: applied }
}

const judgeInReplacedBlock = (unmatched: Unmatched): Verdict => {
  const { entry, fate, doubt, inOtherBlock } = unmatched
  const isMinedAgain = fate.credit?.verdict === "PAID" || fate.credit?.verdict === "UNCHECKED"
  if (isMinedAgain) {
    if (inOtherBlock !== undefined) return doubled(inOtherBlock.id)
    // Without a payment's id, the new block may have a credit of its own, which shows only if that block was read.
    const mayBeCreditedAgain = entry.facts!.paymentId === null && doubt !== null
    if (!mayBeCreditedAgain) return judgeByOwnMatch(entry, fate)
  }
  if (doubt !== null) return undecided(`its block is not on the chain, but ${doubt}`)
  return judgeUnreverted(unmatched)
}

/** Judges an entry without a payment. It is an orphan only if its block has left the chain, and its payment stands in no other. */
export const judgeUnmatched = (unmatched: Unmatched): Verdict => {
  const { stands, reason } = unmatched.fate
  if (stands === null) return undecided(`no monitor matches it, and ${reason}`)
  return stands ? judgeInStandingBlock(unmatched) : judgeInReplacedBlock(unmatched)
}

/** What is known of a payment that the ledger lacks. */
interface Missing {
  /** The match by which it would be sent. */
  readonly match: Found
  /** Its matches that the runtime holds, and has not retracted. */
  readonly stored: ReadonlyArray<Stored>
  /** Whether the action has applied it, or null if nothing records that, as for a sink or an `Action.make`. */
  readonly isApplied: boolean | null
  /** Whether the ledger is fed by a sink, and not by an action. */
  readonly isSink: boolean
  /** Why the network has not found it, if that is known: a node has omitted its log, or a list lacked its address. */
  readonly hiddenBy: Extract<Cause, "omitted" | "unlisted"> | undefined
}

/** Finds where a missing payment was lost on its way to the ledger. */
export const judgeMissing = ({ match, stored, isApplied, isSink, hiddenBy }: Missing): Difference => {
  const kind = "missing"
  // The ledger was given the payment, and its own code has not booked it.
  const hasArrived = isApplied ?? stored.some(({ delivery }) => delivery.state === "done")
  if (hasArrived) return { kind, cause: "dropped" }

  const halted = findHalted(stored)
  if (halted !== undefined) return { kind, ...halted }

  const [storedMatch] = stored
  const toFindAgain = { kind, target: match.match, toFind: match } as const
  if (storedMatch === undefined && hiddenBy === "omitted") return { ...toFindAgain, cause: "omitted" }
  // An action that keeps no record of its matches would also run again for the others that a backfill finds.
  if (!isSink && isApplied === null) return { kind, cause: "cannot_resend" }
  if (storedMatch === undefined) return { ...toFindAgain, cause: hiddenBy ?? "not_sent", isUndelivered: !isSink }
  if (isSink) return { ...toFindAgain, cause: "not_sent" }
  return { kind, cause: "not_applied", target: storedMatch.match, isUndelivered: storedMatch.delivery.state === "none" }
}

/** Whether a transfer has reached the ledger with a `payment` of null, which many ledgers skip. */
export const isNoPayment = ({ transfer, matches }: Payment, { withPayments }: Setting): boolean =>
  transfer !== null && matches.every(({ monitor, paymentId }) => paymentId === null && withPayments.has(monitor))

/** Whether a ledger may leave out a match, because it pays nothing, as with an amount of 0 or a transfer to oneself. */
export const paysNothing = (payment: Payment, setting: Setting): boolean => {
  if (payment.transfer?.amount === "0") return true
  return isNoPayment(payment, setting) && payment.matches[0]!.isToSelf
}
