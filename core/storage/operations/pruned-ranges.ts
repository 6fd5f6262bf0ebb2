/*
 * What is known about matches whose rows are gone. A match keeps its deliveries for as long as it is stored. So outside
 * these ranges, a sink without a delivery has never had the match.
 *
 * `pruned_matches` has the primaries of a monitor's pruned matches, by sink. It has one row for each `period`, which is
 * the `effectiveFrom` under which they matched, so a time in which the monitor was disabled stays free.
 *
 * `pruned_ranges` names no sinks. Releases up to c8cbbf5 wrote it when they pruned, which they did to the deliveries
 * of stored matches too. A restore writes it when it loses data, and so does the deletion of a network.
 *
 * Both outlast the monitor, because one with the same id gives its matches the same ids.
 */
import { clip, closeSmallestGaps, merge, type PrimaryRange } from "../../model/ranges.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { PrunedMatchesEntity, PrunedRangeEntity } from "../entities/rereads.ts"
import { all, type Queries, run } from "../queries.ts"
import { anyOf, insertedRows, sql } from "../sql.ts"

/**
 * The value of the column `period` for matches that were before their monitor's `effectiveFrom` when they were pruned.
 */
const BEFORE_EFFECT = -2

/** The value of the column `period` that marks the range of primaries which a restore writes. */
export const RESTORED = -5

/** The value of the column `period` that marks the range of primaries in which a deleted network had matches. */
export const NETWORK_DELETED = -6

/**
 * The value of the column `period` for a row of `pruned_matches` whose range is empty. Its start is the `listsFrom` of
 * `PrunedHistory`.
 */
export const USED_LISTS = -7

/** The most ranges of one sink and period. */
const MAX_RANGES = 64

type Ranges = ReadonlyArray<PrimaryRange>

/** Ranges as the column `details` stores them. */
type Pairs = ReadonlyArray<readonly [from: number, to: number]>

interface Details {
  readonly retracted: Pairs
  readonly sinks: ReadonlyArray<readonly [sink: string, Pairs]>
}

const fromPairs = (pairs: Pairs): Ranges => pairs.map(([from, to]) => ({ from, to }))

const m = columnsOf(PrunedMatchesEntity)
const r = columnsOf(PrunedRangeEntity)
const PRUNED = rowOf({ from: m.fromPrimary, to: m.toPrimary, text: m.details, period: m.period, monitor: m.monitor })
const RANGE = rowOf({ from: r.fromPrimary, to: r.toPrimary, period: r.period })

export const prunedRangeSql = {
  prunedMatches: sql`SELECT ${PRUNED} FROM pruned_matches
    WHERE network = $1 AND monitor ${anyOf("$2", "text")}`,
  putPrunedMatches: sql`INSERT INTO pruned_matches (network, monitor, period, from_primary, to_primary, details)
    ${insertedRows("text", "bigint", "bigint", "bigint", "text")} ON CONFLICT (network, monitor, period) DO UPDATE
    SET from_primary = excluded.from_primary, to_primary = excluded.to_primary, details = excluded.details`,
  prunedRanges: sql`SELECT ${RANGE} FROM pruned_ranges WHERE network = $1 AND monitor = $2`,
  trimmedKinds: sql`SELECT kind FROM feed_trims WHERE network = $1 AND monitor = $2`,
  oldestLiveMatch: sql`SELECT n.at, (SELECT pruned_primary FROM pipelines WHERE network = $1)
    FROM (SELECT coalesce(kept_primary, primary_pos) AS at, late FROM matches
      WHERE network = $1 AND position > 0 ORDER BY position LIMIT 1000) n WHERE n.late = 0 LIMIT 1`,
}

/** Adds primaries to ranges. If that makes too many, the smallest gaps are closed. */
export const widen = (pairs: Pairs, primaries: ReadonlyArray<number>): Pairs => {
  const ranges = merge([...fromPairs(pairs), ...primaries.map((at) => ({ from: at, to: at }))])
  return closeSmallestGaps(ranges, MAX_RANGES).map(({ from, to }) => [from, to])
}

export interface PrunedMatch {
  readonly monitor: string
  readonly primary: number
  /** The primary of its monitor's `effectiveFrom`. */
  readonly effective: number | null
  readonly isRetracted: boolean
  /** The sinks that may hold it. */
  readonly sinks: ReadonlyArray<string>
}

const periodOf = ({ primary, effective }: PrunedMatch): number =>
  effective !== null && primary > effective ? effective : BEFORE_EFFECT

const addTo = (details: Details, matches: ReadonlyArray<PrunedMatch>): Details => {
  const primariesOf = (test: (match: PrunedMatch) => boolean) => matches.filter(test).map(({ primary }) => primary)
  const sinks = new Map(details.sinks)
  for (const sink of new Set(matches.flatMap((match) => match.sinks))) {
    const added = primariesOf((match) => match.sinks.includes(sink))
    sinks.set(sink, widen(sinks.get(sink) ?? [], added))
  }
  const retracted = primariesOf(({ isRetracted }) => isRetracted)
  return { retracted: widen(details.retracted, retracted), sinks: [...sinks] }
}

/** Notes the primaries and sinks of pruned matches. Call it in the transaction that removes them. */
export function* notePruned(network: string, matches: ReadonlyArray<PrunedMatch>): Queries<void> {
  const monitors = [...new Set(matches.map(({ monitor }) => monitor))]
  const found = yield* PRUNED.all(prunedRangeSql.prunedMatches, network, monitors)
  const stored = new Map(found.map((row) => [`${row.period} ${row.monitor}`, row]))
  const groups = Map.groupBy(matches, (match) => `${periodOf(match)} ${match.monitor}`)
  const rows = Array.from(groups, ([key, group]) => {
    const { from = Infinity, to = -Infinity, text } = stored.get(key) ?? {}
    const details = addTo(text === undefined ? { retracted: [], sinks: [] } : JSON.parse(text), group)
    const primaries = group.map(({ primary }) => primary)
    const ends = [Math.min(from, ...primaries), Math.max(to, ...primaries)]
    return [group[0]!.monitor, periodOf(group[0]!), ...ends, JSON.stringify(details)]
  })
  const columns = [0, 1, 2, 3, 4].map((i) => rows.map((row) => row[i]!))
  yield* run(prunedRangeSql.putPrunedMatches, network, ...columns)
}

/** The primaries in which the rows of a monitor do not tell everything. */
export interface PrunedHistory {
  /** Where matches may be pruned, whoever had them. */
  readonly matches: Ranges
  /** Where a sink may hold a match that is pruned. */
  readonly ofSink: (sink: string) => Ranges
  /** Where a retracted life may be pruned, so that its delivery id is used up. */
  readonly retracted: Ranges
  /** Where a release before 0.4.0 may have pruned the deliveries of matches that are still stored. */
  readonly earlierDeliveries: Ranges
  /** The part of `earlierDeliveries` in which a release before 0.4.0 may have pruned the matches too. */
  readonly earlierMatches: Ranges
  /** Where a backfill or recheck may have delivered matches that a restore has lost. */
  readonly restored: Ranges
  /** Where a deleted network with the same id had matches. */
  readonly deleted: Ranges
  /** The first primary that an earlier definition has matched with lists; Infinity if none has. */
  readonly listsFrom: number
}

/**
 * The last primary of a canonical match that has left the feed. The feed is trimmed in order, so such a match was committed
 * before the network reached the oldest live match in it. Only a rollback into a journal gap leaves later ones.
 */
function* lastTrimmed(network: string): Queries<number> {
  const [row] = yield* all<[primary: number, gap: number | null]>(prunedRangeSql.oldestLiveMatch, network)
  return row === undefined ? Infinity : Math.max(row[0], row[1] ?? -Infinity)
}

const rangesOf = (rows: ReadonlyArray<PrimaryRange>): Ranges => rows.map(({ from, to }) => ({ from, to }))

export function* readPrunedHistory(network: string, monitor: string): Queries<PrunedHistory> {
  const rows = yield* PRUNED.all(prunedRangeSql.prunedMatches, network, [monitor])
  const own = rows.filter(({ period }) => period !== USED_LISTS)
  const details = own.map(({ text }): Details => JSON.parse(text))
  const others = yield* RANGE.all(prunedRangeSql.prunedRanges, network, monitor)
  const earlier = rangesOf(others.filter(({ period }) => period !== RESTORED && period !== NETWORK_DELETED))
  const trimmed =
    earlier.length === 0 ? [] : (yield* all<[string]>(prunedRangeSql.trimmedKinds, network, monitor)).flat()
  const earlierMatches = trimmed.includes("match") ? clip(earlier, { from: 0, to: yield* lastTrimmed(network) }) : []
  return {
    matches: [...rangesOf(own), ...earlierMatches],
    ofSink: (sink) => fromPairs(details.flatMap(({ sinks }) => sinks.find(([id]) => id === sink)?.[1] ?? [])),
    retracted: [
      ...fromPairs(details.flatMap(({ retracted }) => retracted)),
      ...(trimmed.includes("retracted") ? earlier : []),
    ],
    earlierDeliveries: earlier,
    earlierMatches,
    restored: rangesOf(others.filter(({ period }) => period === RESTORED)),
    deleted: rangesOf(others.filter(({ period }) => period === NETWORK_DELETED)),
    listsFrom: rows.find(({ period }) => period === USED_LISTS)?.from ?? Infinity,
  }
}
