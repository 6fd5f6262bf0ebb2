import { Clock, Effect, Predicate, Stream } from "effect"
import { type BacktestProgress, RANGE } from "../backtest/items.ts"
import { formatCount, formatDuration } from "../base/format.ts"
import type { JsonObject } from "../model/fields.ts"
import type { Resources } from "./resources.ts"

/* How often monitors would have fired lately. */

/** A backtest starts at its oldest block. So the period grows in steps, and the last complete one counts. */
const PERIODS = [100, 1_000, 10_000, 50_000]
const LIMIT_MS = 8_000

interface Result {
  readonly progress: BacktestProgress
  /** By monitor. A digest fires once, and a resolution or reminder not at all. */
  readonly fired: ReadonlyMap<string, number>
  /** The monitors for which blocks could not be read. */
  readonly incomplete: ReadonlySet<string>
}

export interface Counts {
  /** Such as `3 times in 7 d`, for these monitors together. */
  readonly of: (ids: ReadonlyArray<string>) => string
  /** The blocks that were read, and what went wrong. */
  readonly notes: ReadonlyArray<string>
}

/** The backtest checks the other keys. */
interface Definition {
  readonly id: string
  readonly selector: unknown
}

const hasValue = (sample: unknown): boolean =>
  Predicate.hasProperty(sample, "reads") && Object.values(sample.reads as JsonObject).some(Predicate.isNotNull)

/** Whether it is a sample of a contract that has not answered yet. If it answers later, it did not exist then. */
const isBeforeFirstAnswer = (event: JsonObject): boolean =>
  event["kind"] === "state" && !hasValue(event) && !hasValue(event["previous"])

const backtest = Effect.fnUntraced(function* (
  resources: Resources["Service"],
  definitions: ReadonlyArray<Definition>,
  last: number,
  onProgress: (progress: BacktestProgress) => Effect.Effect<void>,
) {
  const fired = new Map<string, number>()
  const incomplete = new Set<string>()
  const firedEarly = new Set<string>()
  const count = (monitor: string, n: number) => fired.set(monitor, (fired.get(monitor) ?? 0) + n)
  let progress!: BacktestProgress
  let emission: string | null = null
  yield* Stream.runForEach(resources.backtest(definitions, { last }), (item) => {
    if (item._tag === "BacktestProgress") return onProgress((progress = item))
    if (item._tag === "BacktestSkipped") {
      for (const { id } of definitions) if (id === (item.monitor ?? id)) incomplete.add(id)
      return Effect.void
    }
    const { monitor, alert, event } = item.match
    if (alert?.reminder !== undefined) return Effect.void
    if (alert?.status === "resolved") {
      if (firedEarly.delete(monitor)) count(monitor, -1)
    } else if (item.emission === null || item.emission !== emission) {
      count(monitor, 1)
      if (isBeforeFirstAnswer(event)) firedEarly.add(monitor)
    }
    ;({ emission } = item)
    return Effect.void
  })
  return { progress, fired, incomplete } satisfies Result
})

/** The result for the longest period that the node serves in time, or why there is none. Fails if a monitor is invalid. */
const longest = Effect.fnUntraced(function* (
  resources: Resources["Service"],
  definitions: ReadonlyArray<Definition>,
  onProgress: (progress: BacktestProgress) => Effect.Effect<void>,
) {
  const deadline = (yield* Clock.currentTimeMillis) + LIMIT_MS
  let best: Result | undefined
  for (const last of PERIODS) {
    const leftMs = deadline - (yield* Clock.currentTimeMillis)
    const result = yield* backtest(resources, definitions, last, onProgress).pipe(
      // A reorganisation.
      Effect.retry({ times: 2, while: ({ _tag }) => _tag === "Conflict" }),
      Effect.catch((error) =>
        error._tag === "Refused" && error.resource !== RANGE ? Effect.fail(error) : Effect.succeed(error.message),
      ),
      Effect.timeoutOrElse({
        duration: leftMs,
        orElse: () => Effect.succeed(`the node did not serve ${last} blocks within ${LIMIT_MS / 1000} s`),
      }),
    )
    if (typeof result === "string") return best ?? result
    if (best !== undefined && result.incomplete.size > best.incomplete.size) break
    best = result
    if (result.progress.total < last) break
  }
  return best!
})

const periodOf = ({ fromTime, toTime, total }: BacktestProgress): string =>
  fromTime === null || toTime === null || toTime <= fromTime
    ? `${formatCount(total)} ${total === 1 ? "block" : "blocks"}`
    : formatDuration(toTime - fromTime, 2)

const notesOf = (results: ReadonlyArray<Result | string>): ReadonlyArray<string> => {
  const read = results.flatMap((result) => (typeof result === "string" ? [] : [result.progress]))
  const periods = Array.from(Map.groupBy(read, periodOf), ([period, [first]]) => {
    return `Counted in the last ${period}: blocks ${first!.from} to ${first!.to}.`
  })
  const failures = results.flatMap((result) => (typeof result === "string" ? [`Not counted: ${result}.`] : []))
  return [...new Set([...periods, ...failures, ...read.flatMap(({ problems }) => problems)])]
}

const textOf = (results: ReadonlyArray<readonly [id: string, result: Result | string]>): string => {
  const byPeriod = new Map<string, number>()
  let isPartial = false
  for (const [id, result] of results) {
    if (typeof result === "string" || result.incomplete.has(id)) isPartial = true
    if (typeof result === "string") continue
    const period = periodOf(result.progress)
    byPeriod.set(period, (byPeriod.get(period) ?? 0) + (result.fired.get(id) ?? 0))
  }
  if (byPeriod.size === 0) return "not counted"
  const parts = Array.from(byPeriod, ([period, n]) => `${formatCount(n)} ${n === 1 ? "time" : "times"} in ${period}`)
  return parts.join(", and ") + (isPartial ? " (some blocks were not read)" : "")
}

/** Takes at most `LIMIT_MS`, whatever the node does. */
export const countRecent = Effect.fnUntraced(function* (
  resources: Resources["Service"],
  definitions: ReadonlyArray<Definition>,
  onProgress: (progress: BacktestProgress) => Effect.Effect<void> = () => Effect.void,
) {
  // Logs are found by range. Monitors that read each block, or old state, must not shorten the period of the others.
  const groups = Map.groupBy(
    definitions,
    ({ selector }) => Predicate.hasProperty(selector, "kind") && selector.kind === "event",
  )
  const results = yield* Effect.forEach(
    groups.values(),
    (group) =>
      Effect.map(longest(resources, group, onProgress), (result) => group.map(({ id }) => [id, result] as const)),
    { concurrency: "unbounded" },
  )
  const byId = new Map(results.flat())
  return {
    of: (ids) => textOf(ids.map((id) => [id, byId.get(id)!])),
    notes: notesOf([...byId.values()]),
  } satisfies Counts
})
