/*
 * Compares one reading of a ledger with one reading of the chain, for `blockwatcher reconcile`.
 *
 * An *entry* is one credit in the ledger: a row that the operator has exported, or else a match that the action has
 * applied. A *payment* is what a backtest has found on the chain. Several monitors may each report it with a match.
 *
 * 1. Pair each entry with its payment, by id or by content. The entries that are left over are the *surplus*.
 * 2. Read how far the network has come, and what the runtime has stored about the blocks in which the two sides may differ.
 *    The other blocks cost no request.
 * 3. If rows are left over, give each row the match that has its id, and pair again. That finds a row whose match was
 *    replaced by a reorg, so that its payment now has a match with another id.
 * 4. Judge the surplus (`surplus.ts`), and then the payments (`payments.ts`, `set-aside.ts`).
 *
 * For example, the chain has payments in blocks 10, 11 and 12, and the ledger has entries of blocks 10, 11 and 13. Only the
 * stored matches of blocks 12 and 13 are read. They may show that the delivery of block 12 is still on its way, and that
 * the retraction of block 13 has failed.
 */
import { Effect } from "effect"
import type { MatchFacts } from "../../../../core/model/for-server.ts"
import { isWithin } from "./chain.ts"
import { readProgress, readSetAside, readStored, type Stored } from "./deliveries.ts"
import type { Evidence, Sides } from "./evidence.ts"
import type { Entry } from "./ledger.ts"
import { idsOf, indexBy, pair, type Pairing, type Payment, paymentsOf } from "./pairing.ts"
import { judgePayments, mayHaveSides } from "./payments.ts"
import { isOfLedger, judgeUnselected } from "./set-aside.ts"
import type { Setting } from "./setting.ts"
import { judgeSurplus } from "./surplus.ts"
import type { Judged } from "./verdict.ts"

/**
 * The blocks whose stored matches are needed to judge a pairing. The chain's payments are judged within `range`, and the
 * ledger's entries within `booked`.
 */
const blocksToRead = (
  setting: Setting,
  { range, booked }: Sides,
  payments: ReadonlyArray<Payment>,
  { entryOf, surplus }: Pairing,
): ReadonlyArray<number | null> => {
  const blocks: Array<number | null> = []
  for (const payment of payments) {
    if (!isWithin(range, payment.block)) continue
    const entry = entryOf.get(payment)
    // Even a booked payment needs them if an action's former name has applied it, or if it may be a debit and a credit.
    const needsDeliveries = entry === undefined || entry.formerName !== undefined || mayHaveSides(setting, payment)
    if (needsDeliveries) blocks.push(payment.block)
  }
  for (const { entry, repeated } of surplus) {
    const repeatsPayment = repeated !== undefined
    if (repeatsPayment || isWithin(booked, entry.block)) blocks.push(entry.block)
  }
  return blocks
}

/** Indexes stored matches by their ids and those of their payments. Under each id, the retracted ones come last. */
const indexStored = (matches: ReadonlyArray<Stored>) => {
  const canonicalFirst = matches.toSorted((a, b) => Number(a.retracted) - Number(b.retracted))
  return indexBy(canonicalFirst, idsOf)
}

/** Gives a row the first of the matches that have its id, unless its match is known already. */
const withMatch = (row: Entry, matches: ReadonlyArray<MatchFacts>): Entry => {
  const [facts] = matches
  if (row.facts !== undefined || facts === undefined) return row
  return { ...row, facts }
}

/** Returns the verdicts on the payments and on the surplus, and the last block that the network has read. */
export const compare = Effect.fnUntraced(function* (setting: Setting, sides: Sides) {
  const { chain, rows, applied } = sides
  const { entries, asOf } = (rows ?? applied)!
  const payments = paymentsOf(chain.found)
  const firstPairing = pair(entries, payments)
  const hasSurplus = firstPairing.surplus.length > 0

  // The progress is read first, so that a block never counts as read while its matches are missing.
  const progress = yield* readProgress(setting)
  const records = yield* readSetAside(setting)
  const storedMatches = yield* readStored(setting, [
    ...blocksToRead(setting, sides, payments, firstPairing),
    ...records.flatMap(({ block, state }) => (state !== "SENT" && isWithin(sides.range, block) ? [block] : [])),
  ])
  const stored = indexStored(storedMatches)
  const ownRecords = records.filter((record) => isOfLedger(record, setting, stored))
  const setAside = Map.groupBy(ownRecords, ({ paymentId }) => paymentId)
  // Only the surplus needs this index, so a sound ledger does not pay for it.
  const appliedMatches = hasSurplus && applied !== null ? applied.entries.map(({ facts }) => facts!) : []
  const appliedById = indexBy(appliedMatches, idsOf)

  let pairing = firstPairing
  if (rows !== null && hasSurplus) {
    const rowsWithMatches = entries.map((row) => withMatch(row, stored.get(row.id) ?? appliedById.get(row.id) ?? []))
    pairing = pair(rowsWithMatches, payments)
  }

  const evidence: Evidence = {
    ...sides,
    ...pairing,
    ...progress,
    setting,
    payments,
    asOf,
    stored,
    setAside,
    appliedById,
  }
  const surplus = yield* judgeSurplus(evidence)
  const judged: ReadonlyArray<Judged> = [...judgePayments(evidence, surplus), ...judgeUnselected(evidence), ...surplus]
  return { judged, checkpoint: progress.checkpoint }
})

export type Comparison = Effect.Success<ReturnType<typeof compare>>
