/* A service with a ledger and an alarm on one network. It runs on the test clock, and can be restarted. */
import { Effect, Metric, Schema } from "effect"
import { TestClock } from "effect/testing"
import { Action, faults, Match, type SinkEvent } from "../../../../../core/index.ts"
import type { SourcePlugin } from "../../../../../core/plugin/index.ts"
import { restore } from "../../../../../core/storage/backup/restore.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { databaseFile, networkNow, startProcess } from "../../../../support/runtime.ts"
import { tickUntil } from "../../../../support/test-clock.ts"
import { backUp, onSqlite, sql } from "../../../storage/backup/databases.ts"
import { downgradeToMissedBlocks } from "../../../storage/downgrade.ts"

const NOW = 1_790_000_000

const blockOf = (event: any): number => Number(event.block.number ?? event.block.slot)

export const ownMetrics = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provideService(test, Metric.MetricRegistry, new Map())

/** Starts the service with its network. The sinks `ledger` and `alarm` and the action `credit` note their matches' blocks. */
export const startService = Effect.fnUntraced(function* (plugin: SourcePlugin<any, any>, config: {}) {
  let path = yield* databaseFile
  const got = { ledger: [] as Array<number>, alarm: [] as Array<number>, credit: [] as Array<number> }
  const sinks = (["ledger", "alarm"] as const).map((id) => ({
    id,
    // They rely on the network's wait alone.
    confirmations: 0,
    deliver: (event: SinkEvent) =>
      Effect.sync(() => got[id].push(event.type === "match" ? blockOf(event.event) : Number.NaN)),
  }))
  const credit = Action.make({
    name: "credit",
    confirmations: 0,
    on: Match.of("deposits", Schema.Struct({ block: Schema.Struct({ number: Schema.Unknown }) })),
    run: ({ event }) => Effect.sync(() => void got.credit.push(blockOf(event.payload))),
  })
  const start = Effect.suspend(() => startProcess(path, { plugins: [plugin], actions: [credit], resources: { sinks } }))
  let running = yield* start
  /** Stops the service, runs `meanwhile`, and starts it again. */
  const restart = Effect.fnUntraced(function* <E = never, R = never>(meanwhile?: Effect.Effect<unknown, E, R>) {
    yield* running.close
    if (meanwhile !== undefined) yield* meanwhile
    running = yield* start
  })
  const putNetwork = (keys: {}) =>
    Effect.suspend(() =>
      running.resources.putNetwork({ id: "net", module: plugin.name, config: { ...config, ...keys } }),
    )
  yield* putNetwork({})
  const faultText = Effect.suspend(() => Effect.provideContext(faults, running.runtime)).pipe(
    Effect.map((all) => all.map(({ severity, cause, text }) => `${severity} ${cause}: ${text}`).join("\n")),
  )
  const network = Effect.suspend(() => networkNow(running.runtime, "net"))
  return {
    got,
    putNetwork,
    faultText,
    resources: () => running.resources,
    checkpoint: Effect.map(network, ({ checkpoint }) => checkpoint?.cursor.primary ?? -1),
    restart,
    /** Restarts it on the tables of 0.13.0. */
    upgrade: restart(Effect.sync(() => sql(path, ...downgradeToMissedBlocks("sqlite")))),
    /** Restarts it on a new database, into which a backup was restored. */
    moveByBackup: restart(
      Effect.gen(function* () {
        const file = yield* backUp(onSqlite(path))
        path = yield* databaseFile
        yield* restore(onSqlite(path), file, "move")
      }),
    ),
    untilGot: (who: keyof typeof got, count: number) =>
      tickUntil(`${who} has ${count} matches`, () => got[who].length >= count),
    untilRead: (block: number) =>
      tickUntil(
        `block ${block} is read`,
        Effect.map(network, ({ checkpoint }) => (checkpoint?.cursor.primary ?? -1) >= block),
      ),
    untilFault: (pattern: RegExp) =>
      tickUntil(
        `a fault matches ${pattern}`,
        Effect.map(faultText, (text) => pattern.test(text)),
      ),
    untilNoFault: (cause: string) =>
      tickUntil(
        `${cause} is over`,
        Effect.map(faultText, (text) => !text.includes(cause)),
      ),
  }
})

/** Starts the service on Base Sepolia, which makes a block every 2 s. Its network begins at block 2001, the next one. */
export const onEvm = Effect.fnUntraced(function* (config: {}) {
  yield* TestClock.setTime(NOW * 1000)
  const chainId = 84_532
  const chain = new SimulatedChain({ chainId, timestampOf: (block) => NOW + (block - 2000) * 2 }).mine(2000)
  const node = yield* simulatedNode(chain)
  const service = yield* startService(evmRpc, { chain_id: chainId, url: node.url, start: 2001, ...config })
  const selector = { kind: "event", address: [addressOf(1)], event: TRANSFER }
  return {
    ...service,
    chain,
    node,
    addAlarm: Effect.suspend(() =>
      service.resources().putMonitor({ id: "alarm", network: "net", selector, sinks: ["alarm"] }),
    ),
    /** Adds the monitor of deposits. Without sinks, the feed is its ledger. */
    addLedger: (...sinks: ReadonlyArray<string>) =>
      Effect.suspend(() =>
        service
          .resources()
          .putMonitor({ id: "deposits", network: "net", selector: { ...selector, include: ["payment"] }, sinks }),
      ),
  }
})
