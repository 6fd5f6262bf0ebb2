/* What became of one event: its matches, their deliveries, and the rows of its gate. */
import { Struct } from "effect"
import type { GateHit } from "../../rules/gates/evaluation.ts"
import type { Cursor } from "../../model/cursor.ts"
import { columnsOf, computed, cursorIn, rowOf, type RowOf } from "../columns.ts"
import { deadLetterId } from "../dead-letter-id.ts"
import { DeliveryEntity, GateHitEntity, MatchEntity } from "../entities/rows.ts"
import { OUTBOX_SINK } from "../events.ts"
import { HIT } from "../gate-rows.ts"
import { all, type Database, type Read } from "../queries.ts"
import { indexedBy, sql, unindexed } from "../sql.ts"
import { discardedReason } from "../letter-reason.ts"
import { type ActionOutcome, needsOperator, outcomeText, readActionOutcomes } from "./match-actions.ts"

/** One life of a match. */
export interface StoredMatch {
  readonly id: string
  readonly life: number
  readonly cursor: Cursor
  /** The monitor's `matchRevision` at that time. */
  readonly revision: string
  readonly isRetracted: boolean
  readonly payload: string
}

/** Where a page of matches ends. */
export type MatchPlace = Pick<StoredMatch, "cursor" | "id" | "life">

export interface CanonicalMatch extends Pick<StoredMatch, "id" | "cursor" | "revision" | "payload"> {
  /** The row's key. It rises in the order in which a process commits. */
  readonly pk: number
  readonly time: number | null
  readonly emission: string | null
  /** The primary of its emission's newest member, or else its own. */
  readonly keptAt: number
}

/** What has become of a match's delivery to one sink. `DEAD` means that it is a dead letter. */
export type DeliveryState = "WAITING" | "DELIVERED" | "DEAD" | "SILENCED" | "RETRACTED"

/** What became of one event at one sink. */
export interface DeliveryProgress {
  readonly state: DeliveryState
  /** The number of attempts, as far as they are stored, which may be only with the outcome. */
  readonly attempts: number
  /** Why it is dead, how far its retraction is, or which actions have failed or are parked. */
  readonly reason: string | null
  /** When it got its outcome, in ms since 1970. */
  readonly settledAt: number | null
}

/** A delivery that waits for confirmations. */
export interface Unconfirmed {
  readonly network: string
  /** The id of a sink, or `actions/NAME` for an action. */
  readonly sink: string
  /** The primary that must be confirmed. */
  readonly primary: number
  /** When the wait began, in ms since 1970. */
  readonly since: number
}

/** What became of a match at one sink. */
export interface MatchDelivery extends DeliveryProgress {
  /** The id of a sink, or `actions/NAME` for an action that waits or has waited in vain for confirmations. */
  readonly sink: string
  /** Set while it waits for confirmations. */
  readonly unconfirmed?: Unconfirmed
  /** What each action did, as far as that is still stored. Set once the built-in sink has accepted the match. */
  readonly actions?: ReadonlyArray<ActionOutcome>
  /** The id of its dead letter, while it is one. */
  readonly deadLetter: string | null
  /** What became of the match's retraction. Null unless it is retracted and the sink may have got it. */
  readonly retraction: DeliveryProgress | null
}

/** One life of a match, by default the newest. */
export interface MatchReference {
  readonly network: string
  readonly cursor: Cursor
  readonly id: string
  readonly life?: number | undefined
}

export interface StoredHit extends GateHit {
  /** The cursor of the hit with which it passed the gate; null if it has not. */
  readonly consumedAt: Cursor | null
}

export interface LookupOperations {
  /**
   * All lives of the matches in one primary, in cursor order. Events on which a monitor failed are among them.
   *
   * @param monitor null for all monitors, including deleted ones
   */
  readonly matchesAt: (network: string, monitor: string | null, primary: number) => Read<ReadonlyArray<StoredMatch>>
  /** A page of a monitor's canonical matches up to a primary, in cursor order. It may be empty although more follow. */
  readonly canonicalMatches: (
    network: string,
    monitor: string,
    after: MatchPlace,
    to: number,
  ) => Read<{ readonly matches: ReadonlyArray<CanonicalMatch>; readonly next: MatchPlace | null }>
  /** A monitor's retracted matches that are in the feed, the last retracted first. */
  readonly lastRetracted: (network: string, monitor: string, limit: number) => Read<ReadonlyArray<StoredMatch>>
  /** The deliveries of each match, with one query for all. Those that are pruned are left out. */
  readonly matchDeliveries: (
    matches: ReadonlyArray<MatchReference>,
  ) => Read<ReadonlyArray<ReadonlyArray<MatchDelivery>>>
  /** The primary before which matches and rows of gates may be pruned; null if none ever was. */
  readonly prunedBefore: (network: string) => Read<number | null>
  /** A key's hits with event times `from` to `to`, in no order: the newest `limit` of the held and of the consumed. */
  readonly gateHits: (
    session: { readonly monitor: string; readonly revision: string; readonly key: string },
    times: { readonly from: number; readonly to: number },
    limit: number,
  ) => Read<ReadonlyArray<StoredHit>>
}

const d = columnsOf(DeliveryEntity, "d")
const h = columnsOf(GateHitEntity)
const m = columnsOf(MatchEntity)

const KEPT_HIT = rowOf({ kept: rowOf({ primary: h.keptPrimary, secondary: h.keptSecondary }), hit: HIT })

const MATCH = rowOf({
  ...Struct.pick(m, ["id", "life", "revision", "payload"]),
  cursor: cursorIn(m),
  isRetracted: m.ended.map(Boolean),
})

/** The columns of a page of matches. Only the wanted matches have a payload. */
const OF_PAGE = rowOf({
  ...Struct.pick(m, ["id", "life", "pk", "revision", "emission"]),
  cursor: cursorIn(m),
  time: m.eventTime,
  keptAt: computed<number>("coalesce(kept_primary, primary_pos)"),
  payload: computed<string | null>("CASE WHEN monitor = $2 AND ended = 0 THEN payload END"),
})

/** The rows of one page. The matches of all monitors count, which bounds the time of a page. */
const PAGE = 500

const OF_DELIVERY = Struct.pick(d, [
  "sink",
  "kind",
  "state",
  "attempts",
  "reason",
  "settledAt",
  "seq",
  "primaryPos",
  "createdAt",
])
const DELIVERY = rowOf({
  index: computed<number>({ sqlite: "$7", postgres: "u.index" }),
  ...Struct.pick(columnsOf(MatchEntity, "m"), ["ended", "life"]),
  ...OF_DELIVERY,
})

type Delivery = RowOf<typeof DELIVERY>

export const lookupSql = {
  matchesAt: sql`SELECT ${MATCH} FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND primary_pos = $3 AND ${unindexed("monitor")} = coalesce($2, monitor) ORDER BY secondary_pos, id, life`,
  canonicalMatches: sql`SELECT ${OF_PAGE} FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND (primary_pos, secondary_pos, id, life) > ($3, $4, $5, $6) AND primary_pos <= $7
    ORDER BY primary_pos, secondary_pos, id, life LIMIT $8`,
  lastRetracted: sql`SELECT ${MATCH} FROM matches ${indexedBy("matches_monitor_ended")}
    WHERE network = $1 AND monitor = $2 AND ended_position > 0 ORDER BY ended_position DESC LIMIT $3`,
  matchDeliveries: {
    sqlite: `SELECT ${DELIVERY.sqlite} FROM matches m CROSS JOIN deliveries d INDEXED BY deliveries_journal
      WHERE m.pk = (SELECT pk FROM matches WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3 AND id = $4
        AND life BETWEEN $5 AND $6 ORDER BY life DESC LIMIT 1)
      AND d.network = $1 AND d.primary_pos = coalesce(m.kept_primary, m.primary_pos) AND d.match_pk = m.pk ORDER BY d.seq`,
    postgres: `SELECT ${DELIVERY.postgres}
      FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::text[], $5::bigint[], $6::bigint[], $7::bigint[])
        u(network, p, s, id, first, last, index)
      CROSS JOIN LATERAL (SELECT pk, coalesce(kept_primary, primary_pos) AS p, ended, life FROM matches
        WHERE network = u.network AND primary_pos = u.p AND secondary_pos = u.s AND id = u.id
        AND life BETWEEN u.first AND u.last ORDER BY life DESC LIMIT 1) m
      CROSS JOIN LATERAL (SELECT ${rowOf(OF_DELIVERY).postgres} FROM deliveries d
        WHERE d.network = u.network AND d.primary_pos = m.p AND d.match_pk = m.pk ORDER BY d.seq OFFSET 0) d`,
  },
  prunedBefore: sql`SELECT swept_primary FROM pipelines WHERE network = $1`,
  hitsOfKey: sql`SELECT ${KEPT_HIT}
    FROM gate_hits ${indexedBy("gate_hits_session")}
    WHERE monitor = $1 AND revision = $2 AND gate_key = $3 AND consumed = $4 AND event_time BETWEEN $5 AND $6
    ORDER BY event_time DESC LIMIT $7`,
}

const progressOf = ({ state, attempts, reason, settledAt }: Delivery): DeliveryProgress => {
  const progress = { attempts, reason: null, settledAt }
  if (state === "pending" || state === "offered") return { ...progress, state: "WAITING" }
  if (state === "unconfirmed")
    return { attempts: 0, settledAt: null, state: "WAITING", reason: "its block is not confirmed yet" }
  if (state === "delivered") return { ...progress, state: "DELIVERED" }
  if (state === "silenced") return { ...progress, state: "SILENCED" }
  if (state === "dead") return { ...progress, state: "DEAD", reason }
  return { ...progress, state: "DEAD", reason: discardedReason(reason) }
}

/**
 * What became of a match at one sink, according to its delivery rows.
 * @param rows of one sink, oldest first
 */
const deliveryOf = (network: string, rows: ReadonlyArray<Delivery>): MatchDelivery => {
  const row = rows.findLast(({ kind }) => kind === "match") ?? rows[0]!
  const { ended, sink, state: stored, seq } = row
  const deadLetter = stored === "dead" ? deadLetterId({ network, seq }) : null
  const delivery = { sink, ...progressOf(row), deadLetter, retraction: null }
  if (stored === "unconfirmed")
    return { ...delivery, unconfirmed: { network, sink, primary: row.primaryPos, since: row.createdAt } }
  if (ended === 0 || delivery.state === "SILENCED") return delivery
  const retracted = rows.findLast(({ kind }) => kind === "retracted")
  if (retracted === undefined)
    return { ...delivery, state: "RETRACTED", reason: stored === "cancelled" ? "it was never sent" : null }
  const retraction = progressOf(retracted)
  const { state, reason } = retraction
  const progress = `the retraction is ${state.toLowerCase()}${reason === null ? "" : `: ${reason}`}`
  return { ...delivery, state: "RETRACTED", reason: progress, retraction }
}

const withActions = (delivery: MatchDelivery, actions: MatchDelivery["actions"]): MatchDelivery => {
  if (delivery.sink !== OUTBOX_SINK || actions === undefined) return delivery
  const halted = actions.filter(needsOperator).map(outcomeText)
  return { ...delivery, actions, reason: halted.length === 0 ? delivery.reason : halted.join("; ") }
}

export const lookupOperations = ({ read }: Database): LookupOperations => ({
  matchesAt: (network, monitor, primary) =>
    read("matchesAt", () => MATCH.all(lookupSql.matchesAt, network, monitor, primary)),

  canonicalMatches: (network, monitor, after, to) =>
    read("canonicalMatches", function* () {
      const place = [after.cursor.primary, after.cursor.secondary, after.id, after.life]
      const rows = yield* OF_PAGE.all(lookupSql.canonicalMatches, network, monitor, ...place, to, PAGE)
      const matches = rows.flatMap(({ payload, ...match }) =>
        payload === null ? [] : [{ ...Struct.omit(match, ["life"]), payload }],
      )
      return { matches, next: rows.length < PAGE ? null : Struct.pick(rows.at(-1)!, ["cursor", "id", "life"]) }
    }),

  lastRetracted: (network, monitor, limit) =>
    read("lastRetracted", () => MATCH.all(lookupSql.lastRetracted, network, monitor, limit)),

  matchDeliveries: (matches) =>
    read("matchDeliveries", function* () {
      const rows = yield* DELIVERY.all(
        lookupSql.matchDeliveries,
        matches.map(({ network }) => network),
        matches.map(({ cursor }) => cursor.primary),
        matches.map(({ cursor }) => cursor.secondary),
        matches.map(({ id }) => id),
        matches.map(({ life }) => life ?? 0),
        matches.map(({ life }) => life ?? Number.MAX_SAFE_INTEGER),
        [...matches.keys()],
      )
      const byMatch = Map.groupBy(rows, ({ index }) => index)
      const actions = yield* readActionOutcomes(
        matches.flatMap(({ id }, index) => {
          const accepted = byMatch.get(index)?.find(({ sink, state }) => sink === OUTBOX_SINK && state === "delivered")
          return accepted === undefined ? [] : [{ id, life: accepted.life, index }]
        }),
      )
      return matches.map(({ network }, i) =>
        Array.from(Map.groupBy(byMatch.get(i) ?? [], ({ sink }) => sink).values(), (ofSink) =>
          withActions(deliveryOf(network, ofSink), actions.get(i)),
        ),
      )
    }),

  prunedBefore: (network) =>
    read("prunedBefore", function* () {
      return (yield* all<[number | null]>(lookupSql.prunedBefore, network))[0]?.[0] ?? null
    }),

  gateHits: ({ monitor, revision, key }, { from, to }, limit) =>
    read("gateHits", function* () {
      const hits: Array<StoredHit> = []
      for (const consumed of [0, 1]) {
        const values = [monitor, revision, key, consumed, from, to, limit]
        for (const { kept, hit } of yield* KEPT_HIT.all(lookupSql.hitsOfKey, ...values))
          hits.push({ ...hit, consumedAt: consumed === 0 ? null : kept })
      }
      return hits
    }),
})
