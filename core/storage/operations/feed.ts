import { Effect, Request, RequestResolver, type Stream, Struct } from "effect"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { FeedTrimEntity, MatchEntity, PipelineEntity, SourceRecordEntity } from "../entities/rows.ts"
import type { StorageError } from "../error.ts"
import type { FeedEnd, FeedPage, FeedState, MatchItem, RetractedItem, StoredFeedItem } from "../feed-item.ts"
import { firstNumber, RESET_RECORD, RESTORED_RECORD } from "../generation.ts"
import { LATENESS } from "../lateness.ts"
import type { Database, Queries, Read, Value } from "../queries.ts"
import { restoresOf } from "../restores.ts"
import { indexedBy, type Sql, sql } from "../sql.ts"
import { IS_CRITICAL } from "./acknowledgements.ts"
import { atPositions, firstOfMonitors, monitorPositionSql } from "./monitor-positions.ts"

type Retraction = Pick<RetractedItem, "network" | "cursor" | "matchId" | "life">

type RetractedMatch = Pick<MatchItem, "cursor" | "emissionCursor" | "time" | "payload"> & { readonly late?: true }

export interface FeedOperations {
  /** A page of one network's feed, in position order. */
  readonly feedPage: (page: FeedPage) => Read<ReadonlyArray<StoredFeedItem>>
  /** The match that a retraction undid; null once it is pruned. Concurrent calls share one query. */
  readonly retractedMatch: (item: Retraction) => Read<RetractedMatch | null>
  /** Emits the newest position after any process commits feed items. Best effort, and only on PostgreSQL. */
  readonly feedGrowth: Stream.Stream<{ readonly network: string; readonly position: number }>
  /** The newest position of one network or of all, without deleted ones. */
  readonly feedEnds: (network?: string) => Read<ReadonlyArray<FeedEnd>>
  /**
   * The newest position and the trims of one network's feed, or of all feeds. With `after`, it returns only the trims
   * after each network's position there.
   */
  readonly feedStates: (network?: string, after?: ReadonlyMap<string, number>) => Read<ReadonlyArray<FeedState>>
}

const m = columnsOf(MatchEntity)
const p = columnsOf(PipelineEntity)
const t = columnsOf(FeedTrimEntity)
const MATCH = rowOf({
  pk: m.pk,
  revision: m.revision,
  position: m.position.narrow<number>(),
  life: m.life,
  emission: m.emission,
  lateness: m.late,
  matchId: m.id,
  monitor: m.monitor,
  cursor: cursorIn(m),
  time: m.eventTime,
  payload: m.payload,
  keptPrimary: m.keptPrimary,
  keptSecondary: m.keptSecondary,
})
const RETRACTED = rowOf({
  pk: m.pk,
  revision: m.revision,
  position: m.endedPosition.narrow<number>(),
  isCritical: IS_CRITICAL,
  life: m.life,
  matchId: m.id,
  monitor: m.monitor,
  cursor: cursorIn(m),
})
const OF_CONTENT = { time: m.eventTime, ...Struct.pick(m, ["payload", "late", "keptPrimary", "keptSecondary"]) }
/** `index` says which of the retractions that were asked for the row belongs to. */
const CONTENT = rowOf({ index: computed<number>({ sqlite: "$6", postgres: "u.index" }), ...OF_CONTENT })
const END = rowOf({ network: p.network, position: p.feedPosition })
const TRIM = rowOf({ ...t, kind: t.kind.narrow<"match" | "retracted">() })
const r = columnsOf(SourceRecordEntity)
const RECORD = rowOf({ network: r.network, key: r.key, value: r.value, cursor: cursorIn(r) })

/**
 * Selects a network's records of restores and resets. A rollback removes the record of a reset, so until the next one
 * is stored, the network's cursor stands for it.
 */
const restoreRecordsOf = (columns: string, network: string) => `SELECT ${columns} FROM (
  SELECT network, record_key, value, primary_pos, secondary_pos FROM source_records
  WHERE network = ${network} AND record_key IN ('${RESTORED_RECORD}', '${RESET_RECORD}')
  UNION ALL SELECT network, '${RESET_RECORD}', '', minted_primary, minted_secondary FROM pipelines
  WHERE network = ${network} AND minted_primary IS NOT NULL) records`

export const feedSql = {
  feedMatches: sql`SELECT ${MATCH} FROM matches
    WHERE network = $1 AND position > $2 AND position <= $3 ORDER BY position LIMIT $4`,
  feedMatchesOf: sql`SELECT ${MATCH} FROM matches ${indexedBy("matches_monitor_position")}
    WHERE network = $1 AND monitor = $5 AND position > $2 AND position <= $3 ORDER BY position LIMIT $4`,
  feedMatchesAt: atPositions(MATCH, "matches_position", "position"),
  feedRetracted: sql`SELECT ${RETRACTED} FROM matches
    WHERE network = $1 AND ended_position > $2 AND ended_position <= $3 ORDER BY ended_position LIMIT $4`,
  feedRetractedOf: sql`SELECT ${RETRACTED} FROM matches ${indexedBy("matches_monitor_ended")}
    WHERE network = $1 AND monitor = $5 AND ended_position > $2 AND ended_position <= $3 ORDER BY ended_position LIMIT $4`,
  feedRetractedAt: atPositions(RETRACTED, "matches_ended", "ended_position"),
  retractedMatches: {
    sqlite: `SELECT ${CONTENT.sqlite} FROM matches
      WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3 AND id = $4 AND life = $5`,
    postgres: `SELECT ${CONTENT.postgres}
      FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::text[], $5::bigint[], $6::bigint[])
        u(network, p, s, id, life, index)
      CROSS JOIN LATERAL (SELECT ${rowOf(OF_CONTENT).postgres} FROM matches
        WHERE network = u.network AND primary_pos = u.p AND secondary_pos = u.s AND id = u.id AND life = u.life
        OFFSET 0) m`,
  },
  feedState: sql`SELECT ${END} FROM pipelines WHERE network = $1 AND deleted = 0`,
  feedStates: sql`SELECT ${END} FROM pipelines WHERE deleted = 0 ORDER BY network`,
  restoreRecords: {
    sqlite: restoreRecordsOf(RECORD.sqlite, "$1"),
    postgres: `SELECT r.* FROM unnest($1::text[]) u(network) CROSS JOIN LATERAL (
      ${restoreRecordsOf(RECORD.postgres, "u.network")} OFFSET 0) r`,
  },
  trims: {
    sqlite: `SELECT ${TRIM.sqlite} FROM feed_trims WHERE network = $1 AND position > $2`,
    postgres: `SELECT t.* FROM unnest($1::text[], $2::bigint[]) u(network, position) CROSS JOIN LATERAL (
      SELECT ${TRIM.postgres} FROM feed_trims WHERE network = u.network AND position > u.position OFFSET 0) t`,
  },
}

const emissionCursorOf = (primary: number | null, secondary: number | null): Pick<MatchItem, "emissionCursor"> =>
  primary === null || secondary === null ? {} : { emissionCursor: { primary, secondary } }

/** How to read one kind of item: for all monitors, for one, and for several by their positions. */
interface ItemReads<Row> {
  readonly row: { readonly all: (statement: Sql, ...values: ReadonlyArray<Value>) => Queries<ReadonlyArray<Row>> }
  readonly ofAll: Sql
  readonly ofOne: Sql
  readonly positions: Sql
  readonly at: Sql
}

const rowsOf = <Row extends { readonly position: number }>(
  { network, monitors, after, upTo = Number.MAX_SAFE_INTEGER, limit }: FeedPage,
  { row, ofAll, ofOne, positions, at }: ItemReads<Row>,
): Queries<ReadonlyArray<Row>> => {
  if (monitors === undefined) return row.all(ofAll, network, after, upTo, limit)
  if (monitors.length === 1) return row.all(ofOne, network, after, upTo, limit, monitors[0]!)
  const range = { network, after, upTo, newestFirst: false }
  return firstOfMonitors(positions, range, limit, monitors, (found) => row.all(at, network, found))
}

function* matchItems(page: FeedPage): Queries<ReadonlyArray<MatchItem>> {
  const { network } = page
  const found = yield* rowsOf(page, {
    row: MATCH,
    ofAll: feedSql.feedMatches,
    ofOne: feedSql.feedMatchesOf,
    positions: monitorPositionSql.oldestPositions,
    at: feedSql.feedMatchesAt,
  })
  return found.map(({ keptPrimary, keptSecondary, lateness, ...item }) => ({
    kind: "match",
    network,
    ...item,
    late: lateness !== LATENESS.live,
    ...(lateness === LATENESS.backfilled && { isBackfilled: true }),
    ...emissionCursorOf(keptPrimary, keptSecondary),
  }))
}

function* retractedItems(page: FeedPage): Queries<ReadonlyArray<RetractedItem>> {
  const { network } = page
  const found = yield* rowsOf(page, {
    row: RETRACTED,
    ofAll: feedSql.feedRetracted,
    ofOne: feedSql.feedRetractedOf,
    positions: monitorPositionSql.oldestRetractions,
    at: feedSql.feedRetractedAt,
  })
  return found.map(({ isCritical, ...item }) => ({
    kind: "retracted",
    network,
    ...item,
    ...(isCritical && { isCritical }),
  }))
}

/** The match of each retraction, or null if it is pruned. */
function* retractedMatches(retractions: ReadonlyArray<Retraction>): Queries<ReadonlyArray<RetractedMatch | null>> {
  const rows = yield* CONTENT.all(
    feedSql.retractedMatches,
    retractions.map(({ network }) => network),
    retractions.map(({ cursor }) => cursor.primary),
    retractions.map(({ cursor }) => cursor.secondary),
    retractions.map(({ matchId }) => matchId),
    retractions.map(({ life }) => life),
    [...retractions.keys()],
  )
  const rowsByIndex = new Map(rows.map((row) => [row.index, row]))
  return retractions.map(({ cursor }, index) => {
    const row = rowsByIndex.get(index)
    if (row === undefined) return null
    const { time, payload, late, keptPrimary, keptSecondary } = row
    return { cursor, time, payload, ...emissionCursorOf(keptPrimary, keptSecondary), ...(late > 0 && { late: true }) }
  })
}

class FindRetractedMatch extends Request.Class<{ retraction: Retraction }, RetractedMatch | null, StorageError> {}

/** The most retractions in one query, which keeps it to a few ms. */
const RETRACTIONS_PER_QUERY = 256

/** Collects concurrent lookups into one query, because a rewind can retract thousands of matches at once. */
const batchedRetractedMatch = (read: Database["read"]): FeedOperations["retractedMatch"] => {
  const resolver = RequestResolver.make<FindRetractedMatch>(
    Effect.fnUntraced(function* (entries) {
      const retractions = entries.map(({ request }) => request.retraction)
      const matches = yield* read("retractedMatch", () => retractedMatches(retractions))
      for (const [index, entry] of entries.entries()) yield* Request.succeed(entry, matches[index] ?? null)
    }),
  ).pipe(RequestResolver.batchN(RETRACTIONS_PER_QUERY))
  return (retraction) => Effect.request(new FindRetractedMatch({ retraction }), resolver)
}

const endsOf = (network: string | undefined): Queries<ReadonlyArray<FeedEnd>> =>
  network === undefined ? END.all(feedSql.feedStates) : END.all(feedSql.feedState, network)

export const feedOperations = ({ read, generation: current }: Database): Omit<FeedOperations, "feedGrowth"> => ({
  feedPage: (page) =>
    read("feedPage", function* () {
      const matches = page.kinds.includes("match") ? yield* matchItems(page) : []
      const retracted = page.kinds.includes("retracted") ? yield* retractedItems(page) : []
      if (retracted.length === 0) return matches
      return [...matches, ...retracted].toSorted((a, b) => a.position - b.position).slice(0, page.limit)
    }),

  retractedMatch: batchedRetractedMatch(read),

  feedEnds: (network) => read("feedEnds", () => endsOf(network)),

  feedStates: (network, after) =>
    read("feedStates", function* () {
      const generation = current()
      const ends = yield* endsOf(network)
      const networks = ends.map((end) => end.network)
      const positions = networks.map((id) => (after === undefined ? 0 : (after.get(id) ?? Number.MAX_SAFE_INTEGER)))
      const trims = Map.groupBy(yield* TRIM.all(feedSql.trims, networks, positions), (trim) => trim.network)
      const found = generation === 0 ? [] : yield* RECORD.all(feedSql.restoreRecords, networks)
      const records = Map.groupBy(found, (record) => record.network)
      return ends.map(({ network: id, position }) => ({
        network: id,
        position,
        trims: (trims.get(id) ?? []).map((trim) => Struct.omit(trim, ["network"])),
        ...(generation > 0 && {
          firstPosition: firstNumber(generation),
          restores: restoresOf(records.get(id) ?? [], generation),
        }),
      }))
    }),
})
