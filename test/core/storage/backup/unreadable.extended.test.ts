import { existsSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Storage } from "../../../../core/index.ts"
import { revisionOf } from "../../../../core/model/canonical.ts"
import { resourcesOf, runOver } from "../../../support/runtime.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { A, derive, fileOf, makePlugins, monitorOf, NETWORK, watchOf } from "../../services/watches/stored.ts"
import { backUp, downgradeTo, newPath, onNewPostgres, onSqlite, sql, type TestDatabase } from "./databases.ts"

const serverOf = Effect.fnUntraced(function* (database: TestDatabase, ...watches: ReadonlyArray<{ id: string }>) {
  const storage = Context.get(yield* Layer.build(database.storage), Storage)
  const seeds = [fileOf("network", NETWORK), ...watches.map((watch) => fileOf("watch", watch))]
  return { storage, resources: resourcesOf(yield* runOver(storage, { plugins: makePlugins().plugins, seeds })) }
})

/** Returns the message of a refusal, after checking that the tables stay and that no file was written. */
const refusalOf = Effect.fnUntraced(function* (database: TestDatabase) {
  const format = Effect.map(backUp(database), (copy) => sql(copy, "SELECT name FROM mikro_orm_migrations"))
  const [before, file] = [yield* format, yield* newPath]
  const { message } = yield* Effect.flip(database.downgrade(file))
  assert.deepStrictEqual(yield* format, before)
  assert.isFalse(existsSync(file))
  return message
})

describeEachDatabase("a downgrade of %s", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  it.live("refuses the monitors of a watch that 0.4.0 cannot read, until the step that it names is taken", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const server = serverOf(database, watchOf("w", A))
      const gate = { type: "edge", criticalWhen: "true", incident: A }
      yield* Effect.scoped(Effect.flatMap(server, (one) => derive(one, ["w", A], ["a", "b"], { gate })))
      yield* downgradeTo("0026-seed-bases", database)
      const message = yield* refusalOf(database)
      assert.notInclude(message, "remove gate")
      const [id, ...others] = Array.from(message.matchAll(/deleteWatch\(id: "(.*?)"\)/g), ([, one]) => one!)
      assert.isEmpty(others)
      yield* Effect.scoped(Effect.flatMap(server, ({ resources }) => resources.deleteWatch(id!)))
      assert.strictEqual(yield* downgradeTo("0023-acknowledged", database), "0023-acknowledged")
    }),
  )

  it.live("refuses a watch with an abi, which 0.5.0 cannot load, until that is removed", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const definition = { id: "w", addresses: [{ network: "test", address: A, abi: ["function poke()"] }] }
      const putWatches = [{ definition, revision: revisionOf(definition), canonical: [A] }]
      yield* Effect.scoped(Effect.flatMap(serverOf(database), ({ storage }) => storage.change({ putWatches })))
      yield* downgradeTo("0028-unconfirmed", database)
      assert.include(yield* refusalOf(database), 'remove each abi from the addresses of the watch "w". Make each edit')
      yield* Effect.scoped(Effect.flatMap(serverOf(database), ({ resources }) => resources.putWatch(watchOf("w", A))))
      assert.strictEqual(yield* downgradeTo("0026-seed-bases", database), "0026-seed-bases")
    }),
  )

  it.live("refuses a network with queue_url, which 0.6.0 cannot run", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const definition = {
        id: "evm",
        module: "evm-rpc",
        journalDepth: null,
        config: { safe_service: { queue_url: "env:QUEUE" } },
      }
      const putNetworks = [{ definition, revision: revisionOf(definition) }]
      yield* Effect.scoped(Effect.flatMap(serverOf(database), ({ storage }) => storage.change({ putNetworks })))
      assert.include(yield* refusalOf(database), 'remove config.safe_service.queue_url from the network "evm"')
    }),
  )

  it.live("refuses the monitors of built-in sources that include payment, until that is removed", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const builtIn = ["bitcoin-rpc", "evm-rpc", "solana-rpc"]
      const modules = [...builtIn, "own-source"]
      const put = (including: ReadonlyArray<string>) =>
        Effect.gen(function* () {
          const storage = Context.get(yield* Layer.build(database.storage), Storage)
          for (const id of modules) {
            const network = { id, module: id, journalDepth: null, config: {} }
            const selector = { include: including.includes(id) ? ["payment"] : [] }
            const monitor = { id, network: id, selector, predicate: null, gate: null, sinks: [], enabled: true }
            yield* storage.change({
              putNetworks: [{ definition: network, revision: revisionOf(network) }],
              putMonitors: [
                {
                  definition: monitor,
                  revision: revisionOf(monitor),
                  matchRevision: revisionOf(selector),
                  effectiveFrom: null,
                },
              ],
            })
          }
        }).pipe(Effect.scoped)

      yield* put(modules)
      const message = yield* refusalOf(database)
      for (const id of builtIn) assert.include(message, `remove payment in selector.include from the monitor "${id}"`)
      yield* put(["own-source"])
      assert.strictEqual(yield* downgradeTo("0028-unconfirmed", database), "0028-unconfirmed")
    }),
  )

  it.live("deletes the derived monitors of a preset that 0.5.0 lacks, and its notes of repeated matches", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      yield* Effect.gen(function* () {
        const server = yield* serverOf(database, watchOf("w", A))
        yield* derive(server, ["w", A], ["kept", "setting"])
        const { derivations, monitors } = yield* server.storage.resources
        const state = { monitors: { kept: { preset: "funds-leaving" }, setting: { preset: "setting-changed" } } }
        const skipped = [{ subject: "repetition", reason: "it repeats another", from: 1, to: 1, count: 1 }]
        const own = { ...monitors[0]!, definition: { ...monitors[0]!.definition, id: "own" }, skipped }
        yield* server.storage.change({ putMonitors: [own], putDerivations: [{ ...derivations[0]!, state }] })
      }).pipe(Effect.scoped)
      const file = yield* newPath
      yield* downgradeTo("0026-seed-bases", database, file)
      const stored = "SELECT id, coalesce(skipped, '') LIKE '%repetition%' AS repeats FROM monitors ORDER BY id"
      assert.deepInclude(sql(file, stored), { id: "own", repeats: 1 })
      const downgraded = yield* backUp(database)
      assert.deepStrictEqual(sql(downgraded, stored), [
        { id: "kept", repeats: 0 },
        { id: "own", repeats: 0 },
      ])
      assert.deepStrictEqual(sql(downgraded, "SELECT derivation ->> 'monitors' AS ids FROM derivations"), [
        { ids: '["kept"]' },
      ])
    }),
  )

  it.live("refuses gates and sinks that the release would not start with, also disabled ones", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const put = (gates: Record<string, object | null>, resets?: boolean) =>
        Effect.gen(function* () {
          const { resources } = yield* serverOf(database)
          yield* resources.putSink({
            id: "chat",
            module: "people",
            config: { id: "chat" },
            ...(resets !== undefined && { resets }),
          })
          for (const [id, gate] of Object.entries(gates))
            yield* resources.putMonitor({ ...monitorOf(id), gate, enabled: false, sinks: [] })
        }).pipe(Effect.scoped)

      yield* put({ a: { type: "edge", criticalWhen: "true" }, b: { type: "max_once", window: "1h", incident: "x" } })
      yield* downgradeTo("0026-seed-bases", database)
      assert.include(yield* refusalOf(database), 'remove gate.critical_when from "a"; remove gate.incident from "b"')

      yield* put({ a: { type: "edge" }, b: { type: "max_once", window: "1h" } }, false)
      yield* downgradeTo("0007-rules", database)
      assert.include(yield* refusalOf(database), 'remove the edge gate from "a"; remove resets from the sink "chat".')

      yield* put({ a: null })
      assert.strictEqual(yield* downgradeTo("0006-events", database), "0006-events")
    }),
  )
})
