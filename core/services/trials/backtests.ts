import { Context, Effect, Predicate, Result, Stream } from "effect"
import type { BacktestItem, BacktestOptions } from "../../history/backtest/items.ts"
import { type BacktestRange, checkRange } from "../../history/backtest/range.ts"
import { type BacktestError, runBacktest } from "../../history/backtest/run.ts"
import { makeRecorder } from "../../history/tests/recording.ts"
import { checkDefinitions } from "../../definitions/check/definitions.ts"
import { compileMonitor } from "../../definitions/compile/monitor.ts"
import { keptRevision } from "../../definitions/compile/respelling.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { Conflict, NotFound, Refused } from "../../definitions/error.ts"
import { PRESENT, type Timeline } from "../../flow/lists/list.ts"
import { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { NetworkMarks } from "../../flow/lists/network-marks.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { Egress } from "../../plugin/egress.ts"
import { SourceRefused } from "../../plugin/contract/error.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Secrets } from "../../plugin/secrets.ts"
import { Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"

/** The most requested backtests that one process runs at once. */
const MAX_RUNNING = 4

/** Reads from the database when the changes of lists took effect on a network. Only its owner has that in memory. */
export const readMarks = Effect.fnUntraced(function* (network: string) {
  const marks = new NetworkMarks()
  for (const mark of yield* (yield* Storage).listMarks([network], 0, Number.MAX_SAFE_INTEGER)) marks.add(mark)
  return marks
})

const readTimeline = (network: string, lists: NonNullable<BacktestOptions["lists"]>) =>
  Effect.map(readMarks(network), (marks) => (lists === "then" ? marks : marks.ever))

export const makeBacktests = Effect.fnUntraced(function* () {
  const engine = yield* Engine
  const { catalog, plugins, messages } = engine
  const context = (yield* Effect.context<Storage | Plugins | Egress | Secrets>()).pipe(
    // A backtest has a registry and a scope of its own, which these services must not replace.
    Context.pick(Storage, Plugins, Egress, Secrets),
  )
  const sourceBeside = engine.secondarySources.build

  /** Compiles valid definitions of one network, for a source that reads beside the network's own. */
  const prepare = Effect.fnUntraced(function* (
    definitions: ReadonlyArray<MonitorDefinition>,
    verb: "backtested" | "explained" | "tested",
    timeline?: Timeline,
  ) {
    const id = definitions[0]!.network
    const network = catalog.networks.get(id)?.definition
    if (network === undefined) return yield* new NotFound({ resource: `network "${id}"` })
    const plugin = pluginOfNetwork(plugins, network)
    // A test needs only `scan`, which a source may have without being resumable.
    if (plugin === undefined || (plugin.resumable !== true && verb !== "tested")) {
      const why = plugin === undefined ? "is not loaded" : "cannot read the past"
      return yield* new SourceRefused({ reason: `network "${id}" cannot be ${verb}: ${network.module} ${why}` })
    }
    const monitors = yield* Effect.forEach(definitions, (definition) =>
      // By default, old blocks are tested with the members that lists have now. A gate always takes its keys from those.
      Effect.fromResult(
        compileMonitor(
          plugin,
          definition,
          new MonitorLists(catalog.lists, null, definition.gate ? PRESENT : timeline),
          keptRevision(plugin, catalog.monitors.get(definition.id)?.stored, definition),
        ),
      ).pipe(
        Effect.mapError((problems) => new Refused({ resource: `monitor "${definition.id}"`, problems })),
        Effect.map((active) => ({ definition, active })),
      ),
    )
    return { network, plugin, monitors, source: sourceBeside(network) }
  })

  /** Returns the definition with `payment` in its `include`, or unchanged if its source then declares no payment. */
  const withPayment = (definition: MonitorDefinition): Effect.Effect<MonitorDefinition> => {
    const { include = [] } = definition.selector
    if (!Array.isArray(include) || include.includes("payment")) return Effect.succeed(definition)
    const including = { ...definition, selector: { ...definition.selector, include: [...include, "payment"] } }
    return Effect.match(prepare([including], "backtested"), {
      onFailure: () => definition,
      onSuccess: ({ monitors }) => (monitors[0]!.active.compiled.paymentId === undefined ? definition : including),
    })
  }

  /** Runs valid definitions of one network. */
  const run = (
    definitions: ReadonlyArray<MonitorDefinition>,
    range: BacktestRange,
    timeline?: Timeline,
    { saveTest, lists, thorough = false, payments }: BacktestOptions = {},
  ): Stream.Stream<BacktestItem, BacktestError | NotFound> =>
    Effect.gen(function* () {
      yield* checkRange(range)
      const { network, plugin, monitors, source } = yield* prepare(
        payments ? yield* Effect.forEach(definitions, withPayment) : definitions,
        "backtested",
        lists === undefined ? timeline : yield* readTimeline(definitions[0]!.network, lists),
      )
      const recorders =
        saveTest && new Map(monitors.map((one) => [one.definition.id, makeRecorder({ ...one, network, plugin })]))
      return runBacktest({
        network,
        plugin,
        monitors,
        source,
        messages,
        range,
        thorough,
        followsNetwork: lists !== undefined,
        ...(recorders && { recorders }),
      })
    }).pipe(Stream.unwrap, Stream.provideContext(context))

  const definitionOf = Effect.fnUntraced(function* (monitor: unknown) {
    if (typeof monitor === "string") {
      const missing = new NotFound({ resource: `monitor "${monitor}"`, known: [...catalog.monitors.keys()] })
      return catalog.monitors.get(monitor)?.stored.definition ?? (yield* missing)
    }
    // Nothing is sent, so its sinks need not exist.
    const input = Predicate.isObject(monitor) ? { ...monitor, sinks: [] } : monitor
    const checked = yield* checkDefinitions(engine, { monitors: [input] }, { isSeed: false, isTrial: true })
    if (Result.isSuccess(checked)) return checked.success.monitors[0]!.stored.definition
    const id = Predicate.hasProperty(input, "id") ? input.id : undefined
    const resource = typeof id === "string" ? `monitor "${id}"` : "the monitor"
    return yield* new Refused({ resource, problems: checked.failure[0]!.problems })
  }, Effect.provideContext(context))

  let running = 0
  const takeSlot = Effect.acquireRelease(
    Effect.suspend(() =>
      running < MAX_RUNNING
        ? Effect.succeed(running++)
        : new Conflict({ reason: `${MAX_RUNNING} backtests are running on this server; try again when one has ended` }),
    ),
    () => Effect.sync(() => running--),
  )

  /** Checks what a user asks for, and runs it if there is capacity. */
  const request = (monitor: unknown, range: BacktestRange, timeline?: Timeline, options?: BacktestOptions) =>
    Effect.gen(function* () {
      const definitions = yield* Effect.forEach(Array.isArray(monitor) ? monitor : [monitor], definitionOf)
      const distinct = (field: "id" | "network") => new Set(definitions.map((one) => one[field])).size
      if (distinct("network") !== 1 || distinct("id") !== definitions.length) {
        const problems = [{ path: "", message: "give one or more monitors of one network, each with its own id" }]
        return yield* new Refused({ resource: "the set of monitors", problems })
      }
      yield* takeSlot
      return run(definitions, range, timeline, options)
    }).pipe(Stream.unwrap)

  return { sourceBeside, lastingSource: engine.secondarySources.lasting, prepare, run, request }
})

export type Backtests = Effect.Success<ReturnType<typeof makeBacktests>>
