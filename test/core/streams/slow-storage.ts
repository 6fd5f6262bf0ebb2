/* A runtime whose storage a test can hold up while it runs, to force one order of a race. */
import { Context, Effect, Fiber, Layer, References, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite, Storage } from "../../../core/index.ts"
import type { Owner } from "../../../core/storage/network-row.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import type { SimulatedNode } from "../../../server/devnet/simulated/node.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { resourcesOf } from "../../support/runtime.ts"
import { waitUntil } from "../../support/wait.ts"
import { JOURNAL_DEPTH, type Monitor, type Table } from "./service.ts"

export const startWithSlowStorage = Effect.fnUntraced(function* (
  node: SimulatedNode,
  monitors: ReadonlyArray<Monitor>,
  start: number,
) {
  const stored = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
  const noWait: Effect.Effect<unknown> = Effect.void
  /** What each operation waits for. A test replaces these. */
  const before = { networkSnapshot: noWait, feedPage: noWait, commitBatch: noWait }
  let snapshots = 0
  let owner: Owner | undefined
  const storage: typeof stored = {
    ...stored,
    networkSnapshot: (...input) => {
      snapshots++
      return Effect.andThen(before.networkSnapshot, () => stored.networkSnapshot(...input))
    },
    feedPage: (page) => Effect.andThen(before.feedPage, () => stored.feedPage(page)),
    commitBatch: (writer, ...rest) =>
      Effect.andThen(before.commitBatch, () => stored.commitBatch((owner = writer), ...rest)),
  }
  const config = { chain_id: 1, url: node.url, confirmations: 0, poll_interval_ms: 20, start }
  const layer = Blockwatcher.layer({
    storage: Layer.succeed(Storage, storage),
    plugins: [evmRpc],
    resources: { networks: [{ id: "eth", module: "evm-rpc", config }], monitors },
    settings: { journalDepth: JOURNAL_DEPTH },
  })
  const runtime = yield* Layer.build(Layer.provideMerge(layer, Layer.succeed(References.MinimumLogLevel, "None")))
  const run = Effect.provideContext(runtime)
  const caughtUp = Effect.suspend(() => waitForCheckpoint(runtime, "eth", node.chain.head.number))
  yield* caughtUp

  /** Fills a table. Returns a function that waits until it is live with so many rows. */
  const keep = Effect.fnUntraced(function* (table: Table) {
    const batches = Feed.batches(monitors, { from: 1 })
    const fiber = yield* Effect.forkChild(run(Stream.runForEach(batches, (one) => Effect.sync(() => table.apply(one)))))
    return (rows: number) =>
      waitUntil(`the table is live with ${rows} rows`, () => table.isLive && table.values.length === rows).pipe(
        Effect.raceFirst(Fiber.join(fiber)),
      )
  })

  return {
    ...resourcesOf(runtime),
    before,
    run,
    keep,
    caughtUp,
    feedPosition: Effect.orDie(Effect.map(stored.pipeline("eth"), (pipeline) => pipeline!.feedPosition)),
    /** Waits until a Stream has had a whole round since this began. */
    nextRound: Effect.suspend(() => {
      const enough = snapshots + 2
      return waitUntil("a Stream has looked at its network", () => snapshots >= enough)
    }),
    prune: Effect.gen(function* () {
      const kept = { journalDepth: JOURNAL_DEPTH, feedRetention: 0, actionRetention: 0, limit: 1000 }
      while (yield* stored.prune(owner!, kept));
    }),
  }
})
