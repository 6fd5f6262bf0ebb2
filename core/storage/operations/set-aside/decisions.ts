/* Stores an operator's decision about a payment that is set aside. It covers all ledgers of the payment's monitor. */
import { Function, Struct } from "effect"
import { paymentIdOf } from "../../../model/sink-event.ts"
import { FEED_LEDGER } from "../../../model/set-aside.ts"
import { emissionOf, type NewMatch } from "../../../rules/gates/emission.ts"
import { bulk } from "../../bulk.ts"
import { columnsOf, cursorIn, rowOf, type RowOf } from "../../columns.ts"
import { countRows, rowsOf, type WaitTerms } from "../../committed-rows.ts"
import { MatchEntity } from "../../entities/rows.ts"
import { actionOf, type EventTerms, matchType, OUTBOX_SINK } from "../../events.ts"
import { LATENESS } from "../../lateness.ts"
import { isSetAsideSql } from "../../letter-reason.ts"
import type { NetworkRow } from "../../network-row.ts"
import { all, type Queries, run, type Writes } from "../../queries.ts"
import { anyOf, MATCH_OF, sql, unindexed } from "../../sql.ts"
import { NOT_DEAD } from "../dead-letters.ts"
import { type DeliveryRow, readUndelivered } from "../deliveries.ts"
import { matchRemovalSql } from "../match-removal.ts"
import { countActivity } from "../monitor-activity.ts"
import { type Recipient, recipientsOf } from "../recipients.ts"
import { endMatches } from "../rollback.ts"
import { addEvents } from "../unconfirmed.ts"
import { endLettersOf, type SetAsideRecord, putSetAsideRecord, readSetAsideRecords, setAsideSql } from "./payments.ts"
import { areRivals } from "./screen.ts"

/** Sends or discards the payment of a dead letter. */
export interface Decision extends WaitTerms, Partial<EventTerms> {
  readonly seq: number
  readonly state: "sent" | "discarded"
}

export interface Decided {
  /** `gone` if the dead letter no longer exists, and `noAction` if no action would get a payment that is sent to them. */
  readonly outcome: "stored" | "gone" | "noAction"
  /** The new deliveries of matches or retractions. */
  readonly rows: ReadonlyArray<DeliveryRow>
  readonly feedPosition: number
}

const m = columnsOf(MatchEntity, "m")
const MATCH = rowOf({
  ...Struct.pick(m, ["pk", "id", "life", "monitor", "revision", "position", "payload", "keptPrimary", "keptSecondary"]),
  cursor: cursorIn(m),
  time: m.eventTime,
})

type StoredMatch = RowOf<typeof MATCH>

export const decisionSql = {
  matchOfSetAside: sql`SELECT ${MATCH} FROM deliveries d ${MATCH_OF}
    WHERE d.seq = $1 AND ${unindexed("d.network")} = $2 AND d.state = 'dead' AND m.ended = 0 AND ${isSetAsideSql("d.reason")}`,
  eventOfMatch: sql`SELECT 1 FROM blockwatcher_events WHERE match_id = $1 AND life = $2 LIMIT 1`,
  publishMatch: sql`UPDATE matches SET position = $2, late = ${String(LATENESS.late)} WHERE pk = $1`,
  waitAgain: sql`UPDATE deliveries SET state = 'unconfirmed', reason = NULL, ${NOT_DEAD} WHERE seq ${anyOf("$1")}`,
}

const seqsOf = (letters: ReadonlyArray<Recipient>) => letters.map(({ seq }) => seq)

/** Whether an action of this or another process would get a match of the monitor. */
function* hasAction({ actions, waitingActions, others }: Decision, monitor: string): Queries<boolean> {
  if (actions === undefined || actions.has(monitor) || waitingActions?.has(monitor)) return true
  return others !== undefined && (yield* others.refresh()).recipientsOf(matchType(monitor)).length > 0
}

/** Replaces the dead letters of a payment with ordinary deliveries, and puts it in the feed unless it is there. */
function* send(
  network: NetworkRow,
  stored: StoredMatch,
  letters: ReadonlyArray<Recipient>,
  terms: Decision,
  now: number,
): Writes<ReadonlyArray<DeliveryRow>> {
  const { ofActions = [], ofSinks = [] } = Object.groupBy(letters, ({ sink }) =>
    actionOf(sink) === null ? "ofSinks" : "ofActions",
  )
  const { pk, id: matchId, life, monitor, cursor } = stored
  // Such an action gets the match's event when the confirmer releases it. Pruning may have removed that event by now.
  if (ofActions.length > 0 && (yield* all(decisionSql.eventOfMatch, matchId, life)).length === 0)
    yield* bulk("addEvents", [{ monitor, pk, matchId, life, primary: cursor.primary, emission: null }], {}, now)
  yield* run(decisionSql.waitAgain, seqsOf(ofActions))
  yield* run(matchRemovalSql.deleteDeliveries, seqsOf(ofSinks))

  const sinks = [...new Set(ofSinks.map(({ sink }) => sink))].filter((sink) => sink !== FEED_LEDGER)
  const match: NewMatch = { ...stored, sinks, isUnsilenced: true }
  const emissions = [emissionOf([{ match, life, pk }], false)]
  const delivery = yield* bulk("takeNumbers", "delivery", countRows(emissions).delivery)
  const rowTerms = { ...terms, offer: new Map(), durable: new Set<string>() }
  // The match has its row, so only the deliveries need numbers.
  const unused = Function.constant(0)
  const rows = rowsOf(network.id, emissions, rowTerms, { delivery, match: unused, died: unused, published: unused })
  yield* bulk("addMatches", rows, LATENESS.late, now)
  if (rows.events.length > 0) yield* addEvents(rows.events, terms, now)
  if (stored.position !== null) return rows.undelivered

  const position = network.takePositions(1)
  yield* run(decisionSql.publishMatch, pk, position)
  const matches = [{ match, life, pk, position, emission: null, kept: null }]
  yield* countActivity(network.id, { late: true }, { matches, events: rows.events }, now)
  return rows.undelivered
}

/** Retracts a discarded payment from the feed, and from all who have it. */
function* retract(
  network: NetworkRow,
  stored: StoredMatch,
  { actions, ...terms }: Decision,
  now: number,
): Writes<ReadonlyArray<DeliveryRow>> {
  yield* endMatches(network, [stored], actions && { ...terms, actions }, now, "discard")
  const recipients = yield* recipientsOf(network.id, [{ pk: stored.pk, keptAt: stored.cursor.primary }])
  const rows: Array<DeliveryRow> = []
  for (const { kind, state, sink, seq } of recipients(stored.pk)) {
    if (kind === "retracted" && state === "pending") rows.push(...(yield* readUndelivered(network.id, sink, [seq])))
  }
  return rows
}

/** Discards a payment for the other side of a move, so that two ledgers cannot both be sent it. */
function* discardRivals(sent: SetAsideRecord, records: ReadonlyArray<SetAsideRecord>, now: number): Queries<void> {
  for (const other of records) {
    if (other.monitor === sent.monitor || other.state !== "waiting" || !areRivals(sent, other)) continue
    yield* endLettersOf(other, "discarded", now)
    yield* putSetAsideRecord({ ...other, state: "discarded" })
  }
}

/** Sends or discards the payment of a dead letter, and remembers that for whenever it is found again. */
export function* decidePayment(network: NetworkRow, decision: Decision, now: number): Writes<Decided> {
  const { seq, state } = decision
  const result = (outcome: Decided["outcome"], rows: Decided["rows"] = []): Decided => ({
    outcome,
    rows,
    feedPosition: network.feedPosition,
  })
  const [stored] = yield* MATCH.all(decisionSql.matchOfSetAside, seq, network.id)
  if (stored === undefined) return result("gone")
  const { pk, id: matchId, monitor, cursor } = stored
  const paymentId = paymentIdOf(stored.payload)!
  yield* all(setAsideSql.lockPayments)
  const recipients = yield* recipientsOf(network.id, [{ pk, keptAt: cursor.primary }])
  const letters = recipients(pk).filter((one) => one.isSetAside && one.state === "dead")
  if (letters.length === 0) return result("gone")
  const goesToActions = state === "sent" && letters.some(({ sink }) => sink === OUTBOX_SINK)
  if (goesToActions && !(yield* hasAction(decision, monitor))) return result("noAction")

  const records = yield* readSetAsideRecords([paymentId])
  const record = { ...records.find((one) => one.monitor === monitor)!, network: network.id, state, cursor, matchId }
  yield* putSetAsideRecord(record)
  if (state === "discarded") {
    yield* endLettersOf(record, "discarded", now)
    return result("stored", stored.position === null ? [] : yield* retract(network, stored, decision, now))
  }
  yield* discardRivals(record, records, now)
  return result("stored", yield* send(network, stored, letters, decision, now))
}
