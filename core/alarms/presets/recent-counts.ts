/*
 * Counts how often monitors would have fired lately, which shows whether they would be noisy. A user is waiting and the
 * node may be slow, so the time is fixed and the period is as long as that allows.
 *
 * 1. Group the monitors by what they read: logs, whole blocks or samples. The first two are counted side by side.
 * 2. Backtest each group over the last 100, 1,000, 10,000 and 50,000 blocks, for at most 8 seconds.
 * 3. Keep the longest period that has finished, unless it lacks blocks for more monitors than the one before.
 *
 * For example, a node serves 100 blocks in 1 second and 1,000 in 4 more. The run over 10,000 is stopped 3 seconds
 * later, and the count is that of 1,000 blocks. Samples come last, in what is left of 12 seconds. A watch has three
 * times as long, and begins with 20 blocks.
 */
import { Clock, Effect, Predicate, Stream } from "effect"
import { type BacktestProgress, RANGE } from "../../history/backtest/items.ts"
import { counted, formatDuration } from "../../base/format.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Resources } from "../../services/resources.ts"

/**
 * The numbers of blocks to try in turn. A backtest starts at its oldest block, so the period grows in steps, and the
 * last complete one counts.
 */
const PERIODS = [100, 1_000, 10_000, 50_000]
/** A watch counts older blocks, so it begins with fewer: a node that keeps 128 has only some of them left. */
const WATCH_PERIODS = [20, 50, ...PERIODS]
/** The time for the backtests of growing periods. A slow node thus gives a short period, and not a long wait. */
const LIMIT_MS = 8_000
/** The time for all counting. Samples are read after the rest, in what is left of it. */
const TOTAL_MS = 12_000
/** How many times as long a watch may count. Nobody waits for it, and its running monitors share the node. */
const WATCH_PATIENCE = 3
const MAX_EVENTS = 100
const MAX_PROBLEMS = 3

/** A time for deadlines, which a step of the system's clock does not cut short. */
const elapsedMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

export const NOT_COUNTED = "not counted"

interface Firing {
  readonly primary: number
  readonly time: number | null
  /** The event, which is kept only for the first `MAX_EVENTS` firings of a monitor. */
  readonly event: JsonObject | null
}

/** When a monitor would have fired within a period, oldest first, in ms since 1970. */
export interface Firings {
  readonly times: ReadonlyArray<number>
  /** The start of the period, unless that is the start of the chain. */
  readonly from?: number
  /** The end of the period. */
  readonly to: number
}

interface Result {
  readonly progress: BacktestProgress
  readonly isWholeChain: boolean
  /** The firings of each monitor. A digest fires once, and a resolution or reminder not at all. */
  readonly fired: ReadonlyMap<string, ReadonlyArray<Firing>>
  /** The monitors for which blocks could not be read, and why. */
  readonly incomplete: ReadonlyMap<string, string>
}

export interface Counts {
  /** How often these monitors would have fired together, such as `3 times in 7 d`. */
  readonly of: (ids: ReadonlyArray<string>) => string
  /** When a monitor would have fired. Null unless every block of a known period was read for it. */
  readonly firings: (id: string) => Firings | null
  /** Some of the events on which it would have fired. */
  readonly events: (id: string) => ReadonlyArray<JsonObject>
  /** The blocks that were read, and what went wrong. */
  readonly notes: ReadonlyArray<string>
}

/** The keys of a monitor that counting reads. The backtest checks the others. */
interface Definition {
  readonly id: string
  readonly selector: unknown
}

const hasValue = (sample: unknown): boolean =>
  Predicate.hasProperty(sample, "reads") && Object.values(sample.reads as JsonObject).some(Predicate.isNotNull)

/** Whether an event is a sample of a contract that has not answered yet. If it answers later, it did not exist then. */
const isBeforeFirstAnswer = (event: JsonObject): boolean =>
  event["kind"] === "state" && !hasValue(event) && !hasValue(event["previous"])

const backtest = Effect.fnUntraced(function* (
  resources: Pick<Resources["Service"], "backtest">,
  definitions: ReadonlyArray<Definition>,
  last: number,
  upTo: number | undefined,
  onProgress: (progress: BacktestProgress) => Effect.Effect<void>,
) {
  const fired = new Map(definitions.map(({ id }): [string, Array<Firing>] => [id, []]))
  const incomplete = new Map<string, string>()
  const firedEarly = new Set<string>()
  let progress!: BacktestProgress
  let emission: string | null = null
  const range = upTo === undefined ? { last } : { from: Math.max(0, upTo - last + 1), to: upTo }
  yield* Stream.runForEach(resources.backtest(definitions, range), (item) => {
    if (item._tag === "BacktestProgress") return onProgress((progress = item))
    if (item._tag === "BacktestSkipped") {
      for (const { id } of definitions) if (id === (item.monitor ?? id)) incomplete.set(id, item.reason)
      return Effect.void
    }
    const { monitor, alert, event, time, cursor } = item.match
    const own = fired.get(monitor)!
    if (alert?.reminder !== undefined) return Effect.void
    if (alert?.status === "resolved") {
      if (firedEarly.delete(monitor)) own.pop()
    } else if (item.emission === null || item.emission !== emission) {
      own.push({ primary: cursor.primary, time, event: own.length < MAX_EVENTS ? event : null })
      if (isBeforeFirstAnswer(event)) firedEarly.add(monitor)
    }
    ;({ emission } = item)
    return Effect.void
  })
  return { progress, fired, incomplete, isWholeChain: progress.total < last } satisfies Result
})

/**
 * Backtests monitors over growing periods. Returns the result for the longest that the node serves in time, or why
 * there is none. Fails if a monitor is invalid.
 */
const longest = Effect.fnUntraced(function* (
  resources: Pick<Resources["Service"], "backtest">,
  definitions: ReadonlyArray<Definition>,
  onProgress: (progress: BacktestProgress) => Effect.Effect<void>,
  limitMs: number,
  upTo: number | undefined,
) {
  const deadline = (yield* elapsedMs) + limitMs
  let best: Result | undefined
  for (const last of upTo === undefined ? PERIODS : WATCH_PERIODS) {
    const leftMs = deadline - (yield* elapsedMs)
    const result = yield* backtest(resources, definitions, last, upTo, onProgress).pipe(
      // A reorg.
      Effect.retry({ times: 2, while: ({ _tag }) => _tag === "Conflict" }),
      Effect.catch((error) =>
        error._tag === "Refused" && error.resource !== RANGE ? Effect.fail(error) : Effect.succeed(error.message),
      ),
      Effect.timeoutOrElse({
        duration: leftMs,
        orElse: () =>
          Effect.succeed(`the node did not serve ${counted(last, "block")} within ${Math.round(limitMs / 1000)} s`),
      }),
    )
    if (typeof result === "string") return best ?? result
    if (best !== undefined && result.incomplete.size > best.incomplete.size) break
    best = result
    if (result.isWholeChain || result.incomplete.size === definitions.length) break
  }
  return best!
})

const periodOf = ({ fromTime, toTime, total }: BacktestProgress): string =>
  fromTime === null || toTime === null || toTime <= fromTime
    ? counted(total, "block")
    : formatDuration(toTime - fromTime, 2)

/**
 * The notes on what went wrong in a backtest. Unread blocks cause further problems in each monitor, so their one reason
 * stands for all.
 */
const problemsOf = (result: Result | string): ReadonlyArray<string> => {
  if (typeof result === "string") return [`Not counted: ${result}.`]
  const [reason] = result.incomplete.values()
  return reason === undefined
    ? result.progress.problems.slice(0, MAX_PROBLEMS)
    : [`Some past blocks were not counted: ${reason}.`]
}

const notesOf = (results: ReadonlyArray<Result | string>): ReadonlyArray<string> => {
  const read = results.flatMap((result) => (typeof result === "string" ? [] : [result.progress]))
  const periods = Array.from(Map.groupBy(read, periodOf), ([period, [first]]) => {
    return `Counted in the last ${period}: blocks ${first!.from} to ${first!.to}.`
  })
  return [...new Set([...periods, ...results.flatMap(problemsOf)])]
}

const textOf = (results: ReadonlyArray<readonly [id: string, result: Result | string]>): string => {
  const byPeriod = new Map<string, number>()
  let isPartial = false
  for (const [id, result] of results) {
    if (typeof result === "string" || result.incomplete.has(id)) isPartial = true
    if (typeof result === "string") continue
    const period = periodOf(result.progress)
    byPeriod.set(period, (byPeriod.get(period) ?? 0) + result.fired.get(id)!.length)
  }
  if (byPeriod.size === 0) return NOT_COUNTED
  const parts = Array.from(byPeriod, ([period, n]) => `${counted(n, "time")} in ${period}`)
  return parts.join(", and ") + (isPartial ? " (some blocks were not read)" : "")
}

const firingsOf = (id: string, result: Result | string): Firings | null => {
  if (typeof result === "string" || result.incomplete.has(id)) return null
  const { fromTime: from, toTime: to, from: first, total } = result.progress
  if (from === null || to === null) return null
  // Old logs may come without a time.
  const timeOf = ({ time, primary }: Firing) => time ?? from + ((to - from) * (primary - first + 1)) / total
  return { to, times: result.fired.get(id)!.map(timeOf), ...(!result.isWholeChain && { from }) }
}

const groupOf = ({ selector }: Definition) => {
  const kind = Predicate.hasProperty(selector, "kind") && selector.kind
  return kind === "event" ? "logs" : kind === "state" ? "samples" : "blocks"
}

/**
 * Backtests monitors over the recent blocks, and counts their firings. It takes at most `TOTAL_MS`, whatever the node
 * does.
 *
 * @param upTo for a watch: the last primary to count, in place of the newest
 */
export const countRecent = Effect.fnUntraced(function* (
  resources: Pick<Resources["Service"], "backtest">,
  definitions: ReadonlyArray<Definition>,
  onProgress: (progress: BacktestProgress) => Effect.Effect<void> = () => Effect.void,
  upTo?: number,
) {
  const patience = upTo === undefined ? 1 : WATCH_PATIENCE
  // Logs are found by range. Monitors that read each block, or old state, must not shorten the period of the others.
  const { logs = [], blocks = [], samples = [] } = Object.groupBy(definitions, groupOf)
  const byId = new Map<string, Result | string>()
  const count = Effect.fnUntraced(function* (group: ReadonlyArray<Definition>, limitMs: number) {
    if (group.length === 0) return
    const result = yield* longest(resources, group, onProgress, limitMs, upTo)
    for (const { id } of group) byId.set(id, result)
  })
  const deadline = (yield* elapsedMs) + TOTAL_MS * patience
  const eachMs = LIMIT_MS * patience
  yield* Effect.all([count(logs, eachMs), count(blocks, eachMs)], { concurrency: "unbounded" })
  // Samples are many, and would use up the node's rate.
  yield* count(samples, Math.min(eachMs, deadline - (yield* elapsedMs)))
  return {
    of: (ids) => textOf(ids.map((id) => [id, byId.get(id)!])),
    firings: (id) => firingsOf(id, byId.get(id)!),
    events: (id) => {
      const result = byId.get(id)!
      return typeof result === "string"
        ? []
        : result.fired.get(id)!.flatMap(({ event }) => (event === null ? [] : [event]))
    },
    notes: notesOf(definitions.map(({ id }) => byId.get(id)!)),
  } satisfies Counts
})
