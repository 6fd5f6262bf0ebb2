/* How many matches there were in each step of a range of time. */
import { Clock, Effect } from "effect"
import { idOf, type MonitorEntry, type MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import { NotFound, Refused } from "../../definitions/error.ts"
import { durationMs } from "../../model/duration.ts"
import type { Severity } from "../../model/message.ts"
import { severityOf } from "../../model/resource.ts"
import { DAY_MS, HOUR, MINUTE, startOfPeriod, type Steps } from "../../storage/operations/match-counts.ts"
import type { Storage } from "../../storage/storage.ts"
import { awaitSlice } from "./time-slices.ts"

/** The steps from `since` up to now. */
export interface CountRange {
  /** The start in ms since 1970. It is rounded down to a minute, or to an hour if `step` is whole hours. */
  readonly since: number
  /** The length of a step in whole minutes, such as `5m`, `1h` or `1d`. */
  readonly step: string
}

/** Selects the period, and optionally the network or monitor, whose matches `Activity.matchCounts` counts. */
export interface MatchCountsRequest extends CountRange {
  readonly network?: string | undefined
  readonly monitor?: string | undefined
}

/** The matches whose events happened in one step, without those that were retracted. */
export interface MatchCount {
  /** The start of the step, in ms since 1970. */
  readonly time: number
  readonly count: number
}

export type SeverityCount = MatchCount & Readonly<Record<Severity, number>>

/** The most steps of one range: a day by the minute fits. */
export const MAX_STEPS = 1_500

/** The most steps of all monitors of one request. */
const MAX_COUNTS = 100_000

const refuse = (path: keyof CountRange, message: string) =>
  new Refused({ resource: "the range of counts", problems: [{ path, message }] })

export const stepsOf = Effect.fnUntraced(function* ({ since, step }: CountRange, monitors = 1) {
  const now = yield* Clock.currentTimeMillis
  const ms = durationMs(step.trim())
  if (!Number.isSafeInteger(ms) || ms === 0 || ms % MINUTE.ms !== 0 || ms > HOUR.keptDays * DAY_MS) {
    return yield* refuse("step", `must be whole minutes up to ${HOUR.keptDays} days, such as "5m", "1h" or "1d"`)
  }
  if (!Number.isFinite(since)) return yield* refuse("since", "must be a time")
  const period = ms % HOUR.ms === 0 ? HOUR : MINUTE
  const start = startOfPeriod(since, period)
  // Zeros for a time whose counts are gone would claim that nothing happened.
  if (start < now - (period.keptDays + 1) * DAY_MS) {
    const [unit, advice] = period === HOUR ? ["hour", ""] : ["minute", ', or a step of whole hours, such as "1h"']
    return yield* refuse(
      "since",
      `counts by the ${unit} are kept for ${period.keptDays} days; use a later time${advice}`,
    )
  }
  const count = Math.max(0, Math.floor((now - start) / ms) + 1)
  const advice = "use a longer step or a later `since`"
  if (count > MAX_STEPS) return yield* refuse("step", `gives ${count} steps, and the limit is ${MAX_STEPS}; ${advice}`)
  if (count * monitors > MAX_COUNTS) {
    const total = `gives ${count * monitors} steps for ${monitors} monitors, and the limit is ${MAX_COUNTS}`
    return yield* refuse("step", `${total}; ask for fewer monitors, or ${advice}`)
  }
  return { period, start, ms, count } satisfies Steps
})

export const withTimes = ({ start, ms, count }: Steps, counts: ReadonlyArray<number> = []): ReadonlyArray<MatchCount> =>
  Array.from({ length: count }, (_, i) => ({ time: start + i * ms, count: counts[i] ?? 0 }))

export const totalsOf = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  request: MatchCountsRequest,
  steps: Steps,
) {
  const { network = null, monitor } = request
  const counts =
    monitor === undefined
      ? yield* storage.networkCounts(network, steps)
      : (yield* storage.monitorCounts(network, [monitor], steps)).get(monitor)
  if (counts != null) return withTimes(steps, counts)
  const names = [monitor === undefined ? [] : `monitor "${monitor}"`, network === null ? [] : `network "${network}"`]
  return yield* new NotFound({ resource: names.flat().join(" of ") })
})

/** The stored counts that one read may cover, which keeps it to a few ms. */
const ROWS_PER_READ = 10_000

/** The monitors whose matches a request counts. */
export const monitorsOf = (
  table: MonitorTable,
  { network, monitor }: MatchCountsRequest,
): ReadonlyArray<MonitorEntry> => (monitor === undefined ? table.ordered(network) : [table.get(monitor) ?? []].flat())

/** Adds up the matches of some monitors in each step. */
export const sumCounts = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  monitors: ReadonlyArray<string>,
  steps: Steps,
) {
  const size = Math.ceil((ROWS_PER_READ * steps.period.ms) / (steps.count * steps.ms))
  const sums = Array<number>(steps.count).fill(0)
  for (let next = 0; next < monitors.length; next += size) {
    yield* awaitSlice
    const found = yield* storage.monitorCounts(null, monitors.slice(next, next + size), steps)
    for (const counts of found.values()) for (const [i, count] of counts.entries()) sums[i]! += count
  }
  return sums
})

/**
 * Counts the matches of each step by severity. Most monitors need not be read, because whichever of `warning` and
 * `info` has more monitors gets what is left of the total.
 */
export const countBySeverity = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  table: MonitorTable,
  request: MatchCountsRequest,
) {
  const steps = yield* stepsOf(request)
  const totals = yield* totalsOf(storage, request, steps)
  const ids: Record<Severity, Array<string>> = { critical: [], warning: [], info: [] }
  for (const monitor of monitorsOf(table, request)) ids[severityOf(monitor.stored.definition)].push(idOf(monitor))
  const [rare, common] =
    ids.info.length > ids.warning.length ? (["warning", "info"] as const) : (["info", "warning"] as const)
  const divided = totals.map((total) => ({ ...total, critical: 0, warning: 0, info: 0, [common]: total.count }))
  if (totals.every(({ count }) => count === 0)) return divided
  for (const severity of ["critical", rare] as const) {
    const corrections = yield* storage.countCorrections(request, severity, steps)
    const sums = yield* sumCounts(storage, ids[severity], steps)
    for (const [i, step] of divided.entries()) {
      // Matches may have arrived since the total was read.
      step[severity] = Math.max(0, Math.min(sums[i]! + (corrections[i] ?? 0), step[common]))
      step[common] -= step[severity]
    }
  }
  return divided
})
