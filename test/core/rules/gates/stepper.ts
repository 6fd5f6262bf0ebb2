import { Effect, Fiber, Result, Schema } from "effect"
import { compileMonitor } from "../../../../core/definitions/compile/monitor.ts"
import { CheckpointTracker } from "../../../../core/flow/delivery/checkpoint-tracker.ts"
import { matchView } from "../../../../core/history/feed/view.ts"
import { Lists } from "../../../../core/flow/lists/lists.ts"
import { MonitorLists } from "../../../../core/flow/lists/monitor-lists.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { repeatOf } from "../../../../core/model/gate.ts"
import { MonitorDefinition } from "../../../../core/model/resource.ts"
import { NetworkMetrics } from "../../../../core/flow/ownership/metrics.ts"
import { type NetworkFault, OwnedNetwork } from "../../../../core/flow/ownership/owned-network.ts"
import { NetworkStatus } from "../../../../core/flow/ownership/status.ts"
import type { RetryingStorage } from "../../../../core/flow/ownership/until-stored.ts"
import type { StaleBatch } from "../../../../core/flow/pipeline/stale-batch.ts"
import { InterestVersions } from "../../../../core/flow/pipeline/interest-versions.ts"
import { NetworkMonitors } from "../../../../core/flow/pipeline/monitors.ts"
import { makeProcessor, type Processor } from "../../../../core/flow/pipeline/processor.ts"
import { NotOwner } from "../../../../core/storage/error.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { lease } from "../../storage/builders.ts"
import { type Reading, TimedChain } from "./chain.ts"
import { standingPage } from "../../storage/standing.ts"

/**
 * A network's processor on the real storage, driven step by step, so that a test decides where batches end and after
 * which transaction the process dies.
 */
export const makeStepper = Effect.fnUntraced(function* (network: string, monitors: ReadonlyArray<object>) {
  const storage = yield* Storage
  const chain = new TimedChain()
  const definitions = monitors.map((monitor, i) =>
    Schema.decodeUnknownSync(MonitorDefinition)({
      id: `${network}-${i}`,
      network,
      selector: { samples: true },
      sinks: [],
      ...monitor,
    }),
  )
  const active = definitions.map((definition) =>
    Result.getOrThrow(compileMonitor(chain.plugin, definition, new MonitorLists(new Lists(), network))),
  )
  const interests = new InterestVersions(() => ({}))
  interests.replace(active)
  let committed = endOf(0)
  const putMonitors = storage.change({
    putMonitors: definitions.map((definition, i) => ({
      definition,
      revision: "1",
      matchRevision: active[i]!.compiled.matchRevision,
      effectiveFrom: committed,
    })),
  })
  yield* putMonitors
  const owner = yield* storage.claim(network, lease())
  yield* storage.begin(owner, committed)

  let commitsLeft = Infinity
  const unlessDead = <A, E>(write: Effect.Effect<A, E>): Effect.Effect<A, E | NotOwner> =>
    commitsLeft-- > 0 ? write : Effect.fail(new NotOwner({ network }))
  const open = Effect.gen(function* () {
    const processor = yield* makeProcessor({
      tracker: new CheckpointTracker(),
      checkpoints: { wake: () => {}, stored: () => Effect.void, flush: Effect.void, run: Effect.void },
      freeCapacity: () => null,
      dispatch: () => Effect.void,
      committed: () => committed,
      onCommitted: (cursor) => void (committed = cursor),
    })
    processor.useSource(chain)
    return { processor, fiber: yield* Effect.forkScoped(processor.run) }
  }).pipe(
    // Without sinks, the processor uses nothing else of it.
    Effect.provideService(OwnedNetwork, {
      network,
      owner,
      storage: {
        ...storage,
        commitBatch: (...input) => unlessDead(storage.commitBatch(...input)),
        commitLate: (...input) => unlessDead(storage.commitLate(...input)),
      } as RetryingStorage,
      status: new NetworkStatus(),
      metrics: new NetworkMetrics(network, yield* Effect.context<never>()),
      onPublished: (_position: number) => Effect.void,
    } as OwnedNetwork["Service"]),
    Effect.provideService(NetworkMonitors, {
      interests,
      currentOf: () => undefined,
      sinksOf: () => [],
      ownSinksOf: () => [],
      isCritical: () => false,
      repeatOf: (monitor) => repeatOf(definitions.find(({ id }) => id === monitor)!.gate),
      isDestination: () => false,
      confirmationsOf: () => 0,
      networkWait: () => 0,
      suspended: () => [],
      sinceOf: () => undefined,
      silencesAt: () => null,
      hasSink: () => true,
      isEffective: () => true,
      effectiveFrom: () => endOf(0),
      onEffective: () => {},
      onWaiting: () => {},
      onPredicateFailure: () => {},
    }),
  )
  let running: { processor: Processor; fiber: Fiber.Fiber<void, NetworkFault | StaleBatch> } = yield* open
  const restart = Effect.gen(function* () {
    yield* Fiber.interrupt(running.fiber)
    committed = (yield* storage.pipeline(network))!.committed!
    running = yield* open
  })
  const allCommitted = Effect.suspend(() => Effect.raceFirst(running.processor.allCommitted, Fiber.join(running.fiber)))
  /** Hands something to the processor. It dies and restarts if that takes more than `commits` transactions, and returns false. */
  const send = Effect.fnUntraced(function* (
    hand: (processor: Processor) => Effect.Effect<void>,
    commits: number = Infinity,
  ) {
    commitsLeft = commits
    yield* hand(running.processor)
    return yield* allCommitted.pipe(
      Effect.as(true),
      Effect.catchTag("NotOwner", () => Effect.as(restart, false)),
    )
  })

  return {
    chain,
    definitions,
    putMonitors,
    restart,
    committed: () => committed,
    interests,
    storedRecords: storage.records(network, { after: null, limit: 10_000 }),
    send,
    /** Reads up to a block. */
    read: (
      to: number = chain.head,
      {
        commits,
        isSeen,
      }: { readonly commits?: number; readonly isSeen?: (reading: Reading, monitor: string) => boolean } = {},
    ) => send(({ emit }) => emit(chain.batch(committed, to, interests.current, isSeen)), commits),
    late: (found: Reading) =>
      send(({ late }) => late(chain.batch(endOf(0), committed.primary, interests.current, (one) => one === found))),
    /** Removes the blocks after a block, and rolls back in small steps. */
    reorganise: Effect.fnUntraced(function* (after: number) {
      chain.blocks.length = after + 1
      yield* storage.invalidate(owner, { from: endOf(after), cause: "test" })
      while (!(yield* storage.retract(owner, 10)).done);
      yield* storage.rewind(owner, 1000)
      yield* restart
    }),
    prune: Effect.fnUntraced(function* (journalDepth: number) {
      yield* storage.checkpoint(owner, committed)
      while (yield* storage.prune(owner, { journalDepth, feedRetention: 1e9, actionRetention: 0, limit: 20 }));
    }),
    /** The matches that are not retracted, in the order of the feed. */
    matches: Effect.map(standingPage(storage, { network, after: 0, limit: 100_000 }), (items) =>
      items.flatMap((item) => (item.kind === "match" ? [matchView(item)] : [])),
    ),
  }
})
