import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Scope, Stream } from "effect"
import { type Preset, SourcePlugin, SourceRefused } from "../../../core/plugin/index.ts"
import { stateOf, type StoredState } from "../../../core/alarms/watches/state.ts"
import type { JsonObject } from "../../../core/model/fields.ts"
import { evmAddress } from "../../../plugins/shared/evm-address.ts"
import { databaseFile, networkNow, openStorage, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { scriptedSource } from "../../support/scripted-source.ts"
import { waitFor } from "../../support/wait.ts"
import { A, destination, makePlugins, monitorOf, NETWORK, watchOf } from "./stored.ts"

const BLOCK_MS = 600_000
const ID = "test-large"

const times = (count: number, ...values: ReadonlyArray<number>) => Array.from({ length: count }, () => values).flat()

/** Watches an address of a plugin whose preset reports the values above 1, or else 10. Each block has one value. */
const start = Effect.fnUntraced(function* (past: ReadonlyArray<number>, keys: object = {}, presets: object = {}) {
  const { feed, messages, plugins } = makePlugins()
  const mine = (values: ReadonlyArray<number>) => {
    for (const value of values)
      feed.append([{ name: "Paid", value: BigInt(value), time: (feed.blocks.length + 1) * BLOCK_MS }])
  }
  mine(past)
  const preset: Preset = {
    name: "large",
    description: "Large values.",
    parameters: [{ name: "above", description: "the limit", type: "number", default: "1" }],
    wider: [{ above: "10" }],
    misfit: () => null,
    generate: (_, { above }) => {
      const rule = { selector: { name: "Paid" }, predicate: `args.value > ${above}`, ...keys }
      return [{ id: "large", title: "Large", severity: "info", message: "Paid {{ event.args.value }}", ...rule }]
    },
  }
  const node = { isPruned: false, readsOfPast: 0 }
  const scripted = scriptedSource(feed, NETWORK.module)
  const found = { summary: "It is a vault.", kinds: [], proxies: [], abi: null, notes: [], facts: null }
  const plugin = SourcePlugin.make({
    ...scripted,
    resumable: true,
    address: evmAddress,
    presets: Effect.succeed([preset]),
    make: (config) =>
      Effect.map(scripted.make(config), (source) => ({
        ...source,
        head: Effect.sync(() => ({ latest: feed.blocks.length, confirmed: feed.blocks.length })),
        blockAt: (primary: number) => Effect.succeed({ ...feed.anchor(primary), time: primary * BLOCK_MS }),
        inspect: (address: string) => Effect.succeed({ address, ...found }),
        scan: (request: Parameters<typeof source.scan>[0]) => {
          if (request.from > past.length) return source.scan(request)
          node.readsOfPast++
          return node.isPruned ? Stream.fail(new SourceRefused({ reason: "pruned" })) : source.scan(request)
        },
      })),
  })
  // Waits move the server's clock forwards, so that its polls and retries are due at once.
  let skippedMs = 0
  const real = yield* Clock.Clock
  const now = () => real.currentTimeMillisUnsafe() + skippedMs
  const clock = Object.assign(Object.create(real), {
    currentTimeMillisUnsafe: now,
    currentTimeMillis: Effect.sync(now),
  })
  const until = <V, E>(what: string, read: Effect.Effect<V, E>, holds: (value: V) => boolean) =>
    waitFor(what, read, (value) => (skippedMs += 100) > 0 && holds(value))
  const path = yield* databaseFile
  const resources = {
    networks: [{ ...NETWORK, config: { start: past.length + 1 } }],
    // It keeps the network reading while the watch has no monitor.
    monitors: [monitorOf("other")],
    sinks: [destination("chat")],
    routes: [{ id: "all", match: {}, sinks: ["chat"] }],
  }
  const serve = Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const starting = Scope.provide(startRuntime({ path, plugins: [plugin, plugins.at(-1)!], resources }), scope)
    const runtime = yield* Effect.provideService(starting, Clock.Clock, clock)
    return { scope, runtime, resources: resourcesOf(runtime) }
  })
  let server = yield* serve
  const storage = yield* openStorage(path)
  const derivation = Effect.map(storage.resources, ({ derivations }) => derivations[0]!)
  const limit = Effect.suspend(() =>
    Effect.map(server.resources.monitors, (all) => all.find(({ id }) => id === ID)?.predicate?.split(" ")[2]),
  )
  const limitBecomes = (value: string | undefined) => until(`the limit is ${value}`, limit, (one) => one === value)
  const choose = (choices: object) => server.resources.putWatch({ ...watchOf("w", A), presets: { ...choices } })
  const texts = (pattern: RegExp) => messages.map(({ text }) => text).filter((text) => pattern.test(text))
  yield* choose(presets)
  yield* limitBecomes("1")
  return {
    node,
    mine,
    limit,
    limitBecomes,
    choose,
    texts,
    skip: (ms: number) => void (skippedMs += ms),
    beginsAfter: (primary: number) =>
      until("it is in effect", server.resources.monitors, (all) =>
        all.some(({ id, effectiveFrom }) => id === ID && effectiveFrom?.primary === primary),
      ),
    readAll: Effect.suspend(() =>
      until(
        "all is read",
        networkNow(server.runtime, "test"),
        ({ checkpoint }) => checkpoint?.cursor.primary === feed.blocks.length,
      ),
    ),
    told: (pattern: RegExp) => until(`the chat gets ${pattern}`, Effect.void, () => texts(pattern).length > 0),
    nextBacktestIs: (matches: number | undefined) =>
      until("it is backtested", derivation, (one) => stateOf(one).monitors[ID]!.backtestAfter === matches),
    /** Restarts the server. With `former`, it finds no monitor, and this state as release 0.7.0 stored it. */
    restart: Effect.fnUntraced(function* (former?: JsonObject) {
      yield* Scope.close(server.scope, Exit.void)
      if (former !== undefined) {
        const stored = yield* derivation
        const { headWhenAdded: _, ...state } = { ...(stored.state as StoredState), monitors: {}, ...former }
        yield* storage.change({ deleteMonitors: [ID], putDerivations: [{ ...stored, monitors: [], since: {}, state }] })
      }
      server = yield* serve
    }),
  }
})

describe("a plugin's preset in a watch", () => {
  it.live("starts without a backtest, and is widened once it keeps firing, also across a restart", () =>
    Effect.gen(function* () {
      const { node, mine, told, texts, restart, limitBecomes, choose } = yield* start(times(60, 5))
      mine([5, 5, 5, 6])
      yield* told(/Paid 6/)
      assert.strictEqual(node.readsOfPast, 0)
      yield* restart()
      mine([500])
      yield* told(/large gets above=10: with its defaults, it would have fired 60 times/)
      yield* limitBecomes("10")
      mine([7, 600])
      yield* told(/Paid 600/)
      assert.isEmpty(texts(/Paid 7/))
      yield* Effect.andThen(choose({ large: { above: 3 } }), limitBecomes("3"))
      yield* Effect.andThen(choose({}), limitBecomes("10"))
    }),
  )

  it.live("is dropped if no limit helps, but not while the user asks for it", () =>
    Effect.gen(function* () {
      const { node, mine, told, restart, limitBecomes, choose } = yield* start(times(60, 50), {}, { large: true })
      mine([...times(9, 50), 51])
      yield* told(/Paid 51/)
      yield* restart()
      mine([52])
      yield* told(/Paid 52/)
      assert.strictEqual(node.readsOfPast, 0)
      yield* choose({})
      yield* told(/large is left out: it would have fired 60 times/)
      yield* limitBecomes(undefined)
      yield* Effect.andThen(choose({ large: true }), limitBecomes("1"))
      yield* Effect.andThen(choose({}), limitBecomes(undefined))
    }),
  )

  it.live("is neither widened nor dropped by an attack, however long", () =>
    Effect.gen(function* () {
      const { mine, texts, limit, nextBacktestIs } = yield* start(times(60, 0))
      mine(times(60, 5))
      yield* nextBacktestIs(undefined)
      assert.strictEqual(yield* limit, "1")
      assert.isEmpty(texts(/backtests/))
    }),
  )

  it.live.each([
    ["widened", 5, "10"],
    ["dropped", 50, undefined],
  ] as const)("is %s only when its alert has ended", ([, usual, after]) =>
    Effect.gen(function* () {
      const { mine, told, limit, limitBecomes, restart } = yield* start(times(30, usual, 0), { gate: { type: "edge" } })
      mine([usual, 0, usual, 0, 500])
      yield* told(/would have fired 30 times/)
      yield* restart()
      assert.strictEqual(yield* limit, "1")
      mine([0])
      yield* limitBecomes(after)
    }),
  )

  it.live.each([true, false])("stays while its past cannot be read, with one notice (for good: %s)", (isForGood) =>
    Effect.gen(function* () {
      const { node, mine, told, texts, limit, limitBecomes, nextBacktestIs } = yield* start(times(60, 5))
      node.isPruned = true
      mine(times(5, 5))
      yield* told(/large stays as it is. If its messages are harmless/)
      assert.strictEqual(yield* limit, "1")
      node.isPruned = isForGood
      mine(times(75, 5))
      yield* nextBacktestIs(undefined)
      yield* limitBecomes(isForGood ? "1" : "10")
      assert.lengthOf(texts(/stays as it is/), 1)
    }),
  )

  it.live("starts where release 0.7.0 held it back, and is backtested on the blocks before that", () =>
    Effect.gen(function* () {
      const { mine, skip, readAll, beginsAfter, restart, limit, limitBecomes, nextBacktestIs } = yield* start(
        times(10, 0),
      )
      yield* restart({ leftOut: { [ID]: { reason: "", isCounted: true } } })
      mine(times(60, 5))
      yield* readAll
      assert.isUndefined(yield* limit)
      yield* restart({ leftOut: {}, uncounted: ["large"], uncountedSince: { large: 11 } })
      yield* limitBecomes("1")
      mine(times(5, 5))
      yield* beginsAfter(11)
      // This source has no recheck, so the backtest waits until the blocks before the monitor are overdue.
      skip(BLOCK_MS)
      yield* nextBacktestIs(undefined)
      assert.strictEqual(yield* limit, "1")
    }),
  )

  it.live("starts if release 0.7.0 left it out uncounted, with the limit that was counted", () =>
    Effect.gen(function* () {
      const { restart, limitBecomes } = yield* start([0])
      yield* restart({ leftOut: { [ID]: { reason: "", isCounted: false } }, widened: { large: { above: "10" } } })
      yield* limitBecomes("10")
    }),
  )
})
