/*
 * Decides, in the commit of matches, which payments are set aside. Live batches, late batches and backfills all pass here,
 * so none of them can send such a payment. The first rule that fits applies:
 *
 * 1. Only the former definition of an edited or deleted monitor has found it. It is dropped if a current monitor has
 *    delivered it, or if the same monitor has set it aside under a new id.
 * 2. The monitor has set it aside before, perhaps under a former id. It is sent, dropped or set aside again, as decided.
 * 3. Its recipient has moved between two lists, and an operator has sent it for the other one. It is discarded.
 * 4. It has no doubt, and no other monitor has set it aside. It is an ordinary match.
 * 5. Its block was read before the upgrade, so it may have been settled by hand. It is treated as it was then.
 * 6. It has no doubt, and was credited before a rewind. It is sent again, although another monitor has set it aside.
 * 7. Another monitor gives it to a ledger, and its block is not in doubt. It is left to that monitor. So is a payment that the
 *    other side of a move has set aside, if that side's list had the recipient when it was mined.
 * 8. It was credited before a rewind, and only a token's removal speaks against it. It is sent again.
 * 9. Otherwise it is set aside.
 *
 * For example, Bob's address has moved from `customers` to `company`. His next payment has a doubt for the monitor of
 * `customers`, and is a plain match for that of `company`, so rule 7 drops the first. If `company` does not accept his token,
 * rule 9 sets it aside.
 */
import { Equal } from "effect"
import { paymentIdOf } from "../../../model/sink-event.ts"
import { type PaymentDoubt, FEED_LEDGER } from "../../../model/set-aside.ts"
import type { Emission, NewMatch } from "../../../rules/gates/emission.ts"
import { letterReason } from "../../letter-reason.ts"
import { all, type Queries } from "../../queries.ts"
import { anyOf, indexedBy, sql } from "../../sql.ts"
import { newestLives } from "../newest-lives.ts"
import { recipientsOf } from "../recipients.ts"
import {
  endLettersOf,
  type SetAsideRecord,
  putSetAsideRecord,
  readSetAsideRecords,
  recipientIn,
  setAsideSql,
} from "./payments.ts"

/** Tells a commit who keeps a ledger. */
export interface LedgerTerms {
  /** Whether a sink or an action is of a kind that can keep a ledger, unlike a chat. */
  readonly mayKeep: (recipient: string) => boolean
  /** The other networks of the chain. */
  readonly siblings: () => ReadonlyArray<string>
  /** The entries that have added an address to these lists, and as negative numbers those that have removed it. */
  readonly historyOf: (address: string, recipientLists: ReadonlyArray<string>) => ReadonlyArray<number>
  /** What is known of a monitor that has a ledger, or undefined for any other. */
  readonly monitorOf: (
    monitor: string,
  ) => (Pick<PaymentDoubt, "recipientLists"> & { readonly ledgers: ReadonlyArray<string> }) | undefined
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
  readonly recipientLists: ReadonlyArray<string>
}

/** A match that gives a payment to some ledgers, or with none of them to the feed. */
interface Delivered {
  readonly id: string
  readonly network: string
  readonly ledgers: ReadonlyArray<string>
}

/** What becomes of a payment, and the record to store if it has one. */
interface Verdict {
  readonly outcome: "pass" | "drop" | "setAside"
  readonly record?: Pick<SetAsideRecord, "code" | "state" | "isMoved">
}

const PASS: Verdict = { outcome: "pass" }
const DROP: Verdict = { outcome: "drop" }

type Side = Pick<SetAsideRecord, "isMoved" | "recipientLists">

/** Whether two monitors that have set one payment aside are the two sides of a move, so that only one may get it. */
export const areRivals = (a: Side, b: Side): boolean =>
  (a.isMoved || b.isMoved) && new Set(a.recipientLists).isDisjointFrom(new Set(b.recipientLists))

/** The emissions that are payments of a monitor with a ledger, each with the ledgers that would get it. */
const paymentsAmong = (emissions: ReadonlyArray<Emission>, { mayKeep, monitorOf }: LedgerTerms): Array<Found> => {
  const monitors = new Map<string, ReturnType<typeof monitorOf>>()
  return emissions.flatMap((emission) => {
    const { match, pk } = emission.members[0]!
    const monitor = monitors.getOrInsertComputed(match.monitor, () => monitorOf(match.monitor))
    const recipientLists = (match.doubt ?? monitor)?.recipientLists
    const paymentId =
      recipientLists === undefined || match.failure !== undefined ? undefined : paymentIdOf(match.payload)
    if (recipientLists === undefined || paymentId === undefined) return []
    const toFeed = monitor?.ledgers.includes(FEED_LEDGER) && pk === undefined ? [FEED_LEDGER] : []
    const ledgers = [...new Set([...emission.sinks.filter(mayKeep), ...toFeed])]
    return { emission, match, paymentId, ledgers, recipientLists }
  })
}

/** The stored matches on a network's chain that deliver these payments, by the payment's id. */
export function* readDelivered(
  network: string,
  payments: ReadonlyArray<{ readonly paymentId: string; readonly match: Pick<NewMatch, "cursor"> }>,
  { mayKeep, siblings }: LedgerTerms,
): Queries<Map<string, Array<Delivered>>> {
  const delivered = new Map<string, Array<Delivered>>()
  const primaries = [...new Set(payments.map(({ match }) => match.cursor.primary))]
  const wanted = new Set(payments.map(({ paymentId }) => paymentId))
  for (const on of [network, ...siblings()]) {
    type Row = [pk: number, id: string, keptAt: number, position: number | null, payload: string]
    const rows = (yield* all<Row>(screenSql.matchesOfBlocks, on, primaries)).flatMap(
      ([pk, id, keptAt, position, payload]) => {
        const paymentId = paymentIdOf(payload)
        return position !== null && paymentId !== undefined && wanted.has(paymentId)
          ? { pk, id, keptAt, paymentId }
          : []
      },
    )
    const recipients = yield* recipientsOf(on, rows)
    for (const { pk, id, paymentId } of rows) {
      const ledgers = recipients(pk).filter(({ sink }) => mayKeep(sink))
      if (ledgers.some(({ isSetAside, state }) => isSetAside || state === "cancelled")) continue
      delivered.getOrInsert(paymentId, []).push({ id, network: on, ledgers: ledgers.map(({ sink }) => sink) })
    }
  }
  return delivered
}

/** Whether the newest stored life of a match has reached all its ledgers. */
function* wasCredited(network: string, match: NewMatch, { mayKeep, monitorOf }: LedgerTerms): Queries<boolean> {
  const stored = (yield* newestLives(network, [match])).get(match.id)
  if (stored === undefined) return false
  const recipients = (yield* recipientsOf(network, [{ pk: stored.pk, keptAt: match.cursor.primary }]))(stored.pk)
  const ledgers = recipients.filter(({ sink, kind }) => kind === "match" && mayKeep(sink))
  if (ledgers.length === 0) return monitorOf(match.monitor)?.ledgers.includes(FEED_LEDGER) === true
  return ledgers.every(({ state }) => state === "delivered")
}

/** Rule 7. The feed counts only if it is this monitor's ledger too, so that a chat message never replaces a credit. */
const isLeftToOther = ({ match, ledgers }: Found, delivered: ReadonlyArray<Delivered>, network: string): boolean => {
  const { code, isAcrossNetworks, mayBeOfOtherList, isDeliveredElsewhere } = match.doubt ?? {}
  const others = delivered.filter(
    (one) => one.id !== match.id && (one.ledgers.length > 0 || ledgers.includes(FEED_LEDGER)),
  )
  // The other side of a move may have credited it before the move.
  if (code === "list_change_unsure")
    return others.some((one) => mayBeOfOtherList ?? (isAcrossNetworks === true && one.network !== network))
  // Here only a delivery to the same ledgers counts. Another monitor may record all transfers, including the user's own,
  // and an operator's decision for other ledgers does not settle what these are owed.
  if (code === "former_sender" || code === undefined)
    return others.some((one) => ledgers.every((ledger) => ledger === FEED_LEDGER || one.ledgers.includes(ledger)))
  return isDeliveredElsewhere === true || others.length > 0
}

/** Whether the recipient of a payment that another monitor has set aside may have moved between the lists of the two. */
const mayHaveMoved = ({ recipient, recipientLists }: SetAsideRecord, found: Found, { historyOf }: LedgerTerms) =>
  recipient !== null && historyOf(recipient, [...recipientLists, ...found.recipientLists]).some((seq) => seq < 0)

/**
 * Whether the recipient of a payment that another monitor has set aside has left that monitor's lists, and has then joined
 * this one's. If not, this monitor may have listed it all along, and is owed the payment too.
 */
const hasMovedHere = ({ recipient, recipientLists }: SetAsideRecord, found: Found, { historyOf }: LedgerTerms) => {
  if (recipient === null) return false
  const here = historyOf(recipient, found.recipientLists)
  return historyOf(recipient, recipientLists).some((seq) => seq < 0 && here.some((addition) => addition > -seq))
}

/** Orders the matches of a payment by their claim to it, because what becomes of the first decides about the others. */
const claimRank = ({ match: { doubt } }: Found): number => {
  if (doubt?.hasMovedOn) return 2
  return doubt?.isHit === false ? 1 : 0
}

/** Rule 2. What no current definition selects is not credited again without an operator. */
const verdictByRecord = (record: SetAsideRecord, doubt: PaymentDoubt | undefined): Verdict => {
  if (record.state === "discarded") return { outcome: "drop", record }
  if (record.state === "sent" && !doubt?.isOfEndedDefinition) return { outcome: "pass", record }
  return { outcome: "setAside", record: { ...record, state: "waiting" } }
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
  if (payments.length > 0 && terms.siblings().length > 0) yield* all(setAsideSql.lockPayments)
  const stored = yield* readSetAsideRecords([...new Set(payments.map(({ paymentId }) => paymentId))])
  const records = Map.groupBy(stored, ({ paymentId }) => paymentId)
  const isPlain = ({ match, paymentId }: Found) => match.doubt === undefined && !records.has(paymentId)
  const doubtful = payments.filter((found) => !isPlain(found))
  if (doubtful.length === 0) return emissions

  const [setsAsideFrom] = (yield* all<[number]>(screenSql.setsAsideFrom, network))[0]!
  const delivered = yield* readDelivered(network, doubtful, terms)
  const noteDelivered = ({ paymentId, match, ledgers }: Found) => {
    const sinks = ledgers.filter((ledger) => ledger !== FEED_LEDGER)
    delivered.getOrInsert(paymentId, []).push({ id: match.id, network, ledgers: sinks })
  }
  payments.filter(isPlain).forEach(noteDelivered)

  /** A payment's records of other monitors that have the same lists of recipients, as the two ids of a rename do. */
  const recordsWithSameLists = ({ match, paymentId, recipientLists }: Found, monitors: "current" | "deleted") =>
    (records.get(paymentId) ?? []).filter(
      (other) =>
        other.monitor !== match.monitor &&
        other.network === network &&
        Equal.equals(other.recipientLists, recipientLists) &&
        (terms.monitorOf(other.monitor) === undefined ? "deleted" : "current") === monitors,
    )

  /** Whether a payment's monitor is gone, and one with its lists and all its ledgers has set the payment aside. */
  const isSetAsideUnderNewId = (found: Found) =>
    terms.monitorOf(found.match.monitor) === undefined &&
    recordsWithSameLists(found, "current").some(({ monitor }) =>
      new Set(found.ledgers).isSubsetOf(new Set(terms.monitorOf(monitor)!.ledgers)),
    )

  /** Applies the rules other than 4 to one payment. `earlier` is the record that rule 2 goes by. */
  function* verdictOf(found: Found, earlier: SetAsideRecord | undefined, ledgerTerms: LedgerTerms): Queries<Verdict> {
    const { match, paymentId, recipientLists } = found
    const { doubt } = match
    // Without a doubt, another monitor has set it aside, and its recipient may have come here since.
    const { code = "list_change_unsure", isHit = true } = doubt ?? {}
    const others = records.get(paymentId) ?? []
    const isMoved = doubt?.isMoved === true || others.some((other) => mayHaveMoved(other, found, ledgerTerms))
    const recordAs = (state: SetAsideRecord["state"]) => ({ code, state, isMoved })
    const hasOther = isLeftToOther(found, delivered.get(paymentId) ?? [], network)
    if (doubt?.isOfEndedDefinition && (hasOther || isSetAsideUnderNewId(found))) return DROP
    if (earlier !== undefined) return verdictByRecord(earlier, doubt)
    const sent = others.filter(
      (other) => other.state === "sent" && (doubt !== undefined || hasMovedHere(other, found, ledgerTerms)),
    )
    if (sent.some((other) => areRivals(other, { isMoved, recipientLists })))
      return { outcome: "drop", record: recordAs("discarded") }
    if (doubt !== undefined && code !== "no_longer_selected" && match.cursor.primary < setsAsideFrom)
      return isHit ? PASS : DROP
    if (doubt === undefined && (yield* wasCredited(network, match, ledgerTerms))) return PASS
    const isOfOtherList = doubt?.mayBeOfOtherList ?? doubt?.hasMovedOn ?? false
    if (hasOther || (isOfOtherList && others.some((other) => areRivals(other, { isMoved, recipientLists }))))
      return DROP
    if (code === "no_longer_selected" && isHit && (yield* wasCredited(network, match, ledgerTerms)))
      return { outcome: "pass", record: recordAs("sent") }
    return found.ledgers.length === 0 ? DROP : { outcome: "setAside", record: recordAs("waiting") }
  }

  const replaced = new Map<Emission, ReadonlyArray<Emission>>()
  for (const found of doubtful.toSorted((a, b) => claimRank(a) - claimRank(b))) {
    const { emission, match, paymentId, recipientLists } = found
    const { id: matchId, monitor, cursor, payload } = match
    const own = records.get(paymentId)?.find((one) => one.monitor === monitor)
    const earlier = own ?? recordsWithSameLists(found, "deleted")[0]
    const verdict = yield* verdictOf(found, earlier, terms)
    if (verdict.outcome === "pass") noteDelivered(found)
    else replaced.set(emission, withoutLedgers(found, verdict))
    if (verdict.record === undefined) continue
    // The new match takes the place of the earlier one, and of a dead letter that a rollback has left to name the payment.
    if (earlier !== undefined && emission.members[0]!.pk === undefined) yield* endLettersOf(earlier, "cancelled", now)
    const recipient = recipientIn(payload)
    const record = { ...verdict.record, paymentId, monitor, network, recipient, recipientLists, cursor, matchId }
    yield* putSetAsideRecord(record)
    // The other side of a move may follow in this commit.
    if (own === undefined) records.getOrInsert(paymentId, []).push(record)
  }
  return emissions.flatMap((emission) => replaced.get(emission) ?? emission)
}
