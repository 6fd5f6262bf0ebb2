import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import {
  Blockwatcher,
  layerPostgres,
  layerSqlite,
  type MemberValues,
  Resources,
  type RuntimeOptions,
  Storage,
} from "../../../core/index.ts"
import { endOf } from "../../../core/model/cursor.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import { StorageError } from "../../../core/storage/error.ts"
import evmRpc, { evmFunction } from "../../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../../plugins/sources/http-json/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { listen } from "../../support/listen.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { databaseFile } from "../../support/runtime.ts"
import { type ScriptedEvent, ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { backtest, networkOf } from "../history/backtest/support.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "../storage/backup/databases.ts"

const start = Effect.fnUntraced(function* (
  database: Layer.Layer<Storage, unknown>,
  options: Omit<RuntimeOptions<never>, "storage">,
  alter: (storage: Storage["Service"]) => Partial<Storage["Service"]> = () => ({}),
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const real = Context.get(yield* Layer.buildWithScope(database, scope), Storage)
  const storage = Layer.succeed(Storage, { ...real, ...alter(real) })
  const egress = { loopback: true, allow: [] }
  const runtime = yield* Layer.buildWithScope(Blockwatcher.layer({ storage, egress, ...options }), scope)
  const resources = Context.get(runtime, Resources)
  const until = (expected: RegExp, id = "m") =>
    waitFor(`${expected}`, resources.monitorValues(id), (members) => expected.test(textOf(members)))
  return { runtime, resources, until, close: Scope.close(scope, Exit.void) }
})

const textOf = ([member]: ReadonlyArray<MemberValues>, series = 0): string =>
  member?.series[series]!.points.map(({ value }) => value ?? "-").join(" ") ?? ""

const blocks = (...values: ReadonlyArray<number>): Array<Array<ScriptedEvent>> =>
  values.map((value) => [{ name: "Level", value: BigInt(value) }])

const level = { id: "m", network: "net", selector: { name: "Level" }, predicate: "args.value < 0", sinks: [] }

const sampling = (feed: ScriptedFeed) => {
  const source = scriptedSource(feed)
  const described: typeof source.describe = (selector) => ({
    ...source.describe(selector),
    samples: true,
    plotted: "args",
  })
  return {
    plugins: [{ ...source, describe: described }],
    resources: { networks: [{ id: "net", module: "scripted", config: { range: 3_000 } }], monitors: [level] },
  }
}

const inMemory = () => layerSqlite({ path: ":memory:" })

describe("the values of a monitor", () => {
  for (const [name, make] of [
    ["SQLite", Effect.map(databaseFile, (path) => () => layerSqlite({ path }))],
    ["PostgreSQL", Effect.map(newDatabase, (url) => () => layerPostgres({ url }))],
  ] as const) {
    it.live(
      `follow a reorg, a restart, a rewind, edits and a deletion on ${name}`,
      () =>
        Effect.gen(function* () {
          const [database, feed] = [yield* make, new ScriptedFeed()]
          feed.append(...blocks(1, 2, 3, 4))
          const first = yield* start(database(), sampling(feed))
          yield* first.until(/^1 2 3 4$/)
          feed.fork(2, "b", [], ...blocks(5, 6))
          yield* waitForCheckpoint(first.runtime, "net", 5)
          yield* first.close

          // Every write is followed by a replacement of the rows.
          const { resources, until } = yield* start(
            database(),
            { plugins: sampling(feed).plugins },
            ({ addValues }) => ({
              addValues: (...args) => Effect.as(addValues(...args), ["m"]),
            }),
          )
          yield* until(/^1 2 5 6$/)
          yield* resources.putMonitor({ ...level, predicate: "args.value < 1" })
          feed.append(...blocks(7))
          yield* until(/^1 2 5 6 7$/)
          assert.strictEqual(textOf(yield* resources.monitorValues("m", { since: 2_000, until: 4_000 })), "2 5")
          yield* resources.pauseNetwork("net")
          yield* resources.rewindNetwork("net", endOf(4))
          yield* until(/^1 2 5$/)

          yield* resources.putMonitor({ ...level, selector: { name: "Other" } })
          assert.isEmpty(yield* resources.monitorValues("m"))
          yield* resources.deleteMonitor("m", { discard: true })
          assert.strictEqual((yield* Effect.flip(resources.monitorValues("m")))._tag, "NotFound")
          yield* resources.putMonitor(level)
          assert.isEmpty(yield* resources.monitorValues("m"))
        }),
      { tags: [name] },
    )
  }

  it.live("take at most 60 rows, however long it runs", () =>
    Effect.gen(function* () {
      const [path, feed] = [yield* databaseFile, new ScriptedFeed()]
      feed.append(...blocks(1, 2))
      // As if the writer had added a row 60 times.
      const { until, close } = yield* start(layerSqlite({ path }), sampling(feed), ({ addValues }) => ({
        addValues: (...args) => Effect.map(Effect.replicateEffect(addValues(...args), 60), (all) => all.at(-1)!),
      }))
      yield* until(/^1 2$/)
      yield* close
      using database = new DatabaseSync(path, { readOnly: true })
      assert.lengthOf(database.prepare("SELECT weight FROM monitor_values").all(), 1)
    }),
  )

  it.live("survive a backup, and a restore into the other database", () =>
    Effect.gen(function* () {
      const [database, restored, feed] = [onSqlite(yield* newPath), yield* onNewPostgres, new ScriptedFeed()]
      feed.append(...blocks(1, 2, 3))
      const first = yield* start(database.storage, sampling(feed))
      yield* first.until(/^1 2 3$/)
      yield* first.close
      yield* restore(restored, yield* backUp(database), "new-generation")
      feed.append(...blocks(4))
      const second = yield* start(restored.storage, { plugins: sampling(feed).plugins })
      yield* second.until(/^1 2 3 4$/)
    }),
  )

  it.live("hold up nothing while they cannot be stored, and are thinned meanwhile", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const disk = { isFull: true, attempts: 0 }
      const full = new StorageError({ operation: "addValues", reason: "the disk is full", retryable: true })
      const { runtime, until } = yield* start(inMemory(), sampling(feed), ({ addValues }) => ({
        addValues: (...args) => (disk.attempts++, disk.isFull ? Effect.fail(full) : addValues(...args)),
      }))
      feed.append(...blocks(9, 1))
      yield* waitUntil("a write has failed", () => disk.attempts > 0)
      feed.append(...blocks(...Array<number>(5_000).fill(9), 7))
      yield* waitForCheckpoint(runtime, "net", 5_003)
      disk.isFull = false
      const [member] = yield* until(/^9 1 (9 )+7$/)
      assert.isAtMost(member!.series[0]!.points.length, 1_000)
    }),
  )

  it.live("have the units of their reads, live and in a backtest, and include a service's numbers", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain({ state: (_, { number }) => (number === 2 ? null : BigInt(number)) }).mine(4)
      const node = yield* simulatedNode(chain)
      const url = yield* listen((_, response) => response.end(`{ "price": 1.5 }`))
      const price = evmFunction({
        signature: "function price() returns (uint256 answer, uint256 updatedAt)",
        run: (_, { block }) => [2n ** 200n + block.number, 1_700_000_000n],
      })
      const reads = {
        assets: {
          address: "$key",
          function: "function totalAssets() view returns (uint256)",
          decimals: 6,
          unit: "USDC",
        },
        coins: { balance: "$key" },
        price: { plugin: "price", decimals: 8, unit: "USD" },
      }
      const selector = { kind: "state", every: 1, each: [{ key: addressOf(0xab) }], reads }
      const { resources, until } = yield* start(inMemory(), {
        plugins: [evmRpc, httpJson, price],
        resources: {
          networks: [
            { ...networkOf({ url: node.url, start: 1 }), names: { [addressOf(0xab)]: "Vault" } },
            { id: "web", module: "http-json", config: { url } },
          ],
          monitors: [
            { ...level, selector, predicate: "reads.coins > 100" },
            { id: "w", network: "web", selector: { fields: { price: { path: "price", type: "double" } } }, sinks: [] },
          ],
        },
      })
      const live = yield* until(/^1 - 3 4$/)
      assert.strictEqual(live[0]!.label, "Vault")
      assert.deepStrictEqual(
        live[0]!.series.map(({ name, decimals, unit }) => `${name} ${decimals} ${unit}`),
        ["assets 6 USDC", "coins 18 ETH", "price.answer 8 USD", "price.updatedAt 0 null"],
      )
      assert.include(textOf(live, 2), `${2n ** 200n + 3n}`)
      assert.deepStrictEqual(yield* resources.monitorValues("m", { key: live[0]!.key! }), live)
      assert.deepStrictEqual((yield* backtest(resources, "m", { from: 1 })).last.values, live)
      yield* until(/^1\.5/, "w")
    }),
  )
})
