/* A service that keeps a table from `Feed.batches`, on simulated chains, through its releases. */
import { assert } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Logger, Metric, Scope, Stream } from "effect"
import {
  Blockwatcher,
  faults,
  Feed,
  type FeedBatch,
  Storage,
  type StreamOptions,
  type TypedMonitor,
} from "../../../core/index.ts"
import { type Cursor, isAfter } from "../../../core/model/cursor.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import type { Owner } from "../../../core/storage/network-row.ts"
import evmRpc, { evmEvent } from "../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { resourcesOf } from "../../support/runtime.ts"
import type { DATABASES } from "../../support/suites/databases.ts"
import { waitFor } from "../../support/wait.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "../storage/backup/databases.ts"

export const JOURNAL_DEPTH = 8

export type Monitor = TypedMonitor<{ readonly args: { readonly value: bigint } }>

/** A monitor of the transfers of these tokens. */
export const transfersOf = (id: string, tokens: ReadonlyArray<number>, more: object = {}): Monitor =>
  evmEvent({
    id,
    network: "eth",
    address: tokens.map(addressOf),
    event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    sinks: [],
    ...more,
  })

/** The table of the guide, in memory. It refuses a match that it holds, or that is out of order. */
export class Table {
  position: string | null = null
  isLive = false
  readonly batches: Array<FeedBatch<ReadonlyArray<Monitor>>> = []
  #rows: Array<{ readonly id: string; readonly network: string; readonly cursor: Cursor; readonly value: number }> = []

  /** The values of the transfers that it holds, in the order of their arrival. */
  get values(): ReadonlyArray<number> {
    return this.#rows.map(({ value }) => value)
  }

  /** The blocks after which it was told to undo. */
  get undos(): ReadonlyArray<number> {
    return this.batches.flatMap(({ undo }) => undo?.primary ?? [])
  }

  /** Returns false, and changes nothing, if another reader has written since the batch's previous one. */
  apply(batch: FeedBatch<ReadonlyArray<Monitor>>): boolean {
    const { network, undo, matches, previous, position, live } = batch
    if (previous !== this.position) return false
    if (undo !== null) this.#rows = this.#rows.filter((row) => row.network !== network || !isAfter(row.cursor, undo))
    const last = this.#rows.findLast((row) => row.network === network)
    for (const { id, cursor, event } of matches) {
      assert.isTrue(last === undefined || isAfter(cursor, last.cursor), `${event.args.value} is out of order`)
      this.#rows.push({ id, network, cursor, value: Number(event.args.value) })
    }
    this.position = position
    this.isLive = live
    this.batches.push(batch)
    return true
  }
}

interface Options {
  readonly database?: (typeof DATABASES)[number]
  /** More of each network's config. By default a network starts at the head. */
  readonly config?: object
  readonly feedRetention?: number
}

export const makeService = Effect.fnUntraced(function* (options: Options = {}) {
  const database = options.database === "PostgreSQL" ? yield* onNewPostgres : onSqlite(yield* newPath)
  const chains = { eth: new SimulatedChain().mine(2), base: new SimulatedChain({ chainId: 8453 }).mine(2) }
  const nodes = { eth: yield* simulatedNode(chains.eth), base: yield* simulatedNode(chains.base) }
  const testScope = yield* Effect.scope

  /** Starts a release. Its networks are those of its monitors. */
  const launch = Effect.fnUntraced(function* (monitors: ReadonlyArray<Monitor>, more: object = {}) {
    const ids = [...new Set(monitors.map(({ network }) => network as keyof typeof chains))]
    const networks = ids.map((id) => ({
      id,
      module: "evm-rpc",
      config: {
        chain_id: chains[id].chainId,
        url: nodes[id].url,
        confirmations: 0,
        poll_interval_ms: 20,
        ...options.config,
      },
    }))
    const scope = yield* Scope.fork(testScope)
    const stored = Context.get(yield* Layer.buildWithScope(Layer.fresh(database.storage), scope), Storage)
    /** The runtime prunes only every ten seconds. To prune at once, a test needs the lease under which it writes. */
    let owner: Owner | undefined
    const storage: typeof stored = {
      ...stored,
      commitBatch: (writer, ...rest) => stored.commitBatch((owner = writer), ...rest),
    }
    const logs: Array<string> = []
    const layer = Blockwatcher.layer({
      storage: Layer.succeed(Storage, storage),
      plugins: [evmRpc],
      resources: { networks, monitors, ...more },
      settings: { journalDepth: JOURNAL_DEPTH, feedRetention: options.feedRetention ?? 100_000 },
    }).pipe(
      Layer.provideMerge(Logger.layer([Logger.make(({ message }) => void logs.push(String(message)))])),
      Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
    )
    const runtime = yield* Layer.buildWithScope(layer, scope)
    const run = Effect.provideContext(runtime)
    const caughtUp = Effect.forEach(ids, (id) => waitForCheckpoint(runtime, id, chains[id].head.number))

    /** The loop of the guide: it opens a new Stream whenever another reader has written. */
    const follow = (table: Table, given: Partial<StreamOptions> = {}, own = monitors) =>
      Stream.suspend(() => Feed.batches(own, { from: 1, after: table.position, ...given })).pipe(
        Stream.runForEachWhile((batch) => Effect.sync(() => table.apply(batch))),
        Effect.forever,
        run,
      )

    /** Follows until the scope of the release closes. `until` fails with the Stream's error. */
    const keep = Effect.fnUntraced(function* (...input: Parameters<typeof follow>) {
      const [table] = input
      table.isLive = false
      const fiber = yield* Effect.forkIn(follow(...input), scope)
      const until = (...values: ReadonlyArray<number>) =>
        waitFor(
          `the table is live with [${values}]`,
          Effect.sync(() => `${table.isLive} ${table.values.toSorted((a, b) => a - b)}`),
          (state) => state === `true ${values}`,
          20_000,
        ).pipe(Effect.raceFirst(Fiber.join(fiber)))
      return { until, stop: Fiber.interrupt(fiber) }
    })

    return {
      ...resourcesOf(runtime),
      runtime,
      storage,
      logs,
      run,
      follow,
      keep,
      caughtUp,
      /** Follows until the table is live with these values, and then stops. */
      catchUp: (table: Table, values: ReadonlyArray<number>, given?: Partial<StreamOptions>) =>
        Effect.flatMap(keep(table, given), ({ until, stop }) => Effect.andThen(until(...values), stop)),
      untilFault: (cause: string, isThere = true) =>
        waitFor(
          `${cause} is ${isThere ? "there" : "gone"}`,
          run(faults),
          (all) => all.some((fault) => fault.cause === cause) === isThere,
          30_000,
        ),
      /** Trims all items before the journal that nothing holds. This release must have stored a block. */
      prune: Effect.gen(function* () {
        const kept = { journalDepth: JOURNAL_DEPTH, feedRetention: 0, actionRetention: 0, limit: 1000 }
        while (yield* storage.prune(owner!, kept));
      }),
      stop: Scope.close(scope, Exit.void),
    }
  })

  return {
    chains,
    nodes,
    chain: chains.eth,
    node: nodes.eth,
    launch,
    start: (...input: Parameters<typeof launch>) => Effect.tap(launch(...input), ({ caughtUp }) => caughtUp),
    /** Mines a block for each value, with a transfer of this token. */
    pay: (token: number, values: ReadonlyArray<number>, chain = chains.eth) => {
      for (const value of values) chain.mine(1, [transfer(token, 8, 9, value)])
    },
    backUp: backUp(database),
    restore: (file: string) => restore(database, file, "new-generation"),
  }
})

export const range = (first: number, last: number): ReadonlyArray<number> =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i)
