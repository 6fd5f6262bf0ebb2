/**
 * Connects what runs in this process: the catalog of definitions, the sinks, and one supervisor per network.
 *
 * States:
 * - Loaded: the stored definitions are in memory. Changes are stored and applied, but no network runs.
 * - Started: after `start`, each network has a supervisor, which runs it or stands by.
 * - Closing: the networks drain, and then `scope` closes with the sinks and the background jobs.
 *
 * Invariants:
 * - A change is committed (writer.ts), then applied to memory (apply.ts), and then its networks are refreshed. So
 *   memory never has a definition that was not stored.
 * - One change happens at a time. Only the drain of a network that is being deleted runs outside the writer lock.
 */
import { Context, Effect, Fiber, Layer, Scope } from "effect"
import { pruneAuditLog } from "../../definitions/audit/entries.ts"
import { maskAuditLog } from "../../definitions/audit/mask-again.ts"
import type { ResourceKind } from "../../model/resource.ts"
import type { Egress } from "../../plugin/egress.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import { UsePeer } from "../../plugin/contract/source.ts"
import type { NotOwner, StaleResources, StorageError } from "../../storage/error.ts"
import { type NewInvalidation, Storage } from "../../storage/storage.ts"
import type { ResourceChanges, SeedRecord } from "../../storage/stored.ts"
import { Catalog } from "../../definitions/catalog/catalog.ts"
import { type CheckedSet, EMPTY_SET } from "../../definitions/check/definitions.ts"
import { checkMoves } from "../../definitions/moves/judge.ts"
import { heldMoveRecord } from "../../definitions/moves/notes.ts"
import { MonitorProblems } from "../../definitions/catalog/monitor-problems.ts"
import { type Deletions, makeDeletions } from "./deletions.ts"
import type { Conflict } from "../../definitions/error.ts"
import type { FeedHub } from "../../history/feed/hub.ts"
import { networksWithLedger } from "../../definitions/warnings/ledgers.ts"
import { Holds } from "../../flow/hold/holds.ts"
import type { Messages } from "../../flow/message/messages.ts"
import { catalogMessages } from "../../definitions/catalog/messages.ts"
import { makeHolder } from "../../storage/holder.ts"
import type { NetworkActivity } from "../network/network-condition.ts"
import { applyProgress } from "../../definitions/catalog/resource-sync.ts"
import { type Deleted, NOTHING_DELETED } from "../../definitions/seeds/prune.ts"
import { makeSinkPauses } from "../../definitions/sinks/sink-pauses.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { nameOneChain } from "../../definitions/moves/chains.ts"
import { makeSinkRegistry, type SinkRegistry } from "../../definitions/sinks/sink-registry.ts"
import { makeSecondarySources, type SecondarySources } from "../network/secondary-sources.ts"
import { makeSupervisor, type Supervisor } from "../network/supervisor.ts"
import { makeSupervisors, type Supervisors } from "../network/supervisors.ts"
import { type EngineParts, failedSinks, retry } from "./apply.ts"
import { forgetNewDatabase } from "./hold-jobs.ts"
import { untilListHeadsFound } from "./list-heads.ts"
import { put } from "./puts.ts"
import { PaymentRiskLog } from "./risk-log.ts"
import { AUDIT_RETENTION_MS, type EngineSettings } from "./settings.ts"
import { connectStandIn } from "./stand-in.ts"
import { engineJobs } from "./engine-jobs.ts"
import { makeWriter, type Writer } from "./writer.ts"

export class Engine extends Context.Service<
  Engine,
  {
    readonly catalog: Catalog
    readonly sinks: SinkRegistry
    readonly plugins: Plugins["Service"]
    readonly holds: Holds["Service"]
    readonly messages: Messages
    /** The address of the console, for links. */
    readonly publicUrl: string | undefined
    readonly monitorProblems: MonitorProblems
    readonly secondarySources: SecondarySources
    /** Closes after the networks have drained. */
    readonly scope: Scope.Scope
    readonly activity: (network: string) => NetworkActivity | undefined
    readonly journalDepth: (network: string) => number
    /** How many items pruning keeps of each network's feed. */
    readonly feedRetention: number
    /**
     * Runs a check and its change under the writer lock. If another process changed the resources first, reloads them
     * and runs both again.
     */
    readonly exclusively: Writer["exclusively"]
    /** Like `exclusively`, for a change that nobody requested. */
    readonly asServer: Writer["asServer"]
    /** Applies what other processes have stored so far. */
    readonly sync: Effect.Effect<void, Conflict | StorageError>
    /** Stores a checked set in one transaction, and applies it. */
    readonly put: (
      set: CheckedSet,
      seeds: ReadonlyArray<SeedRecord>,
    ) => Effect.Effect<void, StaleResources | StorageError>
    /** Like `put`, and deletes resources in the same transaction. It drops no backlog. */
    readonly putAndDelete: (
      set: CheckedSet,
      seeds: ReadonlyArray<SeedRecord>,
      deleted: Deleted,
    ) => Effect.Effect<void, Conflict | NotOwner | StaleResources | StorageError>
    /** Refuses a move of monitors for which `put` would pause a network. Returns the warnings about other moves. */
    readonly checkMoves: (
      set: CheckedSet,
      deleted: Deleted,
    ) => Effect.Effect<ReadonlyArray<string>, Conflict | StorageError>
    readonly requireListUnneeded: Deletions["requireListUnneeded"]
    readonly requireDeletable: Deletions["requireDeletable"]
    /** Stores changes of lists, and applies them. Call it within `exclusively`. */
    readonly changeLists: (
      changes: Pick<ResourceChanges, "lists" | "deleteLists" | "seeds">,
    ) => Effect.Effect<unknown, StaleResources | StorageError>
    /** Stores the start or cancellation of a reread of a network. Call it within `exclusively`. */
    readonly changeRereads: (
      network: string,
      changes: Pick<ResourceChanges, "startRereads" | "cancelRereads">,
    ) => Effect.Effect<void, StaleResources | StorageError>
    /** Restarts a FAILED resource with its current definition. */
    readonly retry: (kind: ResourceKind, id: string) => Effect.Effect<void>
    readonly deleteMonitor: Deletions["deleteMonitor"]
    readonly deleteRules: Deletions["deleteRules"]
    readonly deleteSink: Deletions["deleteSink"]
    readonly deleteNetwork: Deletions["deleteNetwork"]
    /** Stores why a sink is paused, or null to resume it. Call it within `exclusively`. */
    readonly pauseSink: (id: string, paused: string | null) => Effect.Effect<void, StaleResources | StorageError>
    /** Stores whether a network is paused. */
    readonly pauseNetwork: (id: string, paused: boolean) => Effect.Effect<void, Conflict | NotOwner | StorageError>
    /** Stores an invalidation for the network to roll back. */
    readonly rewind: (id: string, what: NewInvalidation) => Effect.Effect<void, Conflict | NotOwner | StorageError>
    /** The network's supervisor in this process, which may be on standby. */
    readonly supervisor: (network: string) => Effect.Effect<Supervisor, Conflict>
    /** Like `supervisor`, but first waits for a network that is starting. Use it for an operator's command. */
    readonly claimed: Supervisors["claimed"]
    /** Waits briefly until new networks have fixed their starts, and changes of lists their heads. */
    readonly untilBoundariesFixed: Effect.Effect<void>
    /** Stops all replays before the process shuts down. */
    readonly endReplays: Effect.Effect<void>
    /** Starts the networks; until then changes are stored and nothing runs. */
    readonly start: Effect.Effect<void>
  }
>()("blockwatcher/Engine") {
  static readonly layer = (
    settings: EngineSettings,
    publicUrl?: string,
  ): Layer.Layer<Engine, StorageError, Storage | Holds | Plugins | FeedHub | Egress | Secrets> =>
    Layer.effect(Engine, makeEngine(settings, publicUrl))
}

/** How long to wait for fibers that still run after the drain. */
const CLOSE_MS = 2_000

const makeEngine = Effect.fnUntraced(function* (settings: EngineSettings, publicUrl: string | undefined) {
  const storage = yield* Storage
  const plugins = yield* Plugins
  const holds = yield* Holds
  const context = yield* Effect.context<Storage | Plugins | FeedHub | Egress | Secrets>()
  // A separate scope, so that everything in it is closed after the drain, regardless of when it was added.
  const scope = yield* Scope.make()
  yield* Effect.addFinalizer((exit) =>
    Effect.gen(function* () {
      // Detached, so that an uninterruptible fiber cannot block the shutdown.
      const closing = yield* Effect.forkDetach(Scope.close(scope, exit))
      yield* Effect.timeoutOption(Fiber.await(closing), CLOSE_MS)
    }),
  )
  const isDestination = (id: string): boolean => {
    const module = sinks.get(id)?.definition.module
    return module !== undefined && plugins.sink(module)?.destination === true
  }
  const catalog: Catalog = new Catalog(
    isDestination,
    (network) => pluginOfNetwork(plugins, network),
    (a, b) => nameOneChain(plugins, a, b),
  )
  const sinks = yield* makeSinkRegistry(storage.outbox?.standIn).pipe(Scope.provide(scope))
  const messages = catalogMessages(catalog, plugins, storage, publicUrl)
  const holder = makeHolder()
  holds.useLedgers(() => networksWithLedger({ catalog, sinks }))

  const sourcePluginOf = (network: string) => {
    const definition = catalog.networks.get(network)?.definition
    return definition && plugins.source(definition.module)
  }

  const journalDepthOf = (network: string): number =>
    catalog.networks.get(network)?.definition.journalDepth ??
    sourcePluginOf(network)?.journalDepth ??
    settings.journalDepth

  const secondarySources = yield* makeSecondarySources(catalog, (network, node, wanted) =>
    Effect.suspend(
      () => supervisors.get(network)?.source()?.source.spareRequests?.(node, wanted) ?? Effect.succeed(null),
    ),
  ).pipe(Scope.provide(scope))

  const supervisors: Supervisors = makeSupervisors(catalog, scope, (network, own) =>
    makeSupervisor({
      network,
      holder,
      catalog,
      sinks,
      holds,
      messages,
      drainTimeoutMs: settings.drainTimeoutMs,
      journalDepth: () => journalDepthOf(network),
      reloadMonitors: Effect.map(
        Effect.suspend(() => storage.monitorProgress([network])),
        (progress) => applyProgress(catalog, progress, (id) => id === network),
      ),
      sync: Effect.andThen(holds.refreshIfOutdated, () => writer.sync),
      onGone: (sink, reason) => pauses.gone(sink, reason),
      retention: Effect.map(catalog.monitors.revisions.load(storage), () => ({
        journalDepth: journalDepthOf(network),
        keepFrom: catalog.lists.keepFrom(network),
        deferralKey: sourcePluginOf(network)?.deferralKey,
        feedRetention: settings.feedRetention,
        isCritical: (_, match) => catalog.monitors.revisions.severityOf(network, match) === "critical",
        actionRetention: settings.actionRetentionMs,
      })),
    }).pipe(
      Scope.provide(own),
      Effect.provideService(UsePeer, secondarySources.usePeer),
      Effect.provideContext(context),
    ),
  )
  yield* Effect.addFinalizer(() => supervisors.stopAll)

  const storePause = (id: string, paused: string | null) => writer.commit({ pauseSinks: [{ id, paused }] })
  const pauses = makeSinkPauses(sinks, storePause, (pause) => writer.asServer(pause), scope)
  const riskLog = new PaymentRiskLog()
  const parts: EngineParts = { storage, plugins, catalog, sinks, pauses, supervisors, secondarySources, riskLog, holds }
  connectStandIn(parts)
  const writer: Writer = yield* makeWriter(parts)
  yield* forgetNewDatabase(parts, { isStart: true })
  const deletions = yield* makeDeletions(parts, writer)
  for (const job of engineJobs(parts, writer, deletions)) yield* Effect.forkIn(job, scope)
  yield* Effect.forkIn(pruneAuditLog(storage, settings.auditRetentionMs ?? AUDIT_RETENTION_MS), scope)
  yield* Effect.forkIn(maskAuditLog(storage, plugins), scope)

  const putOnly = (set: CheckedSet, seeds: ReadonlyArray<SeedRecord>) =>
    put(parts, writer, set, seeds, NOTHING_DELETED, (take) => take([]))

  /** Lets a network read although it repeats the matches of the monitors that have moved to it. */
  const allowRepeats = Effect.fnUntraced(function* (id: string) {
    const held = [...catalog.seeds.moves.held].flatMap(([monitor, { network }]) => (network === id ? monitor : []))
    yield* putOnly(
      EMPTY_SET,
      held.map((monitor) => heldMoveRecord(monitor, null)),
    )
    for (const monitor of held)
      yield* Effect.logWarning(`network ${id} is resumed, and delivers matches of monitor ${monitor} again`)
  })

  const pauseNetwork = Effect.fnUntraced(function* (id: string, paused: boolean) {
    // Whoever ends an operator's pause may not have seen the fault of a move.
    const endsHold = !paused && catalog.pausedByMoves.has(id) && !(yield* storage.pipeline(id))?.paused
    yield* (yield* supervisors.claimed(id)).pause(paused)
    if (endsHold) yield* writer.exclusively(allowRepeats(id))
    // Not only those of its monitors: it may have undelivered rows for any sink.
    if (!paused) for (const sink of failedSinks(parts)) yield* writer.withLock(retry(parts, "sink", sink))
  })

  const pauseSink = Effect.fnUntraced(function* (id: string, paused: string | null) {
    yield* pauses.set(id, paused)
    if (paused === null) yield* retry(parts, "sink", id)
    yield* supervisors.refresh(catalog.networksOfSink(id))
  })

  return Engine.of({
    catalog,
    feedRetention: settings.feedRetention,
    sinks,
    plugins,
    holds,
    messages,
    publicUrl,
    monitorProblems: new MonitorProblems(parts),
    secondarySources,
    scope,
    activity: (network) => supervisors.get(network)?.activity(),
    journalDepth: journalDepthOf,
    exclusively: writer.exclusively,
    asServer: writer.asServer,
    sync: writer.sync,
    put: putOnly,
    putAndDelete: (set, seeds, deleted) =>
      put(parts, writer, set, seeds, deleted, (take) => deletions.whileDeletable(set, deleted, take)),
    checkMoves: (set, deleted) => checkMoves(parts, set, deleted),
    changeLists: writer.commit,
    changeRereads: (network, changes) => Effect.andThen(writer.commit(changes), supervisors.refresh([network])),
    retry: (kind, id) => retry(parts, kind, id),
    ...deletions,
    pauseSink,
    pauseNetwork,
    rewind: (id, what) => Effect.flatMap(supervisors.claimed(id), (supervisor) => supervisor.rewind(what)),
    supervisor: supervisors.running,
    claimed: supervisors.claimed,
    untilBoundariesFixed: Effect.andThen(supervisors.untilStartsFixed, untilListHeadsFound(parts)),
    endReplays: supervisors.endReplays,
    start: holds.noteAllDefinitions.pipe(Effect.andThen(riskLog.logStart(parts)), Effect.andThen(supervisors.start)),
  })
})
