import type { EntityManager } from "@mikro-orm/core"
import { formerRevisionOf, type GradedMatch } from "../../model/former-revision.ts"
import { Severity } from "../../model/message.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { execute } from "../orm.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { anyOf, indexedBy, listedRows, type Sql, sql } from "../sql.ts"
import { IS_CRITICAL } from "./acknowledgements.ts"
import { currentRevisionOf, revisionsOf } from "./former-revisions.ts"

/** A length of time for which matches are counted together, and how far back these counts reach. */
export interface Period {
  readonly ms: number
  readonly keptDays: number
}

export const MINUTE: Period = { ms: 60_000, keptDays: 2 }
export const HOUR: Period = { ms: 3_600_000, keptDays: 90 }

export const DAY_MS = 86_400_000

/** Consecutive steps of equal length. `start` and `ms` are multiples of the period. */
export interface Steps {
  readonly period: Period
  readonly start: number
  readonly ms: number
  readonly count: number
}

export interface MatchCountOperations {
  /** The matches in each step, on one network or on all. Null if the network does not exist. */
  readonly networkCounts: (network: string | null, steps: Steps) => Read<ReadonlyArray<number> | null>
  /** The matches in each step, by monitor. Monitors that do not exist, or not on `network`, are missing. */
  readonly monitorCounts: (
    network: string | null,
    monitors: ReadonlyArray<string>,
    steps: Steps,
  ) => Read<ReadonlyMap<string, ReadonlyArray<number>>>
  /**
   * What to add to the count of a severity, for the matches that do not have the one that their monitor has now.
   *
   * @internal
   */
  readonly countCorrections: (
    of: { readonly network?: string | undefined; readonly monitor?: string | undefined },
    severity: Severity,
    steps: Steps,
  ) => Read<ReadonlyArray<number>>
}

/** The `monitor` of the rows that count a whole network. They keep the matches of deleted monitors. */
const WHOLE_NETWORK = ""

/** The `monitor` of the rows that correct the count of a severity, for a network or for one monitor. */
const correctionOf = (severity: Severity, monitor?: string): string =>
  monitor === undefined ? `@${severity}` : `@${severity} ${monitor}`

const isCorrection = (monitor: string): boolean => monitor.startsWith("@")

/** A chain's clock may be this far ahead of the server's. Such matches count in the last step. */
const AHEAD_MS = HOUR.ms

/**
 * Sums the rows of each subject by step. A subject without any has one row with a null step.
 * Parameters: the period, the first start, the end, the step, then those of `subjects`.
 * @param subjects selects `network` and `monitor`
 */
const countsOf = (subjects: Sql): Sql => {
  const rows = "c.network = t.network AND c.monitor = t.monitor AND c.period_ms = $1 AND c.start >= $2 AND c.start < $3"
  const join: Sql = {
    sqlite: `LEFT JOIN match_counts c ON ${rows}`,
    postgres: `LEFT JOIN LATERAL (SELECT c.start, c.matches FROM match_counts c WHERE ${rows} OFFSET 0) c ON true`,
  }
  return sql`SELECT t.monitor, (c.start - CAST($2 AS bigint)) / CAST($4 AS bigint), sum(c.matches)
    FROM (${subjects}) t ${join} GROUP BY 1, 2`
}

const EXPIRED = sql`match_counts ${indexedBy("match_counts_kept")} WHERE network = $1 AND kept_until < $2
  ORDER BY kept_until LIMIT $3`

const m = columnsOf(MatchEntity)
const COUNTED = rowOf({
  monitor: m.monitor,
  time: m.eventTime,
  pk: m.pk,
  revision: m.revision,
  isCritical: IS_CRITICAL,
})

export const matchCountSql = {
  addCounts: sql`INSERT INTO match_counts AS c (network, monitor, period_ms, start, matches, kept_until)
    SELECT $1, u.* FROM ${listedRows({
      monitor: "text",
      period_ms: "bigint",
      start: "bigint",
      matches: "bigint",
      kept_until: "bigint",
    })} WHERE substr(u.monitor, 1, 1) IN ('${WHOLE_NETWORK}', '@')
      OR (SELECT r.network FROM monitors r WHERE r.id = u.monitor) = $1
    ON CONFLICT (network, monitor, period_ms, start) DO UPDATE SET matches = c.matches + excluded.matches`,
  networkCounts: countsOf(
    sql`SELECT id AS network, CAST('${WHOLE_NETWORK}' AS text) AS monitor FROM networks WHERE id = coalesce($5, id)`,
  ),
  monitorCounts: countsOf(
    sql`SELECT network, id AS monitor FROM monitors WHERE network = coalesce($5, network) AND id ${anyOf("$6", "text")}`,
  ),
  countCorrections: countsOf(
    sql`SELECT id AS network, CAST($6 AS text) AS monitor FROM networks WHERE id = coalesce($5, id)`,
  ),
  timesOfMatches: sql`SELECT ${COUNTED} FROM matches WHERE pk ${anyOf("$1")}`,
  deleteCounts: {
    sqlite: `DELETE FROM match_counts WHERE (network, monitor, period_ms, start) IN
      (SELECT network, monitor, period_ms, start FROM ${EXPIRED.sqlite})`,
    postgres: `DELETE FROM match_counts WHERE ctid = ANY(ARRAY(SELECT ctid FROM ${EXPIRED.postgres}))`,
  },
}

export const startOfPeriod = (time: number, { ms }: Period): number => time - (time % ms)

/** A monitor's matches, by the start of their minute. Retractions are negative. */
export type Minutes = Map<number, number>

export const addTo = (counts: Map<number, number>, start: number, matches: number): void =>
  void counts.set(start, (counts.get(start) ?? 0) + matches)

/** Adds to the counts of monitors and of their network. Periods that are no longer kept are left out. */
export function* addCounts(network: string, monitors: ReadonlyMap<string, Minutes>, now: number): Queries<void> {
  const total: Minutes = new Map()
  for (const [monitor, minutes] of monitors)
    if (!isCorrection(monitor)) for (const [start, matches] of minutes) addTo(total, start, matches)
  const rows: Array<readonly [monitor: string, periodMs: number, start: number, matches: number, keptUntil: number]> =
    []
  for (const period of [MINUTE, HOUR]) {
    // One more day, so that a plot of all that is kept may start at midnight.
    const keptMs = (period.keptDays + 1) * DAY_MS
    for (const [monitor, minutes] of [...monitors, [WHOLE_NETWORK, total] as const]) {
      const periods = new Map<number, number>()
      for (const [start, matches] of minutes) addTo(periods, startOfPeriod(start, period), matches)
      for (const [start, matches] of periods) {
        if (start + keptMs >= now) rows.push([monitor, period.ms, start, matches, Math.min(start, now) + keptMs])
      }
    }
  }
  yield* run(matchCountSql.addCounts, network, ...([0, 1, 2, 3, 4] as const).map((i) => rows.map((row) => row[i])))
}

const MOVE = `INSERT INTO match_counts AS c (network, monitor, period_ms, start, matches, kept_until)
  SELECT network, ?, period_ms, start, matches * ?, kept_until FROM match_counts WHERE network = ? AND monitor = ?
  ON CONFLICT (network, monitor, period_ms, start) DO UPDATE SET matches = c.matches + excluded.matches`

/** The corrections that count a match under its own severity, and not under its monitor's, which is null once that is gone. */
const correctionsFor = (
  monitor: string,
  own: Severity,
  now: Severity | null,
): ReadonlyArray<readonly [string, 1 | -1]> => {
  if (now === null) return [[correctionOf(own), 1]]
  return (own === now ? [] : [undefined, monitor]).flatMap((of) => [
    [correctionOf(own, of), 1] as const,
    [correctionOf(now, of), -1] as const,
  ])
}

/** Keeps the counted matches of a monitor under their severity. Call this before it gets the next one, or leaves. */
export const pinSeverity = async (
  em: EntityManager,
  network: string,
  monitor: string,
  severity: Severity,
  next: Severity | null,
): Promise<void> => {
  for (const [correction, sign] of correctionsFor(monitor, severity, next))
    await execute(em, MOVE, correction, sign, network, monitor)
  if (next !== null) return
  const own = Severity.literals.map((one) => correctionOf(one, monitor))
  await execute(em, "DELETE FROM match_counts WHERE network = ? AND monitor IN (?, ?, ?)", network, ...own)
}

interface CountedMatch extends GradedMatch {
  readonly time: number
}

const tally = (counts: Map<string, Minutes>, monitor: string, time: number, by: number): void => {
  addTo(
    counts.getOrInsertComputed(monitor, () => new Map()),
    startOfPeriod(time, MINUTE),
    by,
  )
}

/** The corrections for those of the matches that a former revision made or their gate made critical, as they are added or taken out. */
export function* correctionsOf(
  network: string,
  matches: ReadonlyArray<CountedMatch>,
  by: 1 | -1,
): Queries<Map<string, Minutes>> {
  const revisions = yield* revisionsOf(
    network,
    matches.map(({ monitor }) => monitor),
  )
  const counts = new Map<string, Minutes>()
  for (const match of matches) {
    if (match.isCritical && !revisions.has(match.monitor))
      revisions.set(match.monitor, { former: [], current: yield* currentRevisionOf(network, match.monitor) })
    const { former = [], current } = revisions.get(match.monitor) ?? {}
    const own = match.isCritical ? "critical" : formerRevisionOf(former, current, match)?.severity
    if (own === undefined) continue
    for (const [correction, sign] of correctionsFor(match.monitor, own, current?.severity ?? null))
      tally(counts, correction, match.time, sign * by)
  }
  return counts
}

/** Takes retracted matches out of the counts. */
export function* subtractCounts(network: string, pks: ReadonlyArray<number>, now: number): Queries<void> {
  const rows = yield* COUNTED.all(matchCountSql.timesOfMatches, pks)
  const matches = rows.map((row) => ({ ...row, time: row.time ?? now }))
  const counts = yield* correctionsOf(network, matches, -1)
  for (const { monitor, time } of matches) tally(counts, monitor, time, -1)
  yield* addCounts(network, counts, now)
}

type CountTuple = readonly [monitor: string, step: number | null, matches: number | null]

function* readCounts(
  statement: Sql,
  { period, start, ms, count }: Steps,
  ...subjects: ReadonlyArray<string | null | ReadonlyArray<string>>
): Queries<ReadonlyMap<string, ReadonlyArray<number>>> {
  const counts = new Map<string, Array<number>>()
  const found = yield* all<CountTuple>(statement, period.ms, start, start + count * ms + AHEAD_MS, ms, ...subjects)
  for (const [monitor, step, matches] of found) {
    const steps = counts.getOrInsertComputed(monitor, () => Array<number>(count).fill(0))
    // A sum is negative if retracted matches were counted elsewhere: they have no time, or their monitor was replaced.
    const sum = isCorrection(monitor) ? matches! : Math.max(0, matches!)
    if (step !== null && count > 0) steps[Math.min(step, count - 1)]! += sum
  }
  return counts
}

export const matchCountOperations = ({ read }: Database): MatchCountOperations => ({
  networkCounts: (network, steps) =>
    read("networkCounts", function* () {
      const counts = (yield* readCounts(matchCountSql.networkCounts, steps, network)).get(WHOLE_NETWORK)
      return counts ?? (network === null ? Array<number>(steps.count).fill(0) : null)
    }),

  monitorCounts: (network, monitors, steps) =>
    read("monitorCounts", () => readCounts(matchCountSql.monitorCounts, steps, network, [...new Set(monitors)])),

  countCorrections: ({ network = null, monitor }, severity, steps) =>
    read("countCorrections", function* () {
      const key = correctionOf(severity, monitor)
      return (yield* readCounts(matchCountSql.countCorrections, steps, network, key)).get(key) ?? []
    }),
})
