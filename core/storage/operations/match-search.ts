/* Finds stored matches by position, monitor, time, text and id. A search reads keys first, and payloads only for its result. */
import type { Cursor } from "../../model/cursor.ts"
import type { Provenance } from "../../model/former-revision.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { MatchEntity, SparedMatchEntity } from "../entities/rows.ts"
import { all, type Database, type Queries, type Read } from "../queries.ts"
import { amongJson, anyOf, FENCE, hasText, indexedBy, type Sql, sql, unindexed } from "../sql.ts"
import { atPositions, firstOfMonitors, monitorPositionSql, type PositionRange } from "./monitor-positions.ts"

/** What a search needs to know about a match in the feed. */
export interface MatchKey extends Provenance {
  readonly position: number
  readonly monitor: string
  readonly time: number | null
  readonly isRetracted: boolean
  /** Whether the match was found late or held by a gate, so earlier matches in the feed may have later times. */
  readonly isDelayed: boolean
  readonly isAcknowledged: boolean
}

/** One life of a match. */
export interface MatchRow {
  readonly pk: number
  readonly life: number
  readonly isRetracted: boolean
  readonly cursor: Cursor
  readonly time: number | null
  readonly payload: string
}

/** One step of a scan for a text. */
export interface TextScan {
  readonly keys: ReadonlyArray<MatchKey>
  /** The last position that was looked at; null if the range has no matches. */
  readonly reached: number | null
}

export interface MatchSearchOperations {
  /** The first `limit` matches of a range, or of these monitors in it. Each monitor costs a lookup. */
  readonly matchKeys: (
    range: PositionRange,
    limit: number,
    monitors?: ReadonlyArray<string>,
  ) => Read<ReadonlyArray<MatchKey>>
  /** The first `limit` matches of a range that are acknowledged or spared. */
  readonly acknowledgedKeys: (range: PositionRange, limit: number) => Read<ReadonlyArray<MatchKey>>
  /** Up to `limit` matches of these monitors or with a text in their payload, in any case, from as much of a range as takes a few ms. */
  readonly scanMatches: (
    range: PositionRange,
    limit: number,
    text: string,
    monitors?: ReadonlyArray<string>,
  ) => Read<TextScan>
  /** The position of a range's first match with `since` <= event time < `until`, or null. */
  readonly positionInPeriod: (range: PositionRange, since: number, until: number) => Read<number | null>
  /** The rows with these keys that still exist, in no order. */
  readonly matchRows: (pks: ReadonlyArray<number>) => Read<ReadonlyArray<MatchRow>>
  /** The newest life of a match, also if it has left the feed. Null if that life is pruned, or may be. */
  readonly matchById: (id: string) => Read<MatchRow | null>
}

/** The size of one span: in keys for the index `matches_id`, and in positions for `matches_time`. */
const ID_SPAN = "16384"
const TIME_SPAN = "8192"

const m = columnsOf(MatchEntity)
const COMMON = { pk: m.pk, time: m.eventTime, isRetracted: m.ended.map(Boolean) }
const PLACE = { position: m.position.narrow<number>(), monitor: m.monitor }
const OF_KEY = {
  revision: m.revision,
  isDelayed: computed("CAST(late > 0 OR kept_primary IS NOT NULL AS integer)").map(Boolean),
  isAcknowledged: computed("CAST(acknowledgement IS NOT NULL AS integer)").map(Boolean),
}
const KEY = rowOf({ ...COMMON, ...PLACE, ...OF_KEY })
const s = columnsOf(SparedMatchEntity, "s")
const SPARED_KEY = rowOf({ ...COMMON, position: s.position, monitor: s.monitor, ...OF_KEY })
const ROW = rowOf({ ...COMMON, life: m.life, cursor: cursorIn(m), payload: m.payload })

type Order = "ASC" | "DESC"

const IN_RANGE = "network = $1 AND position > $2 AND position <= $3"

const keys = (order: Order) => sql`SELECT ${KEY} FROM matches ${indexedBy("matches_position")}
  WHERE ${IN_RANGE} ORDER BY position ${order} LIMIT $4`

const acknowledged = (order: Order) => sql`SELECT ${KEY} FROM matches ${indexedBy("matches_acknowledged")}
  WHERE ${IN_RANGE} AND acknowledgement IS NOT NULL ORDER BY position ${order} LIMIT $4`

const keysOfOne = (order: Order) => sql`SELECT ${KEY} FROM matches ${indexedBy("matches_monitor_position")}
  WHERE ${IN_RANGE} AND monitor = $5 ORDER BY position ${order} LIMIT $4`

const ITS_MATCH: Sql = {
  sqlite: "CROSS JOIN matches m ON m.pk = s.match_pk",
  postgres: "CROSS JOIN LATERAL (SELECT * FROM matches WHERE pk = s.match_pk OFFSET 0) m",
}

const spared = (
  order: Order,
) => sql`SELECT ${SPARED_KEY} FROM spared_matches s ${indexedBy("spared_matches_position")} ${ITS_MATCH}
  WHERE s.network = $1 AND s.position > $2 AND s.position <= $3 AND (s.monitor ${amongJson("$5")} OR $5 IS NULL)
  AND (m.event_time >= $6 AND m.event_time < $7 OR $6 IS NULL) ORDER BY s.position ${order} LIMIT $4`

/** What one step of a scan for a text may read. An index of the payloads would slow down every commit. */
const SCAN = { rows: 2048, bytes: 4_000_000 }

/**
 * Selects the last position and the total bytes of the next matches. Both databases know the size of a payload without
 * reading it.
 */
const extent = (order: Order) => sql`SELECT ${order === "ASC" ? "max" : "min"}(position), sum(size) FROM (
  SELECT position, octet_length(payload) AS size FROM matches ${indexedBy("matches_position")}
  WHERE ${IN_RANGE} ORDER BY position ${order} LIMIT $4) n`

const keysWithText = (order: Order) => sql`SELECT ${KEY} FROM matches ${indexedBy("matches_position")}
  WHERE ${IN_RANGE} AND (${hasText("payload", "$5")} OR monitor ${amongJson("$6")}) ORDER BY position ${order} LIMIT $4`

/**
 * Selects the first or, in descending order, the last position of a period. It steps from span to span, past the gaps
 * that pruning and restores leave, and asks each for the period.
 */
const inPeriod = (order: Order): Sql => {
  const spanOfFirst = (where: string) => sql`(SELECT position FROM matches ${indexedBy("matches_position")}
    WHERE ${where} ORDER BY position ${order} LIMIT 1) / ${TIME_SPAN}`
  const beyond =
    order === "ASC"
      ? `network = $1 AND position >= (n + 1) * ${TIME_SPAN} AND position <= $3`
      : `network = $1 AND position > $2 AND position < n * ${TIME_SPAN}`
  const position = unindexed("position")
  return sql`WITH RECURSIVE spans(n) AS (
      SELECT ${spanOfFirst(IN_RANGE)} UNION ALL SELECT ${spanOfFirst(beyond)} FROM spans WHERE n IS NOT NULL)
    SELECT found FROM (SELECT (SELECT ${order === "ASC" ? "min" : "max"}(${position}) FROM matches ${indexedBy("matches_time")}
      WHERE network = $1 AND position IS NOT NULL AND position / ${TIME_SPAN} = n AND event_time >= $4 AND event_time < $5
      AND ${position} > $2 AND ${position} <= $3) AS found FROM spans ${FENCE}) f
    WHERE found IS NOT NULL LIMIT 1`
}

const SPANS_OF_ROWS = `WITH RECURSIVE spans(n) AS (
  SELECT (SELECT pk FROM matches WHERE pk >= 0 ORDER BY pk DESC LIMIT 1) / ${ID_SPAN} UNION ALL
  SELECT (SELECT pk FROM matches WHERE pk < n * ${ID_SPAN} ORDER BY pk DESC LIMIT 1) / ${ID_SPAN} FROM spans WHERE n IS NOT NULL)`

const HAS_ID = `pk / ${ID_SPAN} = n AND substr(id, 1, 8) = substr($1, 1, 8)`

/**
 * The condition that a later life of the retracted match `m` may have been pruned. A match row is kept while the feed
 * shows it, and a later life comes after the retraction in the feed.
 */
export const MAY_MISS_LATER_LIFE = `EXISTS (SELECT 1 FROM feed_trims t WHERE t.network = m.network AND t.monitor = m.monitor
  AND t.kind = 'match' AND t.position > coalesce(m.ended_position, 0))`

export const matchSearchSql = {
  oldestKeys: keys("ASC"),
  newestKeys: keys("DESC"),
  oldestAcknowledged: acknowledged("ASC"),
  newestAcknowledged: acknowledged("DESC"),
  oldestKeysOf: keysOfOne("ASC"),
  newestKeysOf: keysOfOne("DESC"),
  keysAt: atPositions(KEY, "matches_position", "position"),
  oldestSpared: spared("ASC"),
  newestSpared: spared("DESC"),
  oldestExtent: extent("ASC"),
  newestExtent: extent("DESC"),
  oldestWithText: keysWithText("ASC"),
  newestWithText: keysWithText("DESC"),
  oldestInPeriod: inPeriod("ASC"),
  newestInPeriod: inPeriod("DESC"),
  matchRows: sql`SELECT ${ROW} FROM matches WHERE pk ${anyOf("$1")}`,
  matchById: {
    sqlite: `${SPANS_OF_ROWS} SELECT ${ROW.sqlite} FROM spans CROSS JOIN matches INDEXED BY matches_id
      WHERE ${HAS_ID} AND id = $1 ORDER BY life DESC LIMIT 1`,
    postgres: `${SPANS_OF_ROWS} SELECT ${ROW.postgres} FROM spans CROSS JOIN LATERAL (SELECT id, ${ROW.postgres} FROM matches WHERE ${HAS_ID} OFFSET 0) m
      WHERE id = $1 ORDER BY life DESC LIMIT 1`,
  },
  mayMissLaterLife: sql`SELECT CAST(${MAY_MISS_LATER_LIFE} AS integer) FROM matches m WHERE m.pk = $1`,
}

function* keysOf(
  range: PositionRange,
  limit: number,
  monitors?: ReadonlyArray<string>,
): Queries<ReadonlyArray<MatchKey>> {
  const { network, after, upTo, newestFirst } = range
  const { oldestKeys, newestKeys, oldestKeysOf, newestKeysOf } = matchSearchSql
  if (monitors === undefined) return yield* KEY.all(newestFirst ? newestKeys : oldestKeys, network, after, upTo, limit)
  if (monitors.length === 1)
    return yield* KEY.all(newestFirst ? newestKeysOf : oldestKeysOf, network, after, upTo, limit, monitors[0]!)
  const { oldestPositions, newestPositions } = monitorPositionSql
  return yield* firstOfMonitors(newestFirst ? newestPositions : oldestPositions, range, limit, monitors, (positions) =>
    KEY.all(matchSearchSql.keysAt, network, positions),
  )
}

/** The parameters of a scan. `monitors` is JSON. */
type Wanted = readonly [text: string, monitors: string]

function* scanFor(range: PositionRange, limit: number, wanted: Wanted, rows = SCAN.rows): Queries<TextScan> {
  const { network, after, upTo, newestFirst } = range
  const { oldestExtent, newestExtent, oldestWithText, newestWithText } = matchSearchSql
  const sizes = yield* all<[number | null, number]>(
    newestFirst ? newestExtent : oldestExtent,
    network,
    after,
    upTo,
    rows,
  )
  const [end, bytes] = sizes[0]!
  if (end === null) return { keys: [], reached: null }
  if (bytes > SCAN.bytes && rows > 1)
    return yield* scanFor(range, limit, wanted, Math.ceil(rows * Math.min(SCAN.bytes / bytes, 0.5)))
  const found = newestFirst
    ? yield* KEY.all(newestWithText, network, end - 1, upTo, limit, ...wanted)
    : yield* KEY.all(oldestWithText, network, after, end, limit, ...wanted)
  return { keys: found, reached: found[limit - 1]?.position ?? end }
}

/**
 * The keys of the spared matches in a range. Call it after reading the feed: a match that is spared in between is then
 * found twice, and not missed.
 */
function* sparedKeys(
  { network, after, upTo, newestFirst, withSpared }: PositionRange,
  limit: number,
  {
    monitors,
    since,
    until,
  }: { readonly monitors?: ReadonlyArray<string> | undefined; readonly since?: number; readonly until?: number } = {},
): Queries<ReadonlyArray<MatchKey>> {
  if (withSpared !== true) return []
  const statement = newestFirst ? matchSearchSql.newestSpared : matchSearchSql.oldestSpared
  const named = monitors === undefined ? null : JSON.stringify(monitors)
  return yield* SPARED_KEY.all(statement, network, after, upTo, limit, named, since ?? null, until ?? null)
}

const merged = (
  { newestFirst }: PositionRange,
  limit: number,
  ofFeed: ReadonlyArray<MatchKey>,
  others: ReadonlyArray<MatchKey>,
) =>
  others.length === 0
    ? ofFeed
    : [...new Map([...ofFeed, ...others].map((key) => [key.pk, key])).values()]
        .toSorted((a, b) => (newestFirst ? -1 : 1) * (a.position - b.position))
        .slice(0, limit)

function* scanWithSpared(range: PositionRange, limit: number, wanted: Wanted): Queries<TextScan> {
  const { keys: ofFeed, reached } = yield* scanFor(range, limit, wanted)
  const scanned =
    reached === null ? range : { ...range, ...(range.newestFirst ? { after: reached - 1 } : { upTo: reached }) }
  const found = merged(range, limit, ofFeed, yield* sparedKeys(scanned, limit))
  return { keys: found, reached: found[limit - 1]?.position ?? reached ?? found.at(-1)?.position ?? null }
}

export const matchSearchOperations = ({ read }: Database): MatchSearchOperations => ({
  matchKeys: (range, limit, monitors) =>
    read("matchKeys", function* () {
      return merged(range, limit, yield* keysOf(range, limit, monitors), yield* sparedKeys(range, limit, { monitors }))
    }),

  acknowledgedKeys: (range, limit) =>
    read("acknowledgedKeys", function* () {
      const { network, after, upTo, newestFirst } = range
      const statement = newestFirst ? matchSearchSql.newestAcknowledged : matchSearchSql.oldestAcknowledged
      const ofFeed = yield* KEY.all(statement, network, after, upTo, limit)
      return merged(range, limit, ofFeed, yield* sparedKeys(range, limit))
    }),

  scanMatches: (range, limit, text, monitors = []) =>
    read("scanMatches", () => scanWithSpared(range, limit, [text, JSON.stringify(monitors)])),

  positionInPeriod: (range, since, until) =>
    read("positionInPeriod", function* () {
      const { network, after, upTo, newestFirst } = range
      const statement = newestFirst ? matchSearchSql.newestInPeriod : matchSearchSql.oldestInPeriod
      const found = (yield* all<[number]>(statement, network, after, upTo, since, until)).flat()
      for (const { position } of yield* sparedKeys(range, 1, { since, until })) found.push(position)
      return found.length === 0 ? null : (newestFirst ? Math.max : Math.min)(...found)
    }),

  matchRows: (pks) => read("matchRows", () => ROW.all(matchSearchSql.matchRows, pks)),

  matchById: (id) =>
    read("matchById", function* () {
      const [row] = yield* ROW.all(matchSearchSql.matchById, id)
      if (row === undefined) return null
      if (!row.isRetracted) return row
      const [mayMiss] = yield* all<[0 | 1]>(matchSearchSql.mayMissLaterLife, row.pk)
      return mayMiss?.[0] === 0 ? row : null
    }),
})
