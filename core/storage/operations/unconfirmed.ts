/*
 * The deliveries that wait until their block has the confirmations of their sink or action. They have the state
 * `unconfirmed` and a `settled_at`, so no worker, backlog or checkpoint sees them, and a rollback cancels them.
 *
 * Invariants:
 * - A released delivery gets a new `seq`. So it follows all earlier retractions, and the rows that its worker has read.
 * - The members of an emission are released together.
 * - One with `attempts` may have been sent by a database that a restore has replaced. A rollback retracts it.
 * - One with a `reason` is of an event that could not be judged. It becomes a dead letter only when it is released, so no
 *   replay sends it early.
 * - Pruning keeps the journal from the oldest of them on, so a reorg is noticed there however long they wait.
 */
import { Struct } from "effect"
import { bulk } from "../bulk.ts"
import { columnsOf, type RowOf, rowOf } from "../columns.ts"
import type { NewDelivery, WaitTerms } from "../committed-rows.ts"
import { DeliveryEntity } from "../entities/rows.ts"
import {
  actionOf,
  codeAndReasonSql,
  type EventTerms,
  isParking,
  type NewEvent,
  type OtherProcesses,
  OUTBOX_SINK,
  parkingRecipientOf,
  recipientOfAction,
} from "../events.ts"
import type { Owner } from "../network-row.ts"
import { all, type Database, ONCE, type Queries, type Read, run, type Write, type Writes } from "../queries.ts"
import { anyOf, indexedBy, JOIN, MATCH_OF, sql } from "../sql.ts"
import { type DeliveryRow, readUndelivered } from "./deliveries.ts"
import type { Unconfirmed } from "./lookups.ts"
import { matchRemovalSql } from "./match-removal.ts"
import { readOtherRecipients } from "./subscribers.ts"

/** The key of the record with the network's confirmations that all blocks read so far have. The source does not see it. */
export const PASSED_WAIT_KEY = "blockwatcher:passed-wait"

/** The first unconfirmed delivery of a network for one recipient. */
export interface OldestUnconfirmed {
  /** The id of a sink, or `recipientOfAction` of an action. */
  readonly recipient: string
  readonly primary: number
  /** When it was stored, in ms since 1970. */
  readonly since: number
}

/** The unconfirmed deliveries of a network for one recipient: the first of them, and their number. */
export interface UnconfirmedMatches extends Unconfirmed {
  readonly count: number
}

export interface UnconfirmedOperations {
  /** Counts the unconfirmed deliveries of each recipient. It reads an index entry for each, so it is only for views. */
  readonly countUnconfirmed: (network: string) => Read<ReadonlyArray<UnconfirmedMatches>>
  /**
   * The oldest unconfirmed delivery of each recipient that has any. It costs one lookup for each recipient. If an action is
   * among them, it refreshes `others`, whose confirmations decide about the release.
   */
  readonly oldestUnconfirmed: (network: string, others?: OtherProcesses) => Read<ReadonlyArray<OldestUnconfirmed>>
  /** Whether a payment is among a recipient's unconfirmed deliveries. It may read them all. */
  readonly hasUnconfirmedPayment: (network: string, recipient: string) => Read<boolean>
  /**
   * Releases about `limit` of a recipient's unconfirmed deliveries up to a primary, oldest block first. Those of a sink
   * join its backlog, and are returned in order. Those of an action become its deliveries.
   */
  readonly releaseConfirmed: (
    owner: Owner,
    page: { readonly recipient: string; readonly upTo: number; readonly limit: number },
  ) => Write<ReadonlyArray<DeliveryRow>>
}

const d = columnsOf(DeliveryEntity, "d")
const OLDEST = rowOf({ recipient: d.sink, primary: d.primaryPos, since: d.createdAt })
const CONFIRMED = rowOf({ ...Struct.pick(d, ["seq", "digest", "reason"]), pk: d.matchPk })

/** The unconfirmed deliveries `d`. More conditions may follow. */
const UNCONFIRMED = sql`deliveries d ${indexedBy("deliveries_unconfirmed")} WHERE d.state = 'unconfirmed'`

/** The unconfirmed deliveries `d`, joined with their matches `m`. More conditions may follow. */
export const UNCONFIRMED_MATCHES = sql`deliveries d ${indexedBy("deliveries_unconfirmed")} ${MATCH_OF}
  WHERE d.state = 'unconfirmed'`

/** The sink that the unconfirmed delivery `d` belongs to. Those to actions belong to the outbox sink. */
export const SINK_OF_RECIPIENT = `CASE WHEN d.sink LIKE '${recipientOfAction("%")}' THEN '${OUTBOX_SINK}' ELSE d.sink END`

/** The assignments that put an unconfirmed delivery into the backlog. It counts as offered if it may have been sent. */
const RELEASED = `state = CASE attempts WHEN 0 THEN 'pending' ELSE 'offered' END, attempts = 0, settled_at = NULL, created_at = $1`

/** The assignments that turn the unconfirmed delivery of an event that could not be judged into a dead letter. */
const AS_LETTER = `state = 'dead', attempts = 0, settled_at = $1, dead_kind = 'match', cause = 'permanent',
  dead_monitor = (SELECT monitor FROM matches WHERE pk = d.match_pk)`

const ACTION_DELIVERY = `INSERT INTO blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at, settled_at, code, reason)`
const OF_MATCH_EVENT = "e.match_id = m.id AND e.life = m.life AND e.kind = 'match'"

export const unconfirmedSql = {
  nextUnconfirmed: sql`SELECT ${OLDEST} FROM ${UNCONFIRMED} AND d.network = $1 AND d.sink > $2
    ORDER BY d.sink, d.primary_pos, d.seq LIMIT 1`,
  countUnconfirmed: sql`SELECT count(*) FROM ${UNCONFIRMED} AND d.network = $1 AND d.sink = $2`,
  unconfirmedPayment: sql`SELECT 1 FROM ${UNCONFIRMED} AND d.network = $1 AND d.sink = $2
    AND (SELECT payload FROM matches WHERE pk = d.match_pk) LIKE '%"payment_id":%' LIMIT 1`,
  confirmedPage: sql`SELECT ${CONFIRMED} FROM ${UNCONFIRMED} AND d.network = $1 AND d.sink = $2 AND d.primary_pos <= $3
    ORDER BY d.primary_pos, d.seq LIMIT $4`,
  markAttempted: sql`UPDATE deliveries SET attempts = 1 WHERE seq ${anyOf("$1")}`,
  releaseToSink: {
    sqlite: `UPDATE deliveries SET seq = $3, ${RELEASED} WHERE seq = $2`,
    postgres: `UPDATE deliveries d SET seq = u.next, ${RELEASED}
      FROM unnest($2::bigint[], $3::bigint[]) u(seq, next) WHERE d.seq = u.seq`,
  },
  releaseAsLetter: {
    sqlite: `UPDATE deliveries AS d SET died = $3, ${AS_LETTER} WHERE seq = $2`,
    postgres: `UPDATE deliveries d SET died = u.died, ${AS_LETTER}
      FROM unnest($2::bigint[], $3::bigint[]) u(seq, died) WHERE d.seq = u.seq`,
  },
  releaseToAction: {
    sqlite: `${ACTION_DELIVERY} SELECT e.seq, $2, e.match_id, $3, 0, $4, $4, $5, ${codeAndReasonSql("$3")}
      FROM matches m ${JOIN.sqlite} blockwatcher_events e INDEXED BY blockwatcher_events_match ON ${OF_MATCH_EVENT}
      WHERE m.pk = $1 ON CONFLICT DO NOTHING`,
    postgres: `${ACTION_DELIVERY} SELECT e.seq, $2::text, e.match_id, $3::text, 0, $4::bigint, $4::bigint, $5::bigint,
        ${codeAndReasonSql("$3::text")}
      FROM unnest($1::bigint[]) WITH ORDINALITY u(pk, place)
      CROSS JOIN LATERAL (SELECT id, life FROM matches WHERE pk = u.pk OFFSET 0) m
      CROSS JOIN LATERAL (SELECT seq, match_id FROM blockwatcher_events e WHERE ${OF_MATCH_EVENT} OFFSET 0) e
      ORDER BY u.place ON CONFLICT DO NOTHING`,
  },
}

/** Reads the oldest unconfirmed delivery of each recipient, by skipping from one recipient to the next in the index. */
export function* readOldestUnconfirmed(network: string): Queries<ReadonlyArray<OldestUnconfirmed>> {
  const found: Array<OldestUnconfirmed> = []
  while (true) {
    const [next] = yield* OLDEST.all(unconfirmedSql.nextUnconfirmed, network, found.at(-1)?.recipient ?? "")
    if (next === undefined) return found
    found.push(next)
  }
}

/** Gives the stored events of these matches a delivery to the action that a recipient stands for. */
const deliverToAction = (recipient: string, matches: ReadonlyArray<{ readonly pk: number }>, now: number) => {
  const pks = matches.map(({ pk }) => pk)
  const state = isParking(recipient) ? "parked" : "waiting"
  return run(unconfirmedSql.releaseToAction, pks, actionOf(recipient), state, now, null)
}

/**
 * Writes the events of matches, with a delivery for each subscribed action. An action that waits for confirmations gets an
 * unconfirmed row in `deliveries` instead. With `mayHaveArrived`, as after a restore, a rollback retracts that row too.
 */
export function* addEvents(
  events: ReadonlyArray<NewEvent & { readonly mayHaveArrived?: boolean }>,
  terms: Partial<EventTerms> & WaitTerms,
  now: number,
): Writes<void> {
  // This comes first, because `mustWait` also depends on what it reads.
  const ofOthers = yield* readOtherRecipients(events, terms)
  const prompt = new Map<string, ReadonlyArray<string>>()
  const delayed = new Map<string, ReadonlyArray<string>>()
  for (const monitor of new Set(events.map((event) => event.monitor))) {
    const withoutWait = terms.actions?.get(monitor) ?? []
    const held = withoutWait.filter((action) => terms.mustWait(recipientOfAction(action)))
    prompt.set(
      monitor,
      withoutWait.filter((action) => !held.includes(action)),
    )
    delayed.set(monitor, [...held, ...(terms.waitingActions?.get(monitor) ?? [])])
  }
  yield* bulk("addEvents", events, { ...terms, actions: prompt }, now)
  const waiting = events.flatMap((event) =>
    delayed.get(event.monitor)!.map((action) => ({ ...event, recipient: recipientOfAction(action) })),
  )
  const toOthers = events.flatMap((event) =>
    (ofOthers.get(event.pk) ?? []).map(({ action, isParked }) =>
      isParked
        ? { ...event, recipient: parkingRecipientOf(action), mayHaveArrived: false }
        : { ...event, recipient: recipientOfAction(action) },
    ),
  )
  for (const [recipient, own] of Map.groupBy(toOthers, (one) => one.recipient)) {
    if (terms.mustWait(recipient)) for (const one of own) waiting.push(one)
    else yield* deliverToAction(recipient, own, now)
  }
  if (waiting.length === 0) return
  const nextSeq = yield* bulk("takeNumbers", "delivery", waiting.length)
  const deliveries = waiting.map(({ recipient, pk, primary }): NewDelivery => ({
    seq: nextSeq(),
    sink: recipient,
    pk,
    cursor: { primary, secondary: 0 },
    state: "unconfirmed",
    slot: false,
    digest: null,
    dead: null,
  }))
  yield* bulk("addMatches", { matches: [], deliveries }, 0, now)
  const attempted = deliveries.filter((_, i) => waiting[i]!.mayHaveArrived).map(({ seq }) => seq)
  if (attempted.length > 0) yield* run(unconfirmedSql.markAttempted, attempted)
}

/** Notes that an action may have had a match, without running it. The match's retraction then goes to that action too. */
export const presumeReceived = (action: string, pk: number, now: number): Queries<number> =>
  run(unconfirmedSql.releaseToAction, [pk], action, "cancelled", now, now)

/** Reads about `limit` deliveries up to a primary, and never a part of an emission. */
function* readConfirmed(
  network: string,
  recipient: string,
  upTo: number,
  limit: number,
): Queries<ReadonlyArray<RowOf<typeof CONFIRMED>>> {
  const rows = yield* CONFIRMED.all(unconfirmedSql.confirmedPage, network, recipient, upTo, limit)
  const lastEmission = rows[limit - 1]?.digest ?? null
  if (lastEmission === null) return rows
  const whole = rows.findIndex(({ digest }) => digest === lastEmission)
  return whole > 0 ? rows.slice(0, whole) : yield* readConfirmed(network, recipient, upTo, 2 * limit)
}

export const unconfirmedOperations = ({ read, write }: Database): UnconfirmedOperations => ({
  oldestUnconfirmed: (network, others) =>
    read("oldestUnconfirmed", function* () {
      const found = yield* readOldestUnconfirmed(network)
      if (others !== undefined && found.some(({ recipient }) => actionOf(recipient) !== null)) yield* others.refresh()
      return found
    }),

  countUnconfirmed: (network) =>
    read("countUnconfirmed", function* () {
      const found: Array<UnconfirmedMatches> = []
      for (const { recipient: sink, ...first } of yield* readOldestUnconfirmed(network)) {
        const count = (yield* all<[number]>(unconfirmedSql.countUnconfirmed, network, sink))[0]![0]
        if (count > 0) found.push({ network, sink, ...first, count })
      }
      return found
    }),

  hasUnconfirmedPayment: (network, recipient) =>
    read("hasUnconfirmedPayment", function* () {
      return (yield* all(unconfirmedSql.unconfirmedPayment, network, recipient)).length > 0
    }),

  releaseConfirmed: (owner, { recipient, upTo, limit }) =>
    write(
      "releaseConfirmed",
      owner,
      function* ({ id }, now) {
        const rows = yield* readConfirmed(id, recipient, upTo, limit)
        const seqs = rows.flatMap(({ seq, reason }) => (reason === null ? seq : []))
        if (actionOf(recipient) !== null) {
          yield* deliverToAction(recipient, rows, now)
          yield* run(matchRemovalSql.deleteDeliveries, seqs)
          yield* bulk("wakeActions")
          return []
        }
        const unjudged = rows.flatMap(({ seq, reason }) => (reason === null ? [] : seq))
        if (unjudged.length > 0) {
          const nextDied = yield* bulk("takeNumbers", "died", unjudged.length)
          yield* run(
            unconfirmedSql.releaseAsLetter,
            now,
            unjudged,
            unjudged.map(() => nextDied()),
          )
        }
        const nextSeq = yield* bulk("takeNumbers", "delivery", seqs.length)
        const released = seqs.map(() => nextSeq())
        yield* run(unconfirmedSql.releaseToSink, now, seqs, released)
        return (yield* readUndelivered(id, recipient, released)).toSorted((a, b) => a.seq - b.seq)
      },
      ONCE,
    ),
})
