import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { type SeedFile, Seeds } from "../../../../core/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import log from "../../../../plugins/sinks/log/index.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"

const [A, B, C, D] = ["1", "2", "3", "4"].map((digit) => `0x${digit.repeat(40)}`) as [string, string, string, string]
const config = (key: string) => ({ chain_id: 1, url: `http://127.0.0.1:1/${key}`, abi_services: false })
const NETWORK = { id: "n", module: "evm-rpc", config: config("revoked") }
const MONITOR = { id: "m", network: "n", title: "Old", selector: { kind: "block" }, predicate: "block.number > 1" }
const ROUTE = { id: "r", match: {}, sinks: ["log"] }
const entry = (address: string, more = {}) => ({ network: "n", address, ...more })
const WATCH = { id: "w", addresses: [entry(A), entry(B)] }

type Changes = Partial<Record<"network" | "monitor" | "route" | "watch", object>>

const filesWith = (changes: Changes, isGenerated = true): ReadonlyArray<SeedFile> =>
  Object.entries({
    network: NETWORK,
    sink: { id: "log", module: "log", config: {} },
    monitor: MONITOR,
    route: ROUTE,
    watch: WATCH,
  }).map(([kind, seed]) => ({
    kind: kind as SeedFile["kind"],
    path: `${kind}.json`,
    text: JSON.stringify({ ...seed, ...changes[kind as keyof Changes] }),
    isGenerated,
  }))

const start = Effect.fnUntraced(function* (path: string) {
  const runtime = yield* startRuntime({ path, plugins: [evmRpc, log], startAfter: Effect.never })
  const resources = resourcesOf(runtime)
  const stored = (kind: keyof Changes) =>
    Effect.map(resources.exportSeed(kind, kind[0]!), ({ definition }) => definition as Record<string, any>)
  return { resources, stored, apply: Context.get(runtime, Seeds).apply }
})

describe("edits through the API", () => {
  it.live("survive what commands change in files, also while the server is down", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const rotated = yield* Effect.scoped(
        Effect.gen(function* () {
          const { resources, apply } = yield* start(path)
          yield* apply(filesWith({}))
          yield* resources.putNetwork({
            ...NETWORK,
            config: { ...config("new"), confirmations: 3 },
            names: { [A]: "Mine" },
          })
          yield* resources.putMonitor({ ...MONITOR, enabled: false, predicate: "block.number > 2" })
          yield* resources.putRoute({ ...ROUTE, match: { severity: ["critical"] } })
          const tuned = entry(A, { presets: { "funds-leaving": { percent: 30 } } })
          yield* resources.putWatch({ id: "w", addresses: [tuned, entry(C)], presets: { paused: false } })
          return (yield* resources.networks)[0]!.config
        }),
      )
      const { resources, stored, apply } = yield* start(path)
      const changes = {
        network: { names: { [A]: "Safe", [B]: "Token" } },
        monitor: { title: "New", predicate: "block.number > 3" },
        route: { faults: true },
        watch: { addresses: [entry(A, { name: "Treasury" }), entry(B), entry(D)] },
      }
      yield* apply(filesWith(changes))
      assert.deepStrictEqual((yield* resources.networks)[0]!.config, rotated)
      assert.deepStrictEqual((yield* stored("network"))["names"], { [A]: "Mine", [B]: "Token" })
      assert.include(yield* stored("monitor"), { title: "New", enabled: false, predicate: "block.number > 2" })
      assert.deepInclude(yield* stored("route"), { faults: true, match: { severity: ["critical"] } })
      const watch = yield* stored("watch")
      assert.deepStrictEqual(watch["presets"], { paused: false })
      assert.sameDeepMembers(watch["addresses"], [
        entry(A, { name: "Treasury", presets: { "funds-leaving": { percent: 30 } } }),
        entry(C),
        entry(D),
      ])

      // What people change in a file still replaces the resource, and leaves a watch.
      const byHand = {
        network: { ...changes.network, explorer: "https://example.com" },
        monitor: { title: "Mine" },
        watch: { addresses: [entry(B)] },
      }
      yield* apply(filesWith(byHand, false))
      assert.notProperty((yield* stored("network"))["config"], "confirmations")
      assert.include(yield* stored("monitor"), { title: "Mine", predicate: "block.number > 1" })
      assert.deepStrictEqual((yield* stored("watch"))["addresses"], [entry(C)])

      yield* resources.deleteWatch("w")
      yield* apply(filesWith({ ...byHand, watch: { addresses: [entry(B), entry(A)] } }, false))
      assert.deepStrictEqual((yield* stored("watch"))["addresses"], [entry(A)])
    }),
  )
})
