import { Cause, Clock, Effect, Layer, Result, Stream } from "effect"
import { isBuiltInSink, unpausable } from "../../actions/subscribers/sink.ts"
import { makeAlarmQueries } from "../../alarms/queries.ts"
import { mayBeDerivedBy } from "../../alarms/watches/adoption.ts"
import { watchView } from "../../alarms/watches/views.ts"
import { errorText } from "../../base/error-text.ts"
import { Conflict, NotFound } from "../../definitions/error.ts"
import { joined } from "../../definitions/catalog/monitor-errors.ts"
import { describeLeftover } from "../../definitions/seeds/leftovers.ts"
import type { MonitorDefinition, NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import type { Egress } from "../../plugin/egress.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import { Storage } from "../../storage/storage.ts"
import type { Stored, StoredWatch } from "../../storage/stored.ts"
import { makeBackfillCommands } from "./backfills.ts"
import { makeBacktests } from "../trials/backtests.ts"
import { makeBlockFates } from "../trials/evidence.ts"
import { makeWatchChanges } from "./changes.ts"
import { makeDeleteCommands } from "./delete-commands.ts"
import { makeDescriptions } from "./descriptions.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeStrandedIncidents } from "../health/stranded-incidents.ts"
import { makeExplain } from "../trials/explain.ts"
import { makeTransactions } from "../trials/transactions.ts"
import { makeListCommands } from "./lists.ts"
import { makeMonitorQueries } from "./monitor-queries.ts"
import { makeMonitorValues } from "./monitor-values.ts"
import { makePluginsFedBy } from "./plugin-arguments.ts"
import { checkOne, makePutCommands } from "./put-commands.ts"
import { makeRecheckCommands } from "./rechecks.ts"
import { makeHoldCommands } from "./release-hold.ts"
import { makeRewindPreview } from "../trials/rewind-preview.ts"
import { makeCheckRewind } from "./rewind.ts"
import { warningOfRewind, warningWithoutPreview } from "./rewind-warnings.ts"
import { makeSeedFolderCommands } from "./seed-folders.ts"
import { testMonitor } from "../trials/test-monitor.ts"
import { makeRecogniseNode } from "./recognise-node.ts"
import { makeSinkTrials } from "../trials/try-sink.ts"
import { monitorView, networkView, ruleViews, sinkView } from "./views-of.ts"
import { Resources, type ResumeOptions } from "../resources.ts"

/** How long a rewind waits for the nodes, to count the matches that its warning names. */
const COUNT_BEFORE_REWIND = "2 seconds"

const make = Effect.gen(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const plugins = yield* Plugins
  const context = yield* Effect.context<Storage | Plugins | Egress | Secrets>()
  const checkRewind = yield* makeCheckRewind()
  const backtests = yield* makeBacktests()
  const explain = yield* makeExplain(backtests)
  const previewRewind = yield* makeRewindPreview(backtests)
  const monitorQueries = yield* makeMonitorQueries()
  const stranded = yield* makeStrandedIncidents
  const { catalog, sinks } = engine

  const tested = new WeakMap<Match, MonitorDefinition>()

  let deadLetterCounts = new Map<string, number>()
  const networksOf = Effect.fnUntraced(function* (all: ReadonlyArray<Stored<NetworkDefinition>>) {
    // Without the database the last known counts stay, so that the networks' errors can still be shown.
    const counted = yield* Effect.result(storage.letterNetworks({}))
    if (Result.isSuccess(counted)) deadLetterCounts = new Map(counted.success.map((one) => [one.network, one.letters]))
    return all.map((stored) => {
      const { id } = stored.definition
      return networkView(engine, stored, engine.activity(id), deadLetterCounts.get(id) ?? 0)
    })
  })
  const networkOf = (stored: Stored<NetworkDefinition>) => Effect.map(networksOf([stored]), ([view]) => view!)
  const sinkOf = (stored: Stored<SinkDefinition>) => sinkView(engine, stored)
  const watchOf = (stored: StoredWatch) => watchView(catalog, stored)

  const known = (id: string): Effect.Effect<Stored<NetworkDefinition>, NotFound> => {
    const stored = catalog.networks.get(id)
    return stored === undefined || catalog.deleting.has(id)
      ? Effect.fail(new NotFound({ resource: `network "${id}"` }))
      : Effect.succeed(stored)
  }

  const endJournalGaps = Effect.fnUntraced(function* (id: string) {
    const gaps = yield* storage.journalGaps([id])
    const { owner } = yield* (yield* engine.supervisor(id)).ownership
    yield* storage.forgetJournalGaps(owner)
    for (const { primary } of gaps)
      yield* Effect.logWarning(
        `the fault journal_gap of network ${id} at block ${primary} is ended on request, without a repair`,
      )
  })

  const setPaused = Effect.fnUntraced(function* (id: string, paused: boolean, options: ResumeOptions = {}) {
    const stored = yield* known(id)
    yield* engine.pauseNetwork(id, paused)
    if (options.endJournalGap === true) yield* endJournalGaps(id)
    yield* Effect.logInfo(
      `network ${id} is ${paused ? "paused on request; call resumeNetwork to resume it" : "resumed on request"}`,
    )
    return yield* networkOf(stored)
  })

  const setSinkPaused = Effect.fnUntraced(function* (id: string, paused: string | null) {
    return yield* engine.exclusively(
      Effect.gen(function* () {
        const stored = sinks.get(id)
        if (stored === undefined) return yield* new NotFound({ resource: `sink "${id}"` })
        // Whoever ends a pause may not have seen that fault.
        if (paused === null && sinks.handle(id).paused === null) yield* stranded.forget(id)
        yield* engine.pauseSink(id, paused)
        yield* Effect.logInfo(
          `sink ${id} is ${paused === null ? "resumed on request" : "paused on request; call resumeSink to resume it"}`,
        )
        return sinkOf(stored)
      }),
    )
  })

  const networks = Effect.suspend(() => networksOf([...catalog.networks.values()]))

  return Resources.of({
    ...(yield* makePutCommands(networkOf, watchOf)),
    ...(yield* makeDeleteCommands(known)),
    ...(yield* makeListCommands(networks)),
    ...(yield* makeSeedFolderCommands((seeds) => mayBeDerivedBy(catalog, plugins, seeds))),
    ...(yield* makeBackfillCommands),
    ...(yield* makeRecheckCommands),
    ...(yield* makeSinkTrials),
    ...(yield* makeHoldCommands),
    monitorValues: makeMonitorValues(engine, storage),
    pluginsFedBy: yield* makePluginsFedBy,
    ...monitorQueries,
    ...(yield* makeAlarmQueries(backtests, known)),
    ...makeDescriptions(engine),
    recogniseNode: yield* makeRecogniseNode,
    watchChanges: yield* makeWatchChanges(monitorQueries),
    networks,
    monitors: Effect.map(Clock.currentTimeMillis, (now) =>
      [...catalog.monitors.values()].map((entry) => monitorView(engine, entry, now)),
    ),
    routes: Effect.sync(() => ruleViews(catalog, [...catalog.routes.all.values()])),
    silences: Effect.map(Clock.currentTimeMillis, (now) => ruleViews(catalog, catalog.silencesAt(now))),
    watches: Effect.sync(() => Array.from(catalog.watches.all.values(), watchOf)),
    sinks: Effect.sync(() => sinks.all().map(sinkOf)),
    strandedIncidents: stranded.list,
    journalGaps: Effect.suspend(() => storage.journalGaps([...catalog.networks.keys()])),
    leftovers: Effect.sync(() => catalog.seeds.left.map((record) => describeLeftover(engine, record))),
    plugins: Effect.sync(() => plugins.reports),
    pauseSink: Effect.fn("Resources.pauseSink")((id: string) =>
      isBuiltInSink(plugins, id)
        ? Effect.fail(new Conflict({ reason: unpausable }))
        : setSinkPaused(id, "by an operator"),
    ),
    resumeSink: Effect.fn("Resources.resumeSink")((id: string) => setSinkPaused(id, null)),
    pauseNetwork: Effect.fn("Resources.pauseNetwork")((id: string) => setPaused(id, true)),
    resumeNetwork: Effect.fn("Resources.resumeNetwork")((id: string, options?: ResumeOptions) =>
      setPaused(id, false, options),
    ),
    rewindNetwork: Effect.fn("Resources.rewindNetwork")(function* (id, to, options = {}) {
      const stored = yield* known(id)
      yield* checkRewind(stored.definition, to, options)
      // A rewind is a repair, so a preview that fails must not prevent it.
      const warning = yield* Effect.matchCause(previewRewind(id, to, COUNT_BEFORE_REWIND), {
        onSuccess: (preview) => warningOfRewind(id, to.primary, preview),
        onFailure: (cause) => warningWithoutPreview(id, to.primary, errorText(Cause.squash(cause))),
      })
      // Checked again, because a reorg may have moved the checkpoint during the preview.
      yield* engine.rewind(id, yield* checkRewind(stored.definition, to, options))
      if (warning !== null) yield* Effect.logWarning(warning)
      const view = yield* networkOf(stored)
      return { ...view, warning: joined([warning, view.warning]) }
    }),
    previewRewind: Effect.fn("Resources.previewRewind")(function* (id, to, options = {}) {
      yield* engine.sync
      yield* checkRewind((yield* known(id)).definition, to, options)
      return yield* previewRewind(id, to)
    }),
    blockFates: yield* makeBlockFates,
    backtest: (monitor, range, options) =>
      Stream.mapArray(backtests.request(monitor, range, undefined, options), (items) => {
        for (const item of items) if (item._tag === "BacktestMatch") tested.set(item.match, item.definition)
        return items
      }),
    explain,
    ...(yield* makeTransactions(explain)),
    testMonitor: Effect.fn("Resources.testMonitor")(function* (input, primary) {
      const checked = yield* Effect.provideContext(checkOne(engine, "monitor", input), context)
      const { stored } = checked.monitors[0]!
      const matches = yield* Effect.provideContext(testMonitor(backtests, stored.definition, primary), context)
      for (const match of matches) tested.set(match, stored.definition)
      return matches
    }),
    message: (match, options) => engine.messages.of([match], { ...options, monitor: tested.get(match) }),
  })
})

export const layerResources = Layer.effect(Resources, make)
