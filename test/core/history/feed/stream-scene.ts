/* A runtime on a simulated EVM chain, with the steps that can leave a gap in its feed: trims, restores and deletions. */
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { Blockwatcher, Feed, Storage, type TypedMonitor } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import type { Owner } from "../../../../core/storage/network-row.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { resourcesOf } from "../../../support/runtime.ts"
import type { DATABASES } from "../../../support/suites/databases.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"

export const NETWORK = "local"

/** How many blocks a reorg may drop. The matches of older blocks can be trimmed. */
export const JOURNAL_DEPTH = 4

/** A predicate that every transfer passes. It uses a list, so a Stream cannot read its monitor's matches from the node. */
export const FEED_ONLY = "!(args.from in list('nobody'))"

/** The list of `FEED_ONLY`. */
export const LISTS = [{ id: "nobody", values: [] }]

interface SceneOptions {
  readonly database: (typeof DATABASES)[number]
  readonly monitors: ReadonlyArray<TypedMonitor>
  readonly chain?: SimulatedChain
  /** The network's first block, by default 1. */
  readonly start?: number | "latest"
}

export const startScene = Effect.fnUntraced(function* (options: SceneOptions) {
  const { monitors, chain = new SimulatedChain(), start = 1 } = options
  const database = options.database === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
  const node = yield* simulatedNode(chain)
  const config = { chain_id: chain.chainId, urls: [node.url], confirmations: 0, start, poll_interval_ms: 20 }
  const network = { id: NETWORK, module: "evm-rpc", config }
  const sceneScope = yield* Effect.scope

  /** The runtime prunes only every ten seconds. To prune at once, a test needs the lease under which it writes. */
  let owner: Owner | undefined
  const notingOwner = Layer.effect(
    Storage,
    Effect.map(Storage, (storage) => {
      const commitBatch: typeof storage.commitBatch = (writer, ...rest) =>
        storage.commitBatch((owner = writer), ...rest)
      return { ...storage, commitBatch }
    }),
  )

  const startRuntime = Effect.gen(function* () {
    const scope = yield* Scope.fork(sceneScope)
    const storage = yield* Scope.provide(Layer.build(Layer.provide(notingOwner, database.storage)), scope)
    const layer = Blockwatcher.layer({
      storage: Layer.succeedContext(storage),
      plugins: [evmRpc],
      resources: { networks: [network], lists: LISTS, monitors },
      settings: { journalDepth: JOURNAL_DEPTH },
    })
    const runtime = yield* Scope.provide(Layer.build(layer), scope)
    return { runtime, storage: Context.get(storage, Storage), stop: Scope.close(scope, Exit.void) }
  })
  let running = yield* startRuntime

  /** Stops the runtime, does `meanwhile`, and starts it again. */
  const restart = Effect.fnUntraced(function* <E>(meanwhile: Effect.Effect<unknown, E> = Effect.void) {
    yield* running.stop
    yield* meanwhile
    running = yield* startRuntime
  })

  return {
    chain,
    restart,
    runtime: () => running.runtime,
    resources: () => resourcesOf(running.runtime),
    storage: () => running.storage,
    /** Runs an effect with the feed of the runtime that is running now. */
    withFeed: <A, E>(effect: Effect.Effect<A, E, Feed>) =>
      Effect.suspend(() => Effect.provideService(effect, Feed, Context.get(running.runtime, Feed))),
    caughtUp: Effect.suspend(() => waitForCheckpoint(running.runtime, NETWORK, chain.head.number)),
    /** Trims all items before the journal. The running runtime must have stored a block. */
    trim: Effect.gen(function* () {
      const kept = { journalDepth: JOURNAL_DEPTH, feedRetention: 0, actionRetention: 0, limit: 1000 }
      while (yield* running.storage.prune(owner!, kept));
    }),
    /** Restarts on the tables that release 0.12.0 would have left. */
    upgrade: restart(database.makeOld("0029-owed-work")),
    backUp: backUp(database),
    /** Restores a backup as if the database had been lost. */
    restore: (file: string) => restart(restore(database, file, "new-generation")),
    /** Deletes the monitors and their network, and stores them again. */
    recreateNetwork: Effect.gen(function* () {
      const resources = resourcesOf(running.runtime)
      for (const { id } of monitors) yield* resources.deleteMonitor(id)
      yield* resources.deleteNetwork(NETWORK)
      yield* restart()
    }),
  }
})

export type Scene = Effect.Success<ReturnType<typeof startScene>>
