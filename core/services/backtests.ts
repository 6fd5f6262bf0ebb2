import { Context, Effect, Metric, Predicate, RcMap, Result, Stream } from "effect"
import type { BacktestItem } from "../backtest/items.ts"
import { type BacktestRange, checkRange } from "../backtest/range.ts"
import { type BacktestError, runBacktest } from "../backtest/run.ts"
import { checkDefinitions } from "../definitions/check-definitions.ts"
import { compileMonitor } from "../definitions/compile-monitor.ts"
import { pluginOfNetwork } from "../definitions/network-plugin.ts"
import { Conflict, NotFound, Refused } from "../definitions/error.ts"
import { MonitorLists } from "../lists/monitor-lists.ts"
import type { MonitorDefinition, NetworkDefinition } from "../model/resource.ts"
import { buildSource } from "../network/source-runner.ts"
import { Egress } from "../plugin/egress.ts"
import { SourceRefused } from "../plugin/error.ts"
import { Plugins } from "../plugin/registry.ts"
import { Secrets } from "../plugin/secrets.ts"
import { SpareRequests } from "../plugin/source.ts"
import { Storage } from "../storage/storage.ts"
import { Engine } from "./engine.ts"

/** The most requested backtests that one process runs at once. */
const MAX_RUNNING = 4

/** Like `SpareRequests`, of a network's running source. Null if there is none. */
export type OwnerSpares = (network: string, node: number, wanted: number) => Effect.Effect<number | null>

/** How a server of a cluster asks the one that runs a network. */
export const OwnerSpares = Context.Reference<OwnerSpares>("blockwatcher/OwnerSpares", {
  defaultValue: () => () => Effect.succeed(null),
})

/** The answer of this process. */
export const spareHere = (engine: Engine["Service"], ...[network, node, wanted]: Parameters<OwnerSpares>) =>
  Effect.matchEffect(engine.supervisor(network), {
    onFailure: () => Effect.succeed(null),
    onSuccess: (supervisor) => supervisor.source()?.source.spareRequests?.(node, wanted) ?? Effect.succeed(null),
  })

export const makeBacktests = Effect.fnUntraced(function* () {
  const engine = yield* Engine
  const { catalog, plugins, messages } = engine
  const context = (yield* Effect.context<Storage | Plugins | Egress | Secrets>()).pipe(
    // A backtest has a registry and a scope of its own, which these services must not replace.
    Context.pick(Storage, Plugins, Egress, Secrets),
  )
  const build = (network: NetworkDefinition, spare: SpareRequests | null) =>
    buildSource(network).pipe(
      Effect.mapError((cause) => new SourceRefused({ reason: cause.reason, cause })),
      Effect.provideService(SpareRequests, spare),
      Effect.provideContext(context),
    )
  /** While a network's source is not running, one that never reads keeps the limit for all that read beside it. */
  const standIns = yield* RcMap.make({
    lookup: (network: NetworkDefinition) =>
      Effect.provideService(build(network, null), Metric.MetricRegistry, new Map()),
  })

  const sourceBeside = Effect.fnUntraced(function* (network: NetworkDefinition) {
    const ownerSpares = yield* OwnerSpares
    const standIn = yield* RcMap.get(standIns, network)
    return yield* build(
      network,
      Effect.fnUntraced(function* (node, wanted) {
        return (
          (yield* spareHere(engine, network.id, node, wanted)) ??
          (yield* ownerSpares(network.id, node, wanted)) ??
          (yield* standIn.spareRequests?.(node, wanted) ?? Effect.succeed(wanted))
        )
      }),
    )
  })

  /** Compiles valid definitions of one network, for a source that reads beside the network's own. */
  const prepare = Effect.fnUntraced(function* (definitions: ReadonlyArray<MonitorDefinition>, verb: string) {
    const id = definitions[0]!.network
    const network = catalog.networks.get(id)?.definition
    if (network === undefined) return yield* new NotFound({ resource: `network "${id}"` })
    const plugin = pluginOfNetwork(plugins, network)
    if (plugin?.resumable !== true) {
      const why = plugin === undefined ? "is not loaded" : "cannot read the past"
      return yield* new SourceRefused({ reason: `network "${id}" cannot be ${verb}: ${network.module} ${why}` })
    }
    const monitors = yield* Effect.forEach(definitions, (definition) =>
      // Old blocks are tested with the members that lists have now.
      Effect.fromResult(compileMonitor(plugin, definition, new MonitorLists(catalog.lists, null))).pipe(
        Effect.mapError((problems) => new Refused({ resource: `monitor "${definition.id}"`, problems })),
        Effect.map((active) => ({ definition, active })),
      ),
    )
    return { network, monitors, source: sourceBeside(network) }
  })

  /** Runs valid definitions of one network. */
  const run = (
    definitions: ReadonlyArray<MonitorDefinition>,
    range: BacktestRange,
  ): Stream.Stream<BacktestItem, BacktestError | NotFound> =>
    Effect.gen(function* () {
      yield* checkRange(range)
      return runBacktest({ ...(yield* prepare(definitions, "backtested")), messages, range })
    }).pipe(Stream.unwrap, Stream.provideContext(context))

  const definitionOf = Effect.fnUntraced(function* (monitor: unknown) {
    if (typeof monitor === "string") {
      const missing = new NotFound({ resource: `monitor "${monitor}"`, known: [...catalog.monitors.keys()] })
      return catalog.monitors.get(monitor)?.stored.definition ?? (yield* missing)
    }
    // Nothing is sent, so its sinks need not exist.
    const input = Predicate.isObject(monitor) ? { ...monitor, sinks: [] } : monitor
    const checked = yield* checkDefinitions(engine, { monitors: [input] }, { isStrict: true })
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

  /** Checks what a user asks for, and runs it if there is room. */
  const request = (monitor: unknown, range: BacktestRange) =>
    Effect.gen(function* () {
      const definitions = yield* Effect.forEach(Array.isArray(monitor) ? monitor : [monitor], definitionOf)
      const distinct = (field: "id" | "network") => new Set(definitions.map((one) => one[field])).size
      if (distinct("network") !== 1 || distinct("id") !== definitions.length) {
        const problems = [{ path: "", message: "give one or more monitors of one network, each with its own id" }]
        return yield* new Refused({ resource: "the set of monitors", problems })
      }
      yield* takeSlot
      return run(definitions, range)
    }).pipe(Stream.unwrap)

  return { sourceBeside, prepare, run, request }
})

export type Backtests = Effect.Success<ReturnType<typeof makeBacktests>>
