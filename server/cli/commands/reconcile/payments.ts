/*
 * Judges each payment that a comparison has found on the chain. If the ledger has an entry (a credit) for it, their
 * address, asset and amount must agree. If it has none, the payment is missing, but only after these are ruled out,
 * because the advice to send it again would credit it twice:
 *
 * 1. Its delivery is on its way, or has arrived after the ledger was read.
 * 2. The network has not read its block yet.
 * 3. It is set aside or was discarded, or its address was in another ledger's list.
 * 4. One of the ledger's unexplained entries may be this payment under another id.
 *
 * For example, the network has read up to block 200, and the ledger lacks a payment of block 201 and one of 50 tokens to
 * Alice in block 190. The first is in flight. The second is missing, unless an undecided row credits 50 to Alice too.
 */
import { type Found, isWithin } from "./chain.ts"
import type { Stored } from "./deliveries.ts"
import type { Evidence } from "./evidence.ts"
import { isNoPayment, judgeColumns, judgeFlight, judgeMissing, judgeSides, paysNothing } from "./judge.ts"
import type { Entry } from "./ledger.ts"
import { contentOf, indexBy, normal, pair, type Payment } from "./pairing.ts"
import { isId } from "./rows/values.ts"
import { judgeSetAside } from "./set-aside.ts"
import type { Setting } from "./setting.ts"
import { IN_FLIGHT, type Judged, undecided, type Verdict } from "./verdict.ts"

/** Whether several matches report a payment to a ledger that counts matches, and so may book a debit and a credit. */
export const mayHaveSides = ({ withPayments }: Setting, { matches }: Payment): boolean =>
  matches.length > 1 && matches.some(({ monitor }) => !withPayments.has(monitor))

/** The key of a block and an address. A null stands for any. */
const placeKey = (block: number | null, address: string | null): string => `${block} ${normal(address)}`

/** Returns the function that finds an undecided entry which may be a payment under another id. */
const makeLookalikeOf = (surplus: ReadonlyArray<Judged>) => {
  const unexplained = surplus
    .filter(({ verdict }) => verdict.kind === "undecided")
    .map(({ entry }) => entry!)
    .filter(({ facts }) => !facts?.paymentId)
  const byKey = indexBy(unexplained, (entry) => {
    // A row whose id is a serial number may be any payment of its block, booked to a wrong address.
    const address = isId(entry.id) ? (entry.address ?? null) : null
    return [contentOf(entry), placeKey(entry.block, address)]
  })

  return ({ block, transfer }: Payment): Entry | undefined => {
    const closestFirst = [
      transfer && contentOf(transfer),
      placeKey(block, transfer?.address ?? null),
      placeKey(block, null),
      placeKey(null, null),
    ]
    return closestFirst.map((key) => byKey.get(key)?.[0]).find((entry) => entry !== undefined)
  }
}

/** The stored matches of a payment that are not retracted, and that were sent to the ledger or are of its monitors. */
const canonicalMatchesOf = ({ id, matches }: Payment, { stored, setting }: Evidence): ReadonlyArray<Stored> => {
  const ids = [...matches.map(({ match }) => match), id]
  return ids
    .flatMap((key) => stored.get(key) ?? [])
    .filter(({ retracted, paymentId }) => !retracted && (paymentId ?? id) === id)
    .filter(({ delivery, monitor }) => delivery.state !== "none" || setting.monitors.includes(monitor))
}

/** The match by which to send a payment to the ledger. */
const matchToSend = (
  { matches }: Payment,
  paymentsById: ReadonlyMap<string, Payment>,
  { setting, stored }: Evidence,
): Found => {
  const match = matches.find(({ monitor }) => !setting.disabled.has(monitor)) ?? matches[0]!
  // If a node omitted the first of two equal logs, the two have exchanged their ids. The runtime then stores this match with
  // the other log's payment, and it is the other match that was never sent.
  const storedPaymentId = stored.get(match.match)?.[0]?.paymentId
  const storedPayment = paymentsById.get(storedPaymentId ?? "")
  return storedPayment?.matches.find(({ monitor }) => monitor === match.monitor) ?? match
}

/** Returns the function that judges a payment for which the ledger has no entry. */
const makeJudgeUnbooked = (evidence: Evidence, surplus: ReadonlyArray<Judged>) => {
  const { setting, chain, rows, applied, payments, asOf, checkpoint, isStuck } = evidence
  const lookalikeOf = makeLookalikeOf(surplus)
  const paymentsById = new Map(payments.map((payment) => [payment.id, payment]))
  // The action may have applied a payment that the rows lack. Without rows, the applied matches are the ledger itself.
  const appliedPayments = rows !== null && applied !== null ? pair(applied.entries, payments).entryOf : null

  return (payment: Payment): Verdict => {
    const canonical = canonicalMatchesOf(payment, evidence)
    const flight = judgeFlight(canonical, asOf)
    if (flight !== null) return flight

    const isBlockUnread = canonical.length === 0 && payment.block > checkpoint
    if (isBlockUnread)
      return isStuck ? undecided("the network is late, paused or has failed, and has not read this block") : IN_FLIGHT

    const match = matchToSend(payment, paymentsById, evidence)
    const hiddenBy = chain.hidden.get(match.match)
    const missing = judgeMissing({
      match,
      stored: canonical,
      isApplied: applied === null ? null : (appliedPayments?.has(payment) ?? false),
      isSink: setting.ledger.kind === "sink",
      hiddenBy: hiddenBy === "moved" ? "unlisted" : hiddenBy,
    })
    const setAside = judgeSetAside(payment.id, missing, evidence)
    if (setAside !== null) return setAside
    if (hiddenBy === "moved" && canonical.length === 0 && missing.cause !== "dropped") return { kind: "moved" }

    const lookalike = lookalikeOf(payment)
    if (lookalike !== undefined) return undecided(`the ledger lacks it, unless it is ${lookalike.id}`)
    if (missing.cause === "dropped" && isNoPayment(payment, setting))
      return undecided("its event is no payment; if the ledger rightly skips those, add has(payment) to the predicate")
    return missing
  }
}

/** Whether a match has reached the ledger, or has failed to. */
const wasHandedOver = ({ retracted, delivery }: Stored): boolean =>
  !retracted && delivery.state !== "none" && delivery.state !== "waiting"

const judgeBooked = (payment: Payment, entry: Entry, { setting, stored, asOf }: Evidence): Judged => {
  // The entry is under a name that no action has now. If this action was given the same match too, that name may be
  // another action's, and the entry says nothing about this ledger.
  if (entry.formerName) {
    const matches = stored.get(entry.id) ?? []
    if (matches.some(wasHandedOver)) {
      const doubt = undecided(`only "${entry.formerName}" has applied it; compare your table with --rows`)
      return { payment, verdict: judgeFlight(matches, asOf) ?? doubt }
    }
  }
  const sides = mayHaveSides(setting, payment) ? payment.matches.flatMap(({ match }) => stored.get(match) ?? []) : []
  const verdict = judgeSides(sides) ?? judgeColumns(entry, payment.transfer, payment.matches)
  return { payment, entry, verdict }
}

/** @param surplus the verdicts on the entries that no payment explains */
export const judgePayments = (evidence: Evidence, surplus: ReadonlyArray<Judged>): ReadonlyArray<Judged> => {
  const { setting, range, booked, payments, entryOf } = evidence
  const judgeUnbooked = makeJudgeUnbooked(evidence, surplus)
  const judged: Array<Judged> = []
  for (const payment of payments) {
    const entry = entryOf.get(payment)
    const isCompared = isWithin(range, payment.block) || isWithin(booked, entry?.block ?? null)
    if (!isCompared) continue
    if (entry !== undefined) judged.push(judgeBooked(payment, entry, evidence))
    else if (!paysNothing(payment, setting)) judged.push({ payment, verdict: judgeUnbooked(payment) })
  }
  return judged
}
