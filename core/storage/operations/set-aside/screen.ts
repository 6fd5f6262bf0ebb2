/*
 * Decides, in the commit of matches, which payments are set aside. Live batches, late batches and backfills all pass here,
 * so none of them can send such a payment. The first rule that fits applies:
 *
 * 1. The monitor has set this payment aside before. It is sent, dropped or set aside again, as the operator has decided.
 * 2. Another monitor has sent it, and the two are the sides of a move. It is discarded.
 * 3. It has no doubt, and no other monitor has set it aside. It is an ordinary match.
 * 4. Its block was read before the upgrade, so it may have been settled by hand. It is treated as it was then.
 * 5. Another monitor gives it to a ledger, and its block is not in doubt. It is left to that monitor.
 * 6. It was credited before a rewind, and only a token's removal or another monitor speaks against it. It is sent again.
 * 7. Otherwise it is set aside.
 *
 * For example, Bob's address has moved from `customers` to `company`. His next payment has a doubt for the monitor of
 * `customers`, and is a plain match for that of `company`, so rule 5 drops the first. If `company` does not accept his token,
 * rule 7 sets it aside.
 */
import { type Doubt, FEED_LEDGER } from "../../../model/set-aside.ts"
import type { Emission, NewMatch } from "../../../rules/gates/emission.ts"
import { letterReason } from "../../letter-reason.ts"
import { all, type Queries } from "../../queries.ts"
import { anyOf, indexedBy, sql } from "../../sql.ts"
import { newestLives } from "../newest-lives.ts"
import { mayHaveArrived, type Recipient, recipientsOf } from "../recipients.ts"
import {
  endLettersOf,
  paymentIdIn,
  type PaymentRecord,
  putPaymentRecord,
  readPaymentRecords,
  recipientIn,
} from "./payments.ts"

/** Tells a commit who keeps a ledger. */
export interface LedgerTerms {
  /** Whether a sink or an action is of a kind that can keep a ledger, unlike a chat. */
  readonly mayKeep: (recipient: string) => boolean
  /** What is known of a monitor that has a ledger, or undefined for any other. */
  readonly monitorOf: (monitor: string) => (Pick<Doubt, "recipients"> & { readonly isFeed: boolean }) | undefined
}

export const screenSql = {
  setsAsideFrom: sql`SELECT sets_aside_from FROM pipelines WHERE network = $1`,
  matchesOfBlocks: sql`SELECT pk, id, coalesce(kept_primary, primary_pos), position, payload
    FROM matches ${indexedBy("matches_identity")} WHERE network = $1 AND primary_pos ${anyOf("$2")} AND ended = 0`,
}

/** A match of a payment that is about to be committed. */
interface Found {
  readonly emission: Emission
  readonly match: NewMatch
  readonly paymentId: string
  /** The ledgers that this commit would give it to. */
  readonly ledgers: ReadonlyArray<string>
  readonly recipients: string
}

/** A match that gives a payment to a sink or action that keeps a ledger, or at least to the feed. */
interface Delivered {
  readonly id: string
  readonly isOnlyInFeed: boolean
}

/** What becomes of a payment, and the record to store if it has one. */
interface Verdict {
  readonly outcome: "pass" | "drop" | "setAside"
  readonly record?: Pick<PaymentRecord, "code" | "state">
}

const PASS: Verdict = { outcome: "pass" }
const DROP: Verdict = { outcome: "drop" }

/** Whether two monitors that have set one payment aside are the two sides of a move, so that only one may get it. */
export const areRivals = (
  a: Pick<PaymentRecord, "code" | "recipients">,
  b: Pick<PaymentRecord, "code" | "recipients">,
): boolean => a.recipients !== b.recipients && [a.code, b.code].includes("list_change_unsure")

const paymentsAmong = (emissions: ReadonlyArray<Emission>, { mayKeep, monitorOf }: LedgerTerms): Array<Found> => {
  const monitors = new Map<string, ReturnType<typeof monitorOf>>()
  return emissions.flatMap((emission) => {
    const { match, pk } = emission.members[0]!
    if (!monitors.has(match.monitor)) monitors.set(match.monitor, monitorOf(match.monitor))
    const monitor = monitors.get(match.monitor)
    const recipients = (match.doubt ?? monitor)?.recipients
    const paymentId = recipients === undefined || match.failure !== undefined ? undefined : paymentIdIn(match.payload)
    if (recipients === undefined || paymentId === undefined) return []
    const toFeed = monitor?.isFeed === true && pk === undefined ? [FEED_LEDGER] : []
    const ledgers = [...new Set([...emission.sinks.filter(mayKeep), ...toFeed])]
    return { emission, match, paymentId, ledgers, recipients }
  })
}

/** The stored matches that deliver payments in the blocks of these, by the payment's id. */
function* readDelivered(
  networks: Iterable<string>,
  found: ReadonlyArray<Found>,
  { mayKeep }: LedgerTerms,
): Queries<Map<string, Array<Delivered>>> {
  const delivered = new Map<string, Array<Delivered>>()
  const primaries = [...new Set(found.map(({ match }) => match.cursor.primary))]
  const wanted = new Set(found.map(({ paymentId }) => paymentId))
  for (const network of networks) {
    type Row = [pk: number, id: string, keptAt: number, position: number | null, payload: string]
    const rows = (yield* all<Row>(screenSql.matchesOfBlocks, network, primaries)).flatMap(
      ([pk, id, keptAt, position, payload]) => {
        const paymentId = paymentIdIn(payload)
        return position !== null && paymentId !== undefined && wanted.has(paymentId)
          ? { pk, id, keptAt, paymentId }
          : []
      },
    )
    const recipients = yield* recipientsOf(network, rows)
    for (const { pk, id, paymentId } of rows) {
      const ledgers = recipients(pk).filter(({ sink }) => mayKeep(sink))
      if (ledgers.some(({ isSetAside }) => isSetAside)) continue
      delivered.getOrInsert(paymentId, []).push({ id, isOnlyInFeed: ledgers.length === 0 })
    }
  }
  return delivered
}

/** Whether the newest stored life of a match has reached all its ledgers. */
function* wasCredited(network: string, match: NewMatch, { mayKeep, monitorOf }: LedgerTerms): Queries<boolean> {
  const stored = (yield* newestLives(network, [match])).get(match.id)
  if (stored === undefined) return false
  const all = (yield* recipientsOf(network, [{ pk: stored.pk, keptAt: match.cursor.primary }]))(stored.pk)
  const ledgers = all.filter(({ sink, kind }: Recipient) => kind === "match" && mayKeep(sink))
  return ledgers.length === 0 ? monitorOf(match.monitor)?.isFeed === true : ledgers.every(mayHaveArrived)
}

/** Whether another of these matches delivers a payment. The feed counts only if it is this monitor's ledger too. */
const isAmong = (others: ReadonlyArray<Delivered> | undefined, { match, ledgers }: Found): boolean =>
  others?.some(({ id, isOnlyInFeed }) => id !== match.id && (!isOnlyInFeed || ledgers.includes(FEED_LEDGER))) ?? false

/** Rule 1. What no current definition selects is not credited again without an operator. */
const verdictByRecord = ({ code, state }: PaymentRecord, doubt: Doubt | undefined): Verdict => {
  if (state === "discarded") return { outcome: "drop", record: { code, state } }
  if (state === "sent" && !doubt?.isOfEndedDefinition) return { outcome: "pass", record: { code, state } }
  return { outcome: "setAside", record: { code, state: "waiting" } }
}

/** The emission that is left of a payment which no ledger gets now. It is empty if nobody gets anything. */
const withoutLedgers = ({ emission, match, paymentId, ledgers }: Found, { outcome, record }: Verdict) => {
  const isHit = match.doubt?.isHit ?? true
  const sinks = isHit ? emission.sinks.filter((sink) => !ledgers.includes(sink)) : []
  const setAside =
    outcome === "setAside"
      ? { ledgers, reason: letterReason.set_aside(record!.code, paymentId) }
      : { ledgers: [], reason: "" }
  if (sinks.length + setAside.ledgers.length === 0) return []
  const left: NewMatch = { ...match, sinks, setAside, silenced: isHit ? match.silenced : undefined }
  return [{ ...emission, sinks, members: [{ ...emission.members[0]!, match: left }] }]
}

/** Applies the rules above to the emissions of a commit, and stores the records of their payments. */
export function* screenPayments(
  network: string,
  emissions: ReadonlyArray<Emission>,
  terms: LedgerTerms | undefined,
  now: number,
): Queries<ReadonlyArray<Emission>> {
  if (terms === undefined) return emissions
  const payments = paymentsAmong(emissions, terms)
  const stored = yield* readPaymentRecords([...new Set(payments.map(({ paymentId }) => paymentId))])
  const records = Map.groupBy(stored, ({ paymentId }) => paymentId)
  const isPlain = ({ match, paymentId }: Found) => match.doubt === undefined && !records.has(paymentId)
  const doubtful = payments.filter((found) => !isPlain(found))
  if (doubtful.length === 0) return emissions

  const [setsAsideFrom] = (yield* all<[number]>(screenSql.setsAsideFrom, network))[0]!
  const delivered = yield* readDelivered([network], doubtful, terms)
  for (const { paymentId, match, ledgers } of payments.filter(isPlain)) {
    const isOnlyInFeed = ledgers.every((ledger) => ledger === FEED_LEDGER)
    delivered.getOrInsert(paymentId, []).push({ id: match.id, isOnlyInFeed })
  }
  const siblings = new Set(doubtful.flatMap(({ match }) => match.doubt?.siblings ?? []))
  const onSiblings = yield* readDelivered(siblings, doubtful, terms)

  function* verdictOf(found: Found, own: PaymentRecord | undefined): Queries<Verdict> {
    const { match, paymentId, recipients } = found
    const { doubt } = match
    const code = doubt?.code ?? "list_change_unsure"
    const isLeftToOther = doubt?.isDeliveredElsewhere === true || isAmong(delivered.get(paymentId), found)
    // The monitor's current definition has found it too, perhaps as another kind of event.
    if (doubt?.isOfEndedDefinition && isLeftToOther) return DROP
    if (own !== undefined) return verdictByRecord(own, doubt)
    if (records.get(paymentId)?.some((other) => other.state === "sent" && areRivals(other, { code, recipients })))
      return { outcome: "drop", record: { code, state: "discarded" } }
    const isHit = doubt?.isHit ?? true
    if (doubt !== undefined && code !== "no_longer_selected" && match.cursor.primary < setsAsideFrom)
      return isHit ? PASS : DROP
    if (code === "list_change_unsure") {
      if (doubt?.siblings !== undefined && isAmong(onSiblings.get(paymentId), found)) return DROP
    } else if (isLeftToOther) return code === "former_sender" && isHit ? PASS : DROP
    const mayBeCreditedAgain = doubt === undefined || (code === "no_longer_selected" && isHit)
    if (mayBeCreditedAgain && (yield* wasCredited(network, match, terms!)))
      return doubt === undefined ? PASS : { outcome: "pass", record: { code, state: "sent" } }
    return found.ledgers.length === 0 ? DROP : { outcome: "setAside", record: { code, state: "waiting" } }
  }

  const replaced = new Map<Emission, ReadonlyArray<Emission>>()
  for (const found of doubtful) {
    const { emission, match, paymentId, recipients } = found
    const { id: matchId, monitor, cursor, payload } = match
    const own = records.get(paymentId)?.find((record) => record.monitor === monitor)
    const verdict = yield* verdictOf(found, own)
    if (verdict.outcome !== "pass") replaced.set(emission, withoutLedgers(found, verdict))
    if (verdict.record === undefined) continue
    // A rollback has left a dead letter that names the payment, in case it is not found again.
    if (own?.state === "sent") yield* endLettersOf(own, "cancelled", now)
    const recipient = recipientIn(payload)
    yield* putPaymentRecord({ ...verdict.record, paymentId, monitor, network, recipient, recipients, cursor, matchId })
  }
  return emissions.flatMap((emission) => replaced.get(emission) ?? emission)
}
