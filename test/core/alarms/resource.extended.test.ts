import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { type RuntimeOptions, type SeedFile, Seeds } from "../../../core/index.ts"
import { databaseFile, startProcess } from "../../support/runtime.ts"
import { transfer } from "../../support/scripted-network.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import {
  A,
  B,
  C,
  derive,
  destination,
  fileOf,
  makePlugins,
  monitorIds,
  monitorOf,
  NETWORK,
  watched,
  watchOf,
} from "./stored.ts"

const network = fileOf("network", NETWORK)
const file = (id: string, ...addresses: ReadonlyArray<string>) => fileOf("watch", watchOf(id, ...addresses))

const makeWatchStore = Effect.gen(function* () {
  const [path, { plugins, ...parts }] = [yield* databaseFile, makePlugins()]
  const start = Effect.fnUntraced(function* (options: Omit<RuntimeOptions<never>, "storage"> = { seeds: [network] }) {
    const process = yield* startProcess(path, { plugins, ...options })
    return { ...process, seeds: Context.get(process.runtime, Seeds) }
  })
  return { ...parts, start }
})

const refusal = <A, E extends { readonly message: string }>(change: Effect.Effect<A, E>) =>
  Effect.map(Effect.flip(change), ({ message }) => message)

describe("a watch", () => {
  it.live("is refused with the place and the cause of each mistake, and takes pasted addresses", () =>
    Effect.gen(function* () {
      const networks = [
        NETWORK,
        { ...NETWORK, id: "coin", module: "other" },
        { ...NETWORK, id: "plain", module: "scripted" },
      ]
      const { resources } = yield* (yield* makeWatchStore).start({
        resources: { networks, watches: [watchOf("first", C)] },
      })
      const at = (address: string, keys: object = {}) => ({ network: "test", address, ...keys })
      const mistakes: ReadonlyArray<readonly [object, string]> = [
        [
          { addresses: [at(A, { network: "tset" })] },
          'addresses.0.network: network "tset" does not exist; there are: coin, plain, test',
        ],
        [{ addresses: [at(A, { network: "plain" })] }, "scripted, which cannot inspect addresses"],
        [{ addresses: [at("0x12")] }, "addresses.0.address: '0x12' is not an address of owned"],
        [{ addresses: [at(`0xA${A.slice(3)}`)] }, "has a wrong checksum"],
        [
          { addresses: [at(A), at(`eth:${A}`)] },
          `addresses.1.address: ${A} on test is already in this watch, as addresses.0`,
        ],
        [{ addresses: [at(`0x${"C".repeat(40)}`)] }, 'is already in the watch "first"'],
        [{ addresses: [at(A, { name: "n".repeat(101) })] }, "addresses.0.name: has 101 characters"],
        [
          { addresses: [at(A, { presets: { spent: true } })] },
          "addresses.0.presets.spent: is not a preset; there are: funds-leaving",
        ],
        [
          { presets: { "funds-leaving": { pct: 3 } } },
          "presets.funds-leaving.pct: is not a parameter of this preset, which has percent",
        ],
        [
          { presets: { "funds-leaving": { percent: "lots" } } },
          "presets.funds-leaving.percent: 'lots' is not a number",
        ],
        [{ presets: { "funds-leaving": { trusted: [A, "0x12"] } } }, "trusted: '0x12' is not an address of owned"],
        [{ presets: { deposits: true } }, "presets.deposits: a watch is for alarms"],
        [{ presets: { "funds-leaving": 30 } }, "such as { percent: 30 }"],
        [{ addresses: Array.from({ length: 10_001 }, () => at(A)) }, "has 10001 entries; at most 10000"],
      ]
      for (const [keys, text] of mistakes)
        assert.include(yield* refusal(resources.putWatch({ ...watchOf("w", A), ...keys })), text)
      assert.deepStrictEqual(yield* watched({ resources }), ["first c"])

      const { addresses } = yield* resources.putWatch({
        id: "w",
        addresses: [
          at(` eth:${A}`, { name: " ", presets: null }),
          at(`https://scan.example/address/${B}#code`),
          at(C, { network: "coin" }),
        ],
        presets: { spent: false, deposits: false, "funds-leaving": { percent: "30 %", trusted: [B, C] } },
      })
      assert.deepStrictEqual(
        addresses.map(({ address, name }) => [address, name]),
        [A, B, C].map((address) => [address, undefined]),
      )
      assert.include(yield* refusal(resources.deleteNetwork("coin")), 'is used by the watch "w"')
    }),
  )

  it.live("alone changes its monitors, and a shared one goes with the last address, on every server", () =>
    Effect.gen(function* () {
      const store = yield* makeWatchStore
      const [one, other] = [yield* store.start(), yield* store.start()]
      const { putWatch, putMonitor, deleteMonitor, deleteWatch } = one.resources
      yield* putWatch(watchOf("w", A, B))
      yield* putMonitor(monitorOf("own"))
      yield* derive(one, ["w", A], ["a", "owner"])
      yield* derive(one, ["w", B], ["b", "owner"])
      for (const change of [
        putMonitor({ ...monitorOf("a"), enabled: false }),
        one.resources.updateMonitor({ id: "a", enabled: false }),
        deleteMonitor("a"),
        deleteMonitor("a", { discard: true }),
      ])
        assert.include(yield* refusal<unknown, Error>(change), `is derived by the watch "w" for ${A} on test`)
      assert.deepStrictEqual(
        (yield* one.resources.exportSeeds).map(({ id }) => id),
        ["test", "own", "w"],
      )

      yield* putWatch(watchOf("w", B))
      assert.deepStrictEqual(yield* monitorIds(one), ["b", "own", "owner"])
      yield* waitFor("the other server follows", watched(other), (now) => now.join() === "w b b owner")
      yield* deleteWatch("w")
      const stored = yield* one.storage.resources
      assert.deepStrictEqual([stored.monitors.length, stored.watches, stored.derivations], [1, [], []])
      yield* waitFor("the other server follows", monitorIds(other), (ids) => ids.join() === "own")
      yield* other.resources.putMonitor(monitorOf("b"))
    }),
  )

  it.live("takes along the silences that are left without a monitor, and no others", () =>
    Effect.gen(function* () {
      const server = yield* (yield* makeWatchStore).start()
      const { putWatch, putSilence, deleteWatch } = server.resources
      yield* putWatch(watchOf("w", A, B))
      yield* derive(server, ["w", A], ["a"])
      yield* derive(server, ["w", B], ["b"])
      const until = new Date(Date.now() + 3_600_000).toISOString()
      const matches = {
        address: { addresses: [A] },
        monitor: { monitors: ["a"] },
        mistyped: { monitors: ["z"] },
        network: { networks: ["test"] },
        watch: { watches: ["w"] },
      }
      for (const [id, match] of Object.entries(matches)) yield* putSilence({ id, match, until })
      const left = Effect.map(server.resources.silences, (all) => all.map(({ id }) => id))
      yield* putWatch(watchOf("w", B))
      assert.sameMembers(yield* left, ["mistyped", "network", "watch"])
      yield* deleteWatch("w")
      assert.sameMembers(yield* left, ["mistyped", "network"])
    }),
  )

  it.live("goes although its monitors have a backlog, which is delivered, and their alerts end", () =>
    Effect.gen(function* () {
      const { start, feed, down, messages } = yield* makeWatchStore
      const chat = { ...destination("chat"), retry: { initialBackoffMs: 20, maxBackoffMs: 20 } }
      const server = yield* start({ resources: { networks: [NETWORK], sinks: [chat], watches: [watchOf("w", A)] } })
      yield* derive(server, ["w", A], ["a"], { sinks: ["chat"], gate: { type: "edge" } })
      down.add("chat")
      feed.append([transfer(1)])
      yield* waitFor("a backlog", server.storage.countBacklog({ monitor: "a" }), ({ undelivered }) => undelivered > 0)
      yield* server.resources.deleteWatch("w")
      down.clear()
      yield* waitUntil("the alarm and its end", () => messages.length >= 2)
      assert.deepStrictEqual(
        messages.map(({ status }) => status),
        ["firing", "resolved"],
      )
    }),
  )

  it.live("is applied, renamed and pruned with a folder, whose files take monitors back", () =>
    Effect.gen(function* () {
      const server = yield* (yield* makeWatchStore).start()
      const apply = (files: ReadonlyArray<SeedFile>, dryRun = false) =>
        server.resources.applySeeds(files, { prune: true, dryRun })
      yield* apply([network, file("w", A, B)])
      yield* derive(server, ["w", A], ["a", "edited"])
      yield* derive(server, ["w", B], ["b"])
      assert.deepInclude(yield* apply([network, file("w", A, B)]), { changes: [], warnings: [] })
      assert.include(yield* refusal(apply([file("w", A, B)])), 'network "test" cannot be pruned: it is used by')

      const edited = fileOf("monitor", monitorOf("edited"))
      const { warnings } = yield* apply([network, edited, file("renamed", A)], true)
      assert.deepStrictEqual(warnings, [
        `after this change, ${B} is no longer watched, and 1 derived monitor will be deleted`,
        "these monitors have files, so their watches no longer derive them: edited",
      ])
      assert.deepStrictEqual(yield* watched(server), ["w a a edited", "w b b"])
      yield* apply([network, edited, file("renamed", A)])
      assert.deepStrictEqual(yield* watched(server), ["renamed a a"])
      yield* apply([network, edited])
      assert.deepStrictEqual(yield* monitorIds(server), ["edited"])
    }),
  )

  it.live("of a program keeps its monitors when it is renamed, and is pruned with them", () =>
    Effect.gen(function* () {
      const { start } = yield* makeWatchStore
      const run = (watches: ReadonlyArray<object>, prune = false) =>
        start({ resources: { networks: [NETWORK], watches }, prune })
      const first = yield* run([watchOf("w", A)])
      yield* derive(first, ["w", A], ["a"])
      yield* first.close
      const second = yield* run([watchOf("renamed", A)])
      assert.deepStrictEqual([yield* watched(second), yield* second.resources.leftovers], [["renamed a a"], []])
      yield* second.close
      assert.deepStrictEqual(yield* monitorIds(yield* run([], true)), [])
    }),
  )
})

describe("a watch's file", () => {
  const started = Effect.gen(function* () {
    const store = yield* makeWatchStore
    const server = yield* store.start({ seeds: [network, file("w", A)] })
    yield* derive(server, ["w", A], ["a"])
    return { ...store, server }
  })

  it.live("takes the watch along only when it has certainly gone, and brings it back", () =>
    Effect.gen(function* () {
      const { server } = yield* started
      const { apply } = server.seeds
      const text = (content: string): SeedFile => ({ ...file("w"), text: content })
      yield* apply([network, fileOf("watch", watchOf("w", A), "moved")])
      yield* apply([])
      for (const path of ["watches", "watches/old", "watches/w.yaml.bak", "Watches"])
        yield* apply([network], { ignored: [path] })
      for (const content of ["", "id: w"]) yield* refusal(apply([network, text(content)]))
      assert.include(yield* refusal(apply([network, text("id: w\naddresses: [")])), "watches/w.yaml")
      assert.include(
        yield* refusal(apply([network, text(`id: w\nadresses: [{ network: test, address: ${A} }]`)])),
        "adresses",
      )
      yield* refusal(apply([network, fileOf("monitor", { id: "broken" })]))
      assert.deepStrictEqual(yield* watched(server), ["w a a"])

      yield* apply([network], { ignored: ["README.md", "watches/README.md", "abis"] })
      assert.deepStrictEqual(
        [yield* watched(server), yield* monitorIds(server), yield* server.resources.leftovers],
        [[], [], []],
      )
      yield* apply([network, file("w", A)])
      assert.deepStrictEqual(yield* watched(server), ["w a"])
      yield* apply([network, text(`id: w\naddresses:\n  - { network: test, address: 0x${"0".repeat(39)}1, name: 7 }`)])
      assert.deepInclude((yield* server.resources.watches)[0]!.addresses[0], {
        address: `0x${"0".repeat(39)}1`,
        name: "7",
      })
    }),
  )

  it.live("that a server never loaded leaves the watch as a leftover, as does one that the API has added to", () =>
    Effect.gen(function* () {
      const { server, start } = yield* started
      const other = yield* start()
      assert.deepStrictEqual(
        (yield* other.resources.leftovers).map(({ id }) => id),
        ["w"],
      )
      yield* server.resources.putWatch(watchOf("by-api", C))
      yield* server.resources.putWatch(watchOf("w", A, B))
      yield* server.seeds.apply([network])
      assert.deepStrictEqual(yield* watched(server), ["by-api c", "w a a", "w b"])
      yield* server.resources.putWatch({ ...watchOf("w", A), presets: { "funds-leaving": false } })
      yield* server.seeds.apply([network])
      assert.deepStrictEqual(yield* watched(server), ["by-api c", "w a a"], "a put keeps a leftover for good")
    }),
  )

  it.live("may get another id while a server runs or not, and its monitors go on", () =>
    Effect.gen(function* () {
      const { server, start, feed } = yield* started
      feed.append([])
      const running = yield* waitFor(
        "it takes effect",
        server.storage.resources,
        ({ monitors }) => monitors[0]!.effectiveFrom !== null,
      )
      yield* server.seeds.apply([network, file("second", A, B)])
      assert.deepStrictEqual(yield* watched(server), ["second a a", "second b"])
      yield* server.close
      const restarted = yield* start({ seeds: [network, file("third", A)] })
      assert.deepStrictEqual(yield* watched(restarted), ["second b", "third a a"])
      assert.deepStrictEqual((yield* restarted.storage.resources).monitors, running.monitors)
    }),
  )
})
