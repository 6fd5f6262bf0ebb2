/* What became of one event: its matches, their deliveries, and the rows of its gate. */
import type { GateHit } from "../../gates/evaluation.ts"
import type { Cursor } from "../../model/cursor.ts"
import { type HitTuple, storedHit } from "../gate-rows.ts"
import { all, type Database, type Read } from "../queries.ts"
import { indexedBy, sql, unindexed } from "../sql.ts"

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

export type DeliveryState = "WAITING" | "DELIVERED" | "DEAD" | "SILENCED" | "RETRACTED"

/** What became of a match at one sink. */
export interface MatchDelivery {
  readonly sink: string
  readonly state: DeliveryState
  /** As far as they are stored, which may be only with the outcome. */
  readonly attempts: number
  /** Why it is dead, or how far its retraction is. */
  readonly reason: string | null
}

export interface StoredHit extends GateHit {
  /** The cursor of the hit with which it passed the gate; null if it has not. */
  readonly consumedAt: Cursor | null
}

export interface LookupOperations {
  /** All lives of a monitor's matches in one primary, in cursor order. Events on which it failed are among them. */
  readonly matchesAt: (network: string, monitor: string, primary: number) => Read<ReadonlyArray<StoredMatch>>
  /** A monitor's retracted matches that are in the feed, the last retracted first. */
  readonly lastRetracted: (network: string, monitor: string, limit: number) => Read<ReadonlyArray<StoredMatch>>
  /** The deliveries of one life of a match, by default the newest. Those that are pruned are left out. */
  readonly matchDeliveries: (match: {
    readonly network: string
    readonly cursor: Cursor
    readonly id: string
    readonly life?: number
  }) => Read<ReadonlyArray<MatchDelivery>>
  /** Finished deliveries before this primary may be pruned; null if none ever was. */
  readonly prunedBefore: (network: string) => Read<number | null>
  /** A key's hits with event times `from` to `to`, in no order: the newest `limit` of the held and of the consumed. */
  readonly gateHits: (
    session: { readonly monitor: string; readonly revision: string; readonly key: string },
    times: { readonly from: number; readonly to: number },
    limit: number,
  ) => Read<ReadonlyArray<StoredHit>>
}

const MATCH = "id, life, primary_pos, secondary_pos, revision, ended, payload"

type MatchTuple = readonly [string, number, number, number, string, 0 | 1, string]

type DeliveryTuple = readonly [sink: string, kind: string, state: string, attempts: number, reason: string | null]

export const lookupSql = {
  matchesAt: sql`SELECT ${MATCH} FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND primary_pos = $3 AND ${unindexed("monitor")} = $2 ORDER BY secondary_pos, id, life`,
  lastRetracted: sql`SELECT ${MATCH} FROM matches ${indexedBy("matches_monitor_ended")}
    WHERE network = $1 AND monitor = $2 AND ended_position > 0 ORDER BY ended_position DESC LIMIT $3`,
  rowOfMatch: sql`SELECT pk, coalesce(kept_primary, primary_pos), ended FROM matches
    WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3 AND id = $4 AND life BETWEEN $5 AND $6
    ORDER BY life DESC LIMIT 1`,
  matchDeliveries: sql`SELECT sink, kind, state, attempts, reason FROM deliveries ${indexedBy("deliveries_journal")}
    WHERE network = $1 AND primary_pos = $2 AND match_pk = $3 ORDER BY seq`,
  prunedBefore: sql`SELECT swept_primary FROM pipelines WHERE network = $1`,
  hitsOfKey: sql`SELECT kept_primary, kept_secondary, pk, id, primary_pos, secondary_pos, event_time, amount
    FROM gate_hits ${indexedBy("gate_hits_session")}
    WHERE monitor = $1 AND revision = $2 AND gate_key = $3 AND consumed = $4 AND event_time BETWEEN $5 AND $6
    ORDER BY event_time DESC LIMIT $7`,
}

const storedMatch = ([id, life, primary, secondary, revision, ended, payload]: MatchTuple): StoredMatch => ({
  id,
  life,
  cursor: { primary, secondary },
  revision,
  isRetracted: ended === 1,
  payload,
})

const outcomeOf = ([, , state, , reason]: DeliveryTuple): Pick<MatchDelivery, "state" | "reason"> => {
  if (state === "pending" || state === "offered") return { state: "WAITING", reason: null }
  if (state === "delivered") return { state: "DELIVERED", reason: null }
  if (state === "silenced") return { state: "SILENCED", reason: null }
  return { state: "DEAD", reason: state === "dead" ? reason : `discarded${reason === null ? "" : ` after ${reason}`}` }
}

/** @param rows of one sink, oldest first */
const deliveryOf = (rows: ReadonlyArray<DeliveryTuple>, isRetracted: boolean): MatchDelivery => {
  const row = rows.findLast(([, kind]) => kind === "match") ?? rows[0]!
  const [sink, , , attempts] = row
  const outcome = outcomeOf(row)
  if (!isRetracted || outcome.state === "SILENCED") return { sink, attempts, ...outcome }
  const retraction = rows.findLast(([, kind]) => kind === "retracted")
  if (retraction === undefined)
    return { sink, attempts, state: "RETRACTED", reason: row[2] === "cancelled" ? "it was never sent" : null }
  const { state, reason } = outcomeOf(retraction)
  const progress = `the retraction is ${state.toLowerCase()}${reason === null ? "" : `: ${reason}`}`
  return { sink, attempts, state: "RETRACTED", reason: progress }
}

export const lookupOperations = ({ read }: Database): LookupOperations => ({
  matchesAt: (network, monitor, primary) =>
    read("matchesAt", function* () {
      return (yield* all<MatchTuple>(lookupSql.matchesAt, network, monitor, primary)).map(storedMatch)
    }),

  lastRetracted: (network, monitor, limit) =>
    read("lastRetracted", function* () {
      return (yield* all<MatchTuple>(lookupSql.lastRetracted, network, monitor, limit)).map(storedMatch)
    }),

  matchDeliveries: ({ network, cursor, id, life }) =>
    read("matchDeliveries", function* () {
      const values = [network, cursor.primary, cursor.secondary, id, life ?? 0, life ?? Number.MAX_SAFE_INTEGER]
      const [match] = yield* all<[pk: number, primary: number, ended: 0 | 1]>(lookupSql.rowOfMatch, ...values)
      if (match === undefined) return []
      const [pk, primary, ended] = match
      const rows = yield* all<DeliveryTuple>(lookupSql.matchDeliveries, network, primary, pk)
      return Array.from(Map.groupBy(rows, ([sink]) => sink).values(), (ofSink) => deliveryOf(ofSink, ended === 1))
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
        const rows = yield* all<readonly [number, number, ...HitTuple]>(lookupSql.hitsOfKey, ...values)
        for (const [primary, secondary, ...hit] of rows)
          hits.push({ ...storedHit(hit), consumedAt: consumed === 0 ? null : { primary, secondary } })
      }
      return hits
    }),
})
