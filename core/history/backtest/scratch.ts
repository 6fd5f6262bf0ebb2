import { Context, Deferred, Effect, Layer, type Scope } from "effect"
import type { Conflict } from "../../definitions/error.ts"
import { makeSenders, Senders } from "../../flow/delivery/senders.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import type { Messages } from "../../flow/message/messages.ts"
import { revisionOf } from "../../model/canonical.ts"
import type { Cursor } from "../../model/cursor.ts"
import { repeatOf } from "../../model/gate.ts"
import type { MonitorDefinition, NetworkDefinition } from "../../model/resource.ts"
import { claimNetwork } from "../../flow/ownership/claim-lease.ts"
import { alwaysPresent } from "../../flow/ownership/held-lease.ts"
import { NetworkMetrics } from "../../flow/ownership/metrics.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { NetworkStatus } from "../../flow/ownership/status.ts"
import { retryingStorage } from "../../flow/ownership/until-stored.ts"
import { type ActiveMonitor, InterestVersions } from "../../flow/pipeline/interest-versions.ts"
import { NetworkMonitors } from "../../flow/pipeline/monitors.ts"
import { makePipeline } from "../../flow/pipeline/pipeline.ts"
import { ValueBuffer } from "../../flow/pipeline/values/buffer.ts"
import type { Answers } from "../../plugin/contract/answers.ts"
import type { InterestSet, Source, SourceBatch } from "../../plugin/contract/source.ts"
import { SinkHandle } from "../../flow/sinks/sink-handle.ts"
import type { MatchItem } from "../../storage/feed-item.ts"
import { makeHolder } from "../../storage/holder.ts"
import { layer as layerSqlite } from "../../storage/sqlite/service.ts"
import { Storage } from "../../storage/storage.ts"
import { reorganised } from "./scan.ts"

export interface TestedMonitor {
  readonly definition: MonitorDefinition
  readonly active: ActiveMonitor
}

/** A network's real pipeline, without sinks, on a database in memory that nothing else uses. */
export interface Scratch {
  readonly interests: InterestSet<unknown>
  readonly metrics: NetworkMetrics
  readonly answers: Answers
  readonly values: ValueBuffer
  readonly storage: Storage["Service"]
  /** Matches a batch and applies the gates. Then the new matches can be taken. */
  readonly process: (batch: SourceBatch) => Effect.Effect<void, Conflict>
  /** Takes the next few matches. The result is empty when all are taken. */
  readonly take: Effect.Effect<ReadonlyArray<MatchItem>>
  readonly hashOf: (primary: number) => Effect.Effect<string | null>
  /** Removes the matches, which must have been taken, and the rows that no gate needs any more. */
  readonly prune: Effect.Effect<void>
}

/** The rows of one step, which keeps it to a few ms. */
const STEP = 250

const NO_SINKS: ReadonlyArray<string> = []

const monitorsOf = (
  tested: ReadonlyArray<{ readonly definition: MonitorDefinition; readonly active: ActiveMonitor }>,
  onPredicateFailure: NetworkMonitors["Service"]["onPredicateFailure"],
) => {
  const interests = new InterestVersions(() => ({}))
  interests.replace(tested.map(({ active }) => active))
  const gates = new Map(tested.map(({ definition: { id, gate } }) => [id, gate]))
  const critical = new Set(tested.flatMap(({ definition: { id, severity } }) => (severity === "critical" ? [id] : [])))
  const effective = new Map<object, Cursor>()
  return NetworkMonitors.of({
    interests,
    currentOf: (id) => interests.peek(interests.current.version).get(id),
    sinksOf: () => NO_SINKS,
    ownSinksOf: () => NO_SINKS,
    repeatOf: (id) => repeatOf(gates.get(id)),
    isCritical: (id) => critical.has(id),
    isDestination: () => false,
    confirmationsOf: () => 0,
    networkWait: () => 0,
    suspended: () => [],
    sinceOf: () => undefined,
    silencesAt: () => null,
    hasSink: () => false,
    isEffective: (monitor) => effective.has(monitor),
    effectiveFrom: (monitor) => effective.get(monitor) ?? null,
    onEffective: (monitor, from) => void effective.set(monitor, from),
    onWaiting: () => {},
    onPredicateFailure,
  })
}

/** Opens a `Scratch`. Nothing else can reach its database, so a storage error is a defect. */
export const openScratch = Effect.fnUntraced(function* (options: {
  readonly network: NetworkDefinition
  readonly monitors: ReadonlyArray<TestedMonitor>
  readonly messages: Messages
  readonly start: Cursor
  readonly source: Pick<Source<unknown>, "blockAt">
  readonly onFailure: NetworkMonitors["Service"]["onPredicateFailure"]
  readonly onDoubt?: NetworkMonitors["Service"]["onDoubt"]
}): Effect.fn.Return<Scratch, unknown, Scope.Scope> {
  const network = options.network.id
  const storage = Context.get(yield* Layer.build(layerSqlite(":memory:")), Storage)
  // Gates keep state only for monitors that are stored and enabled.
  yield* storage.change({
    putNetworks: [{ definition: options.network, revision: revisionOf(options.network) }],
    putMonitors: options.monitors.map(({ definition, active }) => ({
      definition: { ...definition, enabled: true },
      revision: revisionOf(definition),
      matchRevision: active.compiled.matchRevision,
      effectiveFrom: null,
    })),
  })
  const { owner, lease } = yield* Effect.provideService(
    claimNetwork(network, makeHolder(), 0, alwaysPresent),
    Storage,
    storage,
  )
  const status = new NetworkStatus()
  const metrics = new NetworkMetrics(network, yield* Effect.context<never>())
  const monitors = { ...monitorsOf(options.monitors, options.onFailure), onDoubt: options.onDoubt }
  const forkGone = yield* Deferred.make<never, Conflict>()
  const values = new ValueBuffer("even")
  const pipeline = yield* makePipeline(
    () => Effect.void,
    ({ block }) => Effect.asVoid(Deferred.fail(forkGone, reorganised(block))),
    values,
  ).pipe(
    Effect.provideServiceEffect(Senders, makeSenders),
    Effect.provideService(OwnedNetwork, {
      network,
      owner,
      lease,
      storage: retryingStorage(storage, status),
      status,
      metrics,
      sinkHandle: SinkHandle.missing,
      messages: options.messages,
      onGone: () => Effect.void,
      onPublished: () => Effect.void,
    }),
    Effect.provideService(NetworkMonitors, monitors),
    Effect.provideService(Storage, storage),
  )
  pipeline.useSource(options.source)
  yield* pipeline.begin(options.start)
  let after = 0

  return {
    interests: monitors.interests.current,
    metrics,
    values,
    storage,
    answers: {
      get: (keys, from, to) => Effect.orDie(storage.answers(network, keys, from, to)),
      before: (key, primary) => Effect.orDie(storage.answersBefore(network, key, primary)),
      put: (answers) => (answers.length === 0 ? Effect.void : Effect.orDie(storage.putAnswers(owner, answers))),
    },
    process: (batch) =>
      Effect.raceAllFirst([
        Effect.andThen(pipeline.emit(batch), pipeline.allCommitted),
        Deferred.await(forkGone),
        Effect.orDie(pipeline.fault),
      ]),
    take: Effect.gen(function* () {
      const page = yield* storage.feedPage({ network, kinds: ["match"], after, limit: STEP })
      after = page.at(-1)?.position ?? after
      return page.filter((item) => item.kind === "match")
    }).pipe(Effect.orDie),
    hashOf: (primary) =>
      storage.anchors(network, primary, 1).pipe(
        Effect.map(([anchor]) => (anchor?.primary === primary ? anchor.hash : null)),
        Effect.orDie,
      ),
    prune: Effect.gen(function* () {
      const kept = { journalDepth: 1, feedRetention: 0, actionRetention: 0, limit: STEP }
      while (yield* storage.prune(owner, kept)) yield* awaitSlice
    }).pipe(Effect.orDie),
  }
}, Effect.orDie)
