import { Clock, Effect, Metric, Result, Stream } from "effect"
import { runBacktest } from "../../../backtest/run.ts"
import { compileMonitor } from "../../../definitions/compile-monitor.ts"
import { Conflict } from "../../../definitions/error.ts"
import { MonitorLists } from "../../../lists/monitor-lists.ts"
import { type Cursor, formatCursor } from "../../../model/cursor.ts"
import { problemsText } from "../../../model/problem.ts"
import { OwnedNetwork } from "../../../ownership/owned-network.ts"
import { SourceRefused, SourceUnavailable } from "../../../plugin/error.ts"
import { Plugins } from "../../../plugin/registry.ts"
import { type Source, SpareRequests } from "../../../plugin/source.ts"
import { resolveGate } from "../../../predicate/resolve-gate.ts"
import type { Backfill } from "../../../storage/storage.ts"
import { buildSource } from "../../source-runner.ts"
import { SupervisedNetwork } from "../../supervised-network.ts"
import { PROGRESS_MS } from "../steps.ts"
import { ForkProof } from "./fork-proof.ts"
import { Pieces, withOwnResolutions } from "./pieces.ts"
import { couldRepeat } from "./reasons.ts"
import { makeStepper, type Stepper, untilRunning } from "./stepper.ts"

/** The monitor as the backfill runs it. This process may not have applied the change that stored it. */
const compile = Effect.fnUntraced(function* ({ network: id, monitor, revision }: Backfill) {
  const { catalog } = yield* SupervisedNetwork
  const network = catalog.networks.get(id)?.definition
  const stored = catalog.monitors.get(monitor)?.stored
  const plugin = network && (yield* Plugins).source(network.module)
  if (network === undefined || plugin === undefined || stored?.matchRevision !== revision) {
    return yield* new Conflict({ reason: "its monitor is not loaded" })
  }
  const { definition } = stored
  // Old blocks are matched with the members that lists have now.
  const active = compileMonitor(plugin, definition, new MonitorLists(catalog.lists, null))
  if (Result.isFailure(active)) return yield* new Conflict({ reason: problemsText(active.failure) })
  // A reminder of the past tells nothing, and could reach a sink after an earlier backfill has resolved its alert.
  const withoutReminders = { ...definition, gate: definition.gate && resolveGate(definition.gate) }
  return { network, tested: { definition: withoutReminders, active: active.success } }
})

/** Reads from the stored position to `to` with a backtest, and mints what that finds. */
const read = Effect.fnUntraced(function* (job: Backfill, to: Cursor, stepper: Stepper) {
  const { condition, messages } = yield* SupervisedNetwork
  const { network, tested } = yield* compile(job)
  const spare: SpareRequests = (node, wanted) =>
    Effect.andThen(
      untilRunning(condition),
      () => condition.source?.source.spareRequests?.(node, wanted) ?? Effect.succeed(wanted),
    )
  const source: Source<unknown> = yield* buildSource(network).pipe(
    Effect.mapError((cause) => new SourceUnavailable({ reason: cause.reason, cause })),
    Effect.provideService(SpareRequests, spare),
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )
  const proof = new ForkProof(source, job.from, to)
  const pieces = new Pieces(job, to)
  let storedAt = -Infinity

  const store = Effect.fnUntraced(function* (next: number, waitingFor: string | null = null) {
    const emissions = yield* withOwnResolutions(job, pieces.take())
    if (emissions.length > 0) pieces.adapt(yield* stepper.untilRoom)
    const last = Math.max(next - 1, ...emissions.map((members) => members.at(-1)!.cursor.primary))
    const anchors = yield* proof.take(last, stepper.until)
    yield* stepper.store({ next, emissions, anchors, findings: { ...pieces.findings, waitingFor } })
    storedAt = yield* Clock.currentTimeMillis
  })

  // What a gate holds, and what a sample is compared with, is known only to a run from the first block.
  const { gate, samples = false } = tested.active.compiled
  const from = gate === null && !samples ? job.next : job.from
  const range = { from, to: to.primary }
  const backtest = {
    network,
    monitors: [tested],
    messages,
    range,
    since: job.from,
    source: Effect.succeed(proof.source),
  }
  yield* Stream.runForEach(
    runBacktest(backtest),
    Effect.fnUntraced(function* (item) {
      if (item._tag === "BacktestSkipped") return pieces.skip(item)
      if (item._tag === "BacktestMatch") {
        proof.note(item.match.cursor.primary, item.hash)
        const next = pieces.add(item)
        return next === null ? undefined : yield* store(next)
      }
      pieces.pass(item)
      const isDue = (yield* Clock.currentTimeMillis) - storedAt >= PROGRESS_MS
      // The backtest reports a failure at any time, but never within the matches of a batch.
      if (pieces.isEmpty && !isDue && item.waitingFor === stepper.waitingFor()) return
      yield* store(from + item.scanned, item.waitingFor)
    }),
  )
  yield* store(to.primary + 1)
}, Effect.scoped)

const readRest = Effect.fnUntraced(function* (job: Backfill, to: Cursor, stepper: Stepper) {
  const { storage } = yield* OwnedNetwork
  if (job.to === null) {
    // Its deliveries are kept since the backfill was stored, but pruning may have run since the request was checked.
    const range = { from: job.from, to: to.primary }
    const pruned = job.sinks.length === 0 ? null : yield* storage.prunedWithin(job.network, job.monitor, range)
    if (pruned !== null) return yield* new SourceRefused({ reason: couldRepeat(pruned) })
    yield* stepper.store({})
  }
  if (job.next <= to.primary) {
    yield* Effect.logInfo(`backfilling blocks ${job.next} to ${formatCursor(to)}`)
    yield* read(job, to, stepper)
  }
  yield* stepper.end("done", null)
  yield* Effect.logInfo("the backfill is done")
})

/** Continues a backfill from what is stored. It is still running afterwards if it has to wait. */
export const attemptBackfill = Effect.fnUntraced(function* (job: Backfill) {
  const { network, storage } = yield* OwnedNetwork
  yield* untilRunning((yield* SupervisedNetwork).condition)
  const to = (yield* storage.monitorProgress([network])).find(({ id }) => id === job.monitor)?.effectiveFrom ?? null
  if (to === null) return
  const stepper = yield* makeStepper(job, to)
  yield* readRest(job, to, stepper).pipe(
    Effect.catchTag("SourceRefused", ({ reason }) =>
      Effect.andThen(stepper.end("failed", reason), Effect.logError(`the backfill failed: ${reason}`)),
    ),
    Effect.catchTag(["Conflict", "Refused", "SourceUnavailable"], ({ message }) => stepper.show(message)),
  )
})
