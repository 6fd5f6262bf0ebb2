import { Effect, Metric, Queue, References, type Scope, Stream } from "effect"
import { counted } from "../../base/format.ts"
import type { Conflict, Refused } from "../../definitions/error.ts"
import type { MatchView } from "../../definitions/views.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import type { Messages } from "../../flow/message/messages.ts"
import { endOf, minCursor, nextOf, startOf } from "../../model/cursor.ts"
import { isAlertGate } from "../../model/gate.ts"
import { problemsText } from "../../model/problem.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import { thinHistory } from "../../model/value-history.ts"
import { describeValues } from "../values/describe.ts"
import { withReadOnlyAnswers } from "../../flow/pipeline/answers.ts"
import type { NetworkMonitors } from "../../flow/pipeline/monitors.ts"
import type { Answers } from "../../plugin/contract/answers.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { Source, SourceBatch, SourcePlugin } from "../../plugin/contract/source.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { EventHashes } from "./hashes.ts"
import type { BacktestItem, BacktestProgress, BacktestSkipped, SavedTest } from "./items.ts"
import { onNetworkFork } from "./network-fork.ts"
import { type BacktestRange, blockOrNull, type ResolvedRange, resolveRange } from "./range.ts"
import { scanAll } from "./scan.ts"
import { openScratch, type TestedMonitor } from "./scratch.ts"

export type BacktestError = Refused | Conflict | StorageError | SourceError

/** Follows the backtest of one monitor, to make a test of it. */
export interface Recorder {
  readonly onBatch: (batch: SourceBatch) => Effect.Effect<void>
  readonly onMatch: (match: MatchView) => void
  /** Makes the test. `startTime` is the time of the primary before the range, where an absence's clock starts. */
  readonly finish: (range: Omit<ResolvedRange, "problem">, startTime: number | null) => Effect.Effect<SavedTest>
}

export interface Backtest {
  readonly network: NetworkDefinition
  readonly monitors: ReadonlyArray<TestedMonitor>
  readonly messages: Messages
  /** The source's plugin, which a range of times needs. With it, the last item has the values of the samples, with their units. */
  readonly plugin?: SourcePlugin
  readonly range: BacktestRange
  /** Whether to read as thoroughly as a recheck. */
  readonly thorough?: boolean
  /** Whether it must read the fork that the network has read, and at least as far. */
  readonly followsNetwork?: boolean
  /** The first primary of an earlier backtest that this one continues. */
  readonly since?: number
  /** The recorders that make tests, by monitor id. */
  readonly recorders?: ReadonlyMap<string, Recorder>
  /** Is told of each payment with a doubt, before its match is emitted. */
  readonly onDoubt?: NetworkMonitors["Service"]["onDoubt"]
  /** Builds a source for this backtest alone, so that its failures do not bench the network's nodes. */
  readonly source: Effect.Effect<Source<unknown>, SourceError, Scope.Scope>
}

/** Items that may wait for the reader. Beyond this, the scan waits. */
const BUFFER = 256

const MAX_PROBLEMS = 10

/**
 * Joins the network's stored answers with the backtest's own. The former stand in for state that nodes have dropped,
 * and the latter let a scan resume. New answers go only to the backtest's own.
 */
const combine = (stored: Answers, own: Answers): Answers => ({
  get: (keys, from, to) =>
    Effect.zipWith(stored.get(keys, from, to), own.get(keys, from, to), (old, found) => [
      ...new Map([...old, ...found].map((one) => [`${one.primary} ${one.hash} ${one.key}`, one])).values(),
    ]),
  before: (key, primary) =>
    Effect.flatMap(own.before(key, primary), (found) =>
      Effect.map(stored.before(key, primary), (other) =>
        (other[0]?.primary ?? -1) > (found[0]?.primary ?? -1) ? other : found,
      ),
    ),
  put: own.put,
})

const run = Effect.fnUntraced(function* (
  { network, monitors, messages, recorders, plugin, thorough, ...backtest }: Backtest,
  stored: Answers,
  emit: (items: ReadonlyArray<BacktestItem>) => Effect.Effect<unknown>,
) {
  const source = yield* backtest.source
  const row = yield* (yield* Storage).pipeline(network.id)
  const lastRead = row?.committed == null ? null : nextOf(row.committed) - 1
  const checked = backtest.followsNetwork ? yield* onNetworkFork(source, network.id) : { source, doubt: null }
  const { problem, ...range } = yield* resolveRange(checked.source, backtest.range, lastRead, plugin?.sinceMargin)
  const { from, to } = range
  const byId = new Map(monitors.map(({ definition }) => [definition.id, definition]))
  const compiled = monitors.map(({ active }) => active.compiled)
  const about = (monitor: string, text: string) => (monitors.length > 1 ? `monitor "${monitor}": ${text}` : text)
  const hashes = new EventHashes(
    Math.max(0, ...compiled.map(({ gate }) => (gate === null || isAlertGate(gate.gate) ? 0 : gate.windowMs))),
  )
  const counts = { ruledOut: 0, scanned: 0, matches: 0, ungated: 0, failures: 0 }
  const failed = new Map<string, string>()
  const caveats = new Map<string, string>()
  const unread: Array<Omit<BacktestSkipped, "_tag" | "scanned">> = []
  if (checked.doubt !== null) unread.push({ monitor: null, from, to, count: to - from + 1, reason: checked.doubt })

  const onFailure: NetworkMonitors["Service"]["onPredicateFailure"] = (monitor, text, failure) => {
    if (failure === undefined) return
    const { primary } = failure.cursor
    if (failure.path === "selector") {
      if (unread.at(-1)?.to === primary && unread.at(-1)?.monitor === monitor) return
      return void unread.push({ monitor, from: primary, to: primary, count: 1, reason: failure.reason })
    }
    counts.failures++
    const key = about(monitor, text!)
    if (failed.size < MAX_PROBLEMS && !failed.has(key))
      failed.set(key, about(monitor, `the ${failure.path} failed, first in block ${primary}: ${failure.reason}`))
  }

  const problems = (): ReadonlyArray<string> => {
    const undecodable = scratch.metrics.total("undecodable")
    return [
      ...(problem === null ? [] : [problem]),
      ...(undecodable === 0
        ? []
        : [`${counted(undecodable, "event did not decode and was", "events did not decode and were")} left out`]),
      ...compiled.flatMap(({ id, findings, tolerated = [] }) =>
        [
          ...findings.problems("error"),
          ...findings.problems("warning"),
          ...(tolerated.length === 0 ? [] : [problemsText(tolerated)]),
        ].map((text) => about(id, text)),
      ),
      ...Array.from(caveats, ([id, text]) => about(id, text)),
      ...failed.values(),
    ].slice(0, MAX_PROBLEMS)
  }

  const report = (
    waitingFor: string | null,
    saved: Pick<BacktestProgress, "tests" | "values"> = {},
  ): Effect.Effect<void> =>
    Effect.suspend(() => {
      const { ungated, ...totals } = counts
      const progress: BacktestProgress = {
        _tag: "BacktestProgress",
        ...range,
        ...totals,
        total: to - from + 1,
        events: scratch.metrics.total("events") + counts.ruledOut,
        hits: ungated + scratch.metrics.total("gateHits"),
        problems: problems(),
        ...(problem !== null && { isCut: true }),
        waitingFor,
        ...saved,
      }
      return Effect.asVoid(emit([progress]))
    })

  const blockAt: Source<unknown>["blockAt"] =
    source.blockAt && ((primary, end) => Effect.tapError(source.blockAt!(primary, end), ({ reason }) => report(reason)))
  const start = startOf(from)
  const scratch = yield* openScratch({
    network,
    monitors,
    messages,
    start,
    source: blockAt ? { blockAt } : {},
    onFailure,
    onDoubt: backtest.onDoubt,
  })

  const onBatch = Effect.fnUntraced(function* (batch: SourceBatch) {
    yield* awaitSlice
    hashes.add(batch)
    for (const [id, text] of batch.caveats ?? []) caveats.set(id, text)
    counts.ruledOut += batch.ruledOut?.length ?? 0
    yield* scratch.process(batch)
    for (const recorder of recorders?.values() ?? []) yield* recorder.onBatch(batch)
    const scanned = nextOf(batch.upTo) - from
    const skipped = (batch.skipped ?? []).map(({ interest, ...blocks }) => ({ monitor: interest, ...blocks }))
    yield* emit([...unread.splice(0), ...skipped].map((blocks) => ({ _tag: "BacktestSkipped", scanned, ...blocks })))
    for (let page = yield* scratch.take; page.length > 0; page = yield* scratch.take) {
      const items: Array<BacktestItem> = []
      for (const { monitor, cursor, time, payload, emission } of page) {
        const definition = byId.get(monitor)!
        const hash = hashes.get(cursor.primary) ?? (yield* scratch.hashOf(cursor.primary))
        const match = { ...(JSON.parse(payload) as Match), cursor, time }
        items.push({ _tag: "BacktestMatch", scanned, match, definition, payload, emission, hash })
        recorders?.get(monitor)?.onMatch(match)
        if (definition.gate === null) counts.ungated++
      }
      counts.matches += page.length
      yield* emit(items)
      yield* awaitSlice
    }
    counts.scanned = scanned
    // The last report follows the check that nothing was reorganised.
    if (nextOf(batch.upTo) <= to) yield* Effect.andThen(report(null), scratch.prune)
  })

  yield* report(null)
  const { interests } = scratch
  // A resumed scan must find the contracts that a factory made since the network's start, or else since `from`.
  const begun = minCursor(row?.start ?? source.configuredStart?.cursor ?? start, startOf(backtest.since ?? from))
  const answers = combine(stored, scratch.answers)
  yield* scanAll(
    source,
    { from, to, interests, start: begun, ...(thorough && { thorough }), answers, waiting: report },
    {
      onBatch,
      onRetry: report,
      onUnreadable: (first, last, reason) => {
        unread.push({ monitor: null, from: first, to: last, count: last - first + 1, reason })
        for (const monitor of compiled) scratch.values.skip(monitor, first)
        return onBatch({ events: [], upTo: endOf(last), resume: [], interests: interests.version })
      },
    },
  )
  const undecodable = compiled.flatMap(({ id: monitor, skipped }) =>
    skipped.undecodable.map(({ from: first, to: last, count, reason }): BacktestSkipped => ({
      _tag: "BacktestSkipped",
      scanned: counts.scanned,
      monitor,
      from: first,
      to: last,
      count,
      reason: about(monitor, `an event does not decode: ${reason}`),
    })),
  )
  if (undecodable.length > 0) yield* emit(undecodable)
  // A comparison with the network must not take a monitor that is blind for one that has found nothing.
  for (const { id, findings } of backtest.followsNetwork ? compiled : []) {
    const count = to - from + 1
    for (const reason of findings.problems("error"))
      yield* emit([
        { _tag: "BacktestSkipped", scanned: count, monitor: id, from, to, count, reason: about(id, reason) },
      ])
  }
  const values = (plugin === undefined ? [] : scratch.values.take(Infinity)).flatMap(({ monitor, history }) => {
    thinHistory(history, "even")
    return describeValues(history, monitor.plotted!, { monitor: byId.get(monitor.id)!, network, source: plugin })
  })
  const plots = values.length === 0 ? {} : { values }
  if (recorders === undefined) return yield* report(null, plots)
  const startTime = (yield* blockOrNull(source, Math.max(0, from - 1)))?.time ?? range.fromTime
  yield* report(null, {
    ...plots,
    tests: yield* Effect.forEach(recorders.values(), ({ finish }) => finish(range, startTime)),
  })
}, Effect.scoped)

/** Gives work beside a network metrics of its own, and no logs or traces. */
export const unobserved = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  work.pipe(
    Effect.provideService(Metric.MetricRegistry, new Map()),
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.withTracerEnabled(false),
  )

/**
 * Runs monitors over a range of their network, as a network that started at its first primary would. `Storage` is the
 * real one, and is only read.
 */
export const runBacktest = (backtest: Backtest): Stream.Stream<BacktestItem, BacktestError, Storage> =>
  Stream.callback<BacktestItem, BacktestError, Storage>(
    (queue) =>
      withReadOnlyAnswers(backtest.network.id, (stored) =>
        run(backtest, stored, (items) => Queue.offerAll(queue, items)),
      ).pipe(Effect.andThen(Queue.end(queue)), unobserved),
    { bufferSize: BUFFER },
  )
