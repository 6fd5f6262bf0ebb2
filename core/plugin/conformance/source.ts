import { Effect, type Layer, Stream } from "effect"
import { refuseUnknownOptions } from "../config/unknown-options.ts"
import type { HookResult, HookValue, Written } from "../contract/hook.ts"
import { effectOf, memberOf } from "../guard/call.ts"
import { endOf, formatCursor, isAfter, startOf } from "../../model/cursor.ts"
import {
  accepted,
  acceptedConfig,
  broken,
  check,
  type ConformanceCheck,
  type ConformanceEnvironment,
  environmentWith,
  must,
  problemsWith,
  promptly,
  refused,
  refusesConfigs,
} from "./check.ts"
import { forkChecks, gapCheck, type Growth, timeCheck } from "./chain.ts"
import { correctionCheck } from "./correction.ts"
import { checkTimeUnit, eventsOf, sameEvents, type SeenEvent, shapesOf } from "./feed.ts"
import {
  fresh,
  type Prepare,
  type Range,
  ranEvents,
  record,
  type Resumed,
  scanned,
  storedUpTo,
  waitsWhileFull,
} from "./run.ts"
import type { PluginServices } from "../contract/sink.ts"
import type { Egress } from "../egress.ts"
import type { Secrets } from "../secrets.ts"
import { makeGuarded } from "../build.ts"
import { guardSource } from "../guard/source.ts"
import type { InterestSet, Source, SourcePlugin } from "../contract/source.ts"

/** The options of `sourceConformance`: the plugin, and the config and selectors with which to try it. */
export interface SourceConformance<R = never, Given = Egress | Secrets> {
  readonly plugin: SourcePlugin<any, any, R>
  /**
   * Provides the services that the plugin uses. Unless it replaces `Egress` and `Secrets`, the plugin reaches public and
   * loopback addresses, and its secrets come from variables and files.
   */
  readonly environment?: Layer.Layer<Given, unknown>
  /** The JSON of a working config. */
  readonly config: unknown
  /** Configs that the schema or `make` must refuse. */
  readonly refusedConfigs?: ReadonlyArray<unknown>
  /** JSON of selectors that yield events: in the range, or while the checks run if the source is not resumable. */
  readonly selectors: ReadonlyArray<unknown>
  /** Selectors that the schema or `describe` must refuse. */
  readonly refusedSelectors?: ReadonlyArray<unknown>
  /**
   * An inclusive range of at least two primaries that never change and that a run reaches. Each half needs an event.
   * Required unless the source has `resumable: false`. If the chain skips numbers or its timestamps go back, choose a
   * range in which that happens.
   */
  readonly range?: Range
  /** For a chain that can reorganise. Each check of forks runs it once. */
  readonly grow?: HookValue<Written<Growth>>
  /**
   * For a stream whose items can be corrected: changes or removes the events at a position, as the real stream would. It is
   * called once, by the last check, for a position near the end of `range`.
   */
  readonly correct?: (position: number) => HookResult<unknown, unknown>
}

/**
 * Returns checks, for any test runner, that a source plugin keeps the contract of sources. Batches must leave no gaps,
 * events must fit `describe` and keep their ids, and `scan` must agree with `run`. A run must resume exactly after its
 * cursor, wait while `emit` waits, and stop promptly. A source that is not resumable is never asked for the past.
 *
 * The checks compare the plugin with itself, so they cannot see an event that it never returns, for example because it
 * reads only the first page of an API's response. Also compare a backtest with events that you know.
 *
 * The checks call `run` without the optional members of its argument, so `run` must not need them. They need a real
 * clock, so use `it.live` with `@effect/vitest`.
 *
 * @example
 * ```ts
 * import { test } from "node:test"
 * import { Effect } from "effect"
 * import { sourceConformance, type SourcePlugin } from "blockwatcher/plugin"
 *
 * declare const plugin: SourcePlugin<{ url: string }, { station?: string }>
 * declare const url: string // The URL of a server that your test has started.
 *
 * const checks = sourceConformance({
 *   plugin,
 *   config: { url },
 *   selectors: [{}, { station: "north" }],
 *   range: { from: 1, to: 20 }, // Past positions that have events.
 * })
 * for (const { name, effect } of checks) test(name, () => Effect.runPromise(effect))
 * ```
 */
export const sourceConformance = <R = never, Given = never>(
  options: SourceConformance<R, Given>,
): ReadonlyArray<ConformanceCheck<Exclude<PluginServices<SourcePlugin<any, any, R>>, Given>>> => {
  refuseUnknownOptions("sourceConformance", options, {
    plugin: true,
    environment: true,
    config: true,
    refusedConfigs: true,
    selectors: true,
    refusedSelectors: true,
    range: true,
    grow: true,
    correct: true,
  })
  const plugin = options.plugin as SourcePlugin
  const environment = environmentWith(options.environment)
  const { config, selectors, range, grow, correct } = options
  const { refusedConfigs = [], refusedSelectors = [] } = options

  const build = acceptedConfig(plugin, config).pipe(
    Effect.flatMap((value): ReturnType<SourcePlugin["make"]> =>
      makeGuarded(plugin, value.config, value.resolved, guardSource),
    ),
  )

  const prepare = Effect.gen(function* () {
    const source: Source<unknown> = yield* build
    const interests = yield* Effect.forEach(selectors, (json, i) =>
      Effect.map(accepted(`selector ${i}`, plugin.selector, json), (selector) => ({ id: `interest-${i}`, selector })),
    )
    const set: InterestSet<unknown> = { version: 1, interests }
    return { source, set, shapes: yield* shapesOf(plugin, set) }
  })

  return [
    refusesConfigs(plugin, environment, refusedConfigs),
    check(
      "refuses wrong selectors and says why",
      environment,
      refused(
        "a selector",
        refusedSelectors,
        problemsWith(plugin.selector, (selector) =>
          Effect.sync(() => {
            const description = plugin.describe(selector)
            return "problems" in description ? description.problems : []
          }),
        ),
      ),
    ),
    check(
      "can be built several times at once, and each is released promptly",
      environment,
      promptly("building and releasing it", Effect.scoped(Effect.all([build, build]))),
    ),
    check(
      "starts at a position that never goes back",
      environment,
      Effect.gen(function* () {
        const { source } = yield* prepare
        const first = yield* source.start
        const second = yield* source.start
        yield* must(
          Number.isSafeInteger(first.primary) && Number.isSafeInteger(first.secondary) && first.secondary >= 0,
          `start is ${formatCursor(first)}, which is not a valid cursor`,
        )
        yield* must(!isAfter(first, second), `start was ${formatCursor(first)}, then ${formatCursor(second)}`)
      }),
    ),
    ...(plugin.resumable ? resumableChecks(environment, prepare, range) : liveChecks(environment, prepare)),
    ...(range === undefined ? [] : [gapCheck(environment, prepare, range)]),
    ...(range !== undefined && plugin.blockTimes === true ? [timeCheck(environment, prepare, range)] : []),
    ...(grow === undefined ? [] : forkChecks(environment, prepare, growthOf(options))),
    ...(correct === undefined || range === undefined
      ? []
      : [correctionCheck(environment, prepare, range, (position) => effectOf("correct", () => correct(position)))]),
  ]
}

const liveChecks = (environment: ConformanceEnvironment, prepare: Prepare): ReadonlyArray<ConformanceCheck> => {
  /** Runs a new source until its first event, and returns where the next run resumes. */
  const runAfter = Effect.fnUntraced(function* (earlier: Resumed | null) {
    const { source, set, shapes } = yield* prepare
    const start = yield* source.start
    const resumed = earlier ?? fresh(start)
    const { batches } = yield* record(source, set, { ...resumed, until: "an event" })
    yield* checkTimeUnit(yield* eventsOf(batches, resumed.after, shapes))
    return { ...resumed, after: batches.at(-1)!.upTo, records: batches.flatMap(({ records }) => records ?? []) }
  }, Effect.scoped)

  return [
    check(
      "emits consecutive batches with the fields that it describes, and ends promptly when interrupted",
      environment,
      runAfter(null),
    ),
    check("continues after the cursor of the previous run", environment, Effect.flatMap(runAfter(null), runAfter)),
    check(
      "waits while the pipeline is full",
      environment,
      Effect.gen(function* () {
        const { source, set } = yield* prepare
        yield* waitsWhileFull(source, set, yield* source.start)
      }),
    ),
  ]
}

const resumableChecks = (
  environment: ConformanceEnvironment,
  prepare: Prepare,
  range: SourceConformance["range"],
): ReadonlyArray<ConformanceCheck> => {
  if (range === undefined) {
    return [
      check("reads a range", environment, Effect.fail(broken("pass a range, or set resumable: false in the plugin"))),
    ]
  }
  const before = startOf(range.from)
  const end = endOf(range.to)

  return [
    check(
      "scans a range in order, as batches that follow one another, with the fields that it describes",
      environment,
      Effect.gen(function* () {
        const { source, set, shapes } = yield* prepare
        const events = yield* scanned({ source, set, shapes }, range)
        yield* must(events.length > 0, "the range holds no event: the suite needs at least one")
        yield* checkTimeUnit(events)
      }),
    ),
    check(
      "gives every event the same id, fields and place whenever it is read",
      environment,
      Effect.gen(function* () {
        const { source, set, shapes } = yield* prepare
        const again = yield* prepare
        yield* sameEvents(
          "two scans of one range differ",
          yield* scanned({ source, set, shapes }, range),
          yield* scanned(again, range),
        )
      }),
    ),
    check(
      "finds the same events however a range is cut",
      environment,
      Effect.gen(function* () {
        const { source, set, shapes } = yield* prepare
        const middle = Math.floor((range.from + range.to) / 2)
        const whole = yield* scanned({ source, set, shapes }, range)
        const low = yield* scanned({ source, set, shapes }, { from: range.from, to: middle })
        const high = yield* scanned({ source, set, shapes }, { from: middle + 1, to: range.to })
        yield* sameEvents("a scan of the whole and of its halves differ", whole, [...low, ...high])
      }),
    ),
    check(
      "scans to the end without any interest, and stops when no more is read",
      environment,
      Effect.gen(function* () {
        const { source, set, shapes } = yield* prepare
        const events = yield* scanned({ source, set: { version: 7, interests: [] }, shapes }, range)
        yield* must(events.length === 0, "there are events though there is no interest")
        yield* promptly(
          "ending a scan after its first batch",
          Stream.runDrain(Stream.take(source.scan({ ...range, interests: set }), 1)),
        )
      }),
    ),
    check(
      "runs over the same events as it scans, one emit after another, and ends promptly when interrupted",
      environment,
      Effect.gen(function* () {
        const { source, set, shapes } = yield* prepare
        const events = yield* scanned({ source, set, shapes }, range)
        const ran = yield* record(source, set, { ...fresh(before), until: end })
        yield* sameEvents("a scan and a run differ", events, yield* ranEvents(ran, before, end, shapes))
      }),
    ),
    check(
      "resumes after the given cursor, with the hashes that it recorded",
      environment,
      Effect.gen(function* () {
        const { source, set, shapes } = yield* prepare
        const events: ReadonlyArray<SeenEvent> = yield* scanned({ source, set, shapes }, range)
        const middle = events[Math.floor((events.length - 1) / 2)]
        if (middle === undefined) return yield* broken("the range holds no event: the suite needs at least one")
        const first = yield* record(source, set, { ...fresh(before), until: end })
        const rest = yield* record(source, set, { ...storedUpTo(first, before, middle.cursor), until: end })
        yield* sameEvents(
          `the events after ${formatCursor(middle.cursor)} and a run resumed there differ`,
          events.filter(({ cursor }) => isAfter(cursor, middle.cursor)),
          yield* ranEvents(rest, middle.cursor, end, shapes),
        )
      }),
    ),
    check(
      "waits while the pipeline is full",
      environment,
      Effect.gen(function* () {
        const { source, set } = yield* prepare
        yield* waitsWhileFull(source, set, before)
      }),
    ),
  ]
}

const growthOf = (options: Pick<SourceConformance, "grow">): Effect.Effect<Growth> =>
  Effect.map(Effect.orDie(effectOf("grow", memberOf(options, "grow"))), (grown: Written<Growth>) => ({
    from: grown.from,
    to: grown.to,
    fork: Effect.orDie(effectOf("fork", memberOf(grown, "fork"))),
  }))
