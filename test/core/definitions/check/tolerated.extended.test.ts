import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import type { Problem } from "../../../../core/model/problem.ts"
import { SinkPlugin } from "../../../../core/plugin/contract/sink.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"

const scripted = scriptedSource(new ScriptedFeed())
const tolerated = [{ path: "name", message: "is unusual" }]
const picky = { ...scripted, describe: (selector: { name: string }) => ({ ...scripted.describe(selector), tolerated }) }
const sinkWith = (problems: ReadonlyArray<Problem>) =>
  SinkPlugin.make({
    name: "picky",
    config: Schema.Struct({ level: Schema.Int }),
    make: () => Effect.succeed({ timeoutMs: 1_000, deliver: () => Effect.void, problems }),
  })
const sink = sinkWith([{ path: "level", message: "is odd" }])

const networks = [
  { id: "evm", module: "evm-rpc", config: { url: "http://127.0.0.1:1", chain_id: 1 } },
  { id: "test", module: "scripted", config: {} },
]
const each = [{ key: `0x${"1".repeat(40)}` }, { key: `0x${"2".repeat(40)}` }]
const wallets = <Gate>(gate: Gate) => ({
  id: "m",
  network: "evm",
  selector: { kind: "state", each, reads: { gas: { balance: "$key" } } },
  predicate: "reads.gas < 10",
  gate,
  sinks: [],
})

const start = Effect.fnUntraced(function* (options: Partial<Parameters<typeof startRuntime>[0]>) {
  const lines: Array<string> = []
  const logger = Logger.make(({ message, logLevel }) => void (logLevel === "Warn" && lines.push(String(message))))
  const runtime = yield* startRuntime({ plugins: [evmRpc, picky, sink], ...options, startAfter: Effect.never }).pipe(
    Effect.provide(Logger.layer([logger])),
  )
  return { resources: resourcesOf(runtime), log: lines.join("\n") }
})

describe.each([
  { name: "each with edge and no by", monitor: wallets({ type: "edge" }), says: "gate.by: is missing" },
  {
    name: "each with absence and no by",
    monitor: wallets({ type: "absence", window: "1h" }),
    says: "gate.by: is missing",
  },
  {
    name: "a selector that its source only tolerates",
    monitor: { id: "m", network: "test", selector: { name: "Transfer" }, sinks: [] },
    says: "selector.name: is unusual",
  },
])("$name", ({ monitor, says }) => {
  it.live("is refused by the API", () =>
    Effect.gen(function* () {
      const { resources } = yield* start({ resources: { networks } })
      assert.include((yield* Effect.flip(resources.putMonitor(monitor))).message, says)
      assert.isEmpty(yield* resources.monitors)
    }),
  )

  it.live("is refused in a seed, in resources and by apply", () =>
    Effect.gen(function* () {
      const seeds = [{ kind: "monitor" as const, path: "m.json", text: JSON.stringify(monitor) }]
      const seeded = yield* Effect.flip(start({ resources: { networks }, seeds }))
      assert.include(seeded.message, `m.json.${says}`)
      const embedded = yield* Effect.flip(start({ resources: { networks, monitors: [monitor] } }))
      assert.include(embedded.message, `monitors.0.${says}`)
      const { resources } = yield* start({ resources: { networks } })
      assert.include((yield* Effect.flip(resources.applySeeds(seeds))).message, `m.json.${says}`)
    }),
  )
})

it.live(
  "a stored monitor with a mistake runs, and can be disabled or get other sinks, until what it matches changes",
  () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const monitor = { id: "m", network: "test", selector: { name: "Transfer" }, sinks: [] as Array<string> }
      const sinks = [{ id: "s", module: "picky", config: { level: 1 } }]
      const lenient = [evmRpc, scripted, sinkWith([])]
      yield* Effect.scoped(start({ path, plugins: lenient, resources: { networks, sinks, monitors: [monitor] } }))

      const seedsOf = (one: object) => [{ kind: "monitor" as const, path: "m.json", text: JSON.stringify(one) }]
      const withResources = (use: (resources: ReturnType<typeof resourcesOf>) => Effect.Effect<unknown, Error>) =>
        Effect.tap(start({ path }), ({ resources }) => use(resources))
      const ways: ReadonlyArray<(one: typeof monitor) => ReturnType<typeof withResources>> = [
        (one) => start({ path, resources: { networks, sinks, monitors: [one] } }),
        (one) => start({ path, seeds: seedsOf(one) }),
        (one) => withResources((resources) => resources.applySeeds(seedsOf(one))),
        (one) => withResources((resources) => resources.putMonitor(one)),
      ]
      for (const put of ways) {
        const storedAfter = (edit: object) =>
          Effect.scoped(Effect.flatMap(put({ ...monitor, ...edit }), ({ resources }) => resources.monitors))
        assert.deepInclude((yield* storedAfter({ enabled: false }))[0], { enabled: false })
        const [running] = yield* storedAfter({ sinks: ["s"] })
        assert.deepInclude(running, { enabled: true, sinks: ["s"] })
        assert.include(running!.warning, "selector.name: is unusual")
        const changed = { ...monitor, predicate: "true" }
        assert.include((yield* Effect.flip(Effect.scoped(put(changed)))).message, "selector.name: is unusual")
      }
    }),
)

it.live("each with a gate that has by, or that has no alerts, is accepted", () =>
  Effect.gen(function* () {
    const { resources } = yield* start({ resources: { networks } })
    for (const gate of [
      { type: "edge", by: "key" },
      { type: "absence", window: "1h", by: "'all'" },
      { type: "max_once", windowMs: 1_000 },
    ]) {
      assert.strictEqual((yield* resources.putMonitor(wallets(gate))).id, "m")
    }
  }),
)

it.live("an edge gate that is keyed by a changing value is accepted with a warning", () =>
  Effect.gen(function* () {
    const edge = (by: string) => wallets({ type: "edge", by })
    const seeds = [{ kind: "monitor" as const, path: "m.json", text: JSON.stringify(edge("reads.gas")) }]
    const { resources, log } = yield* start({ resources: { networks }, seeds })
    assert.match(log, /monitor m: gate.by: .* never resolve; write "by": "key"/)

    const single = { selector: { kind: "state", reads: { gas: { balance: each[0]!.key } } } }
    const event = {
      selector: { kind: "event", event: "event Debt(uint256 id, uint256 debt)" },
      predicate: "args.debt > 1",
    }
    for (const [monitor, isWarned] of [
      [edge("block.number"), true],
      [edge("reads.gas / 10"), true],
      [{ ...edge("reads.gas"), ...single }, true],
      [{ ...edge("args.debt"), ...event }, true],
      [{ ...edge("args.id"), ...event, predicate: "args.id > 0 && args.debt > 1" }, false],
      [edge("key"), false],
      [edge("'all'"), false],
      [wallets({ type: "max_once", window: "1h", by: "reads.gas" }), false],
    ] as const) {
      const { warning } = yield* resources.putMonitor(monitor)
      assert.strictEqual(String(warning).includes("never resolve"), isWarned, JSON.stringify(monitor))
    }
  }),
)

it.live("a sink's problem is refused everywhere, unless its config is stored already", () =>
  Effect.gen(function* () {
    const path = yield* databaseFile
    const at = (level: number) => ({ id: "s", module: "picky", config: { level } })
    yield* Effect.scoped(start({ path, plugins: [sinkWith([])], resources: { sinks: [at(1)] } }))
    const changed = yield* Effect.flip(Effect.scoped(start({ path, resources: { sinks: [at(3)] } })))
    assert.include(changed.message, "sinks.0.config.level: is odd")

    const { resources, log } = yield* start({ path, resources: { sinks: [at(1)] } })
    assert.include(log, "sink s: level: is odd")
    yield* resources.putSink(at(1))
    assert.deepInclude(yield* Effect.flip(resources.putSink(at(3))), {
      problems: [{ path: "config.level", message: "is odd" }],
    })
  }),
)

describe("a seed is refused as the API would refuse it", () => {
  const MISTYPED = "0x5FbDB2315678afecb367f032d93F642f64180aA3"
  const selector = { kind: "event", event: "event Set(uint8 level)" }
  const monitorWith = (predicate: string) => JSON.stringify({ id: "m", network: "evm", selector, predicate, sinks: [] })
  const urlOf = (url: string) => JSON.stringify({ id: "n", module: "evm-rpc", config: { chain_id: 2, url } })

  it.live.each([
    ["monitor", "m.json", monitorWith("args.level == 256"), /m\.json\.predicate: .*256 can never equal.*; expected/],
    ["list", "l.txt", MISTYPED, /l\.txt: .*wrong checksum; look for a typing error.*\(line 1\)/],
    ["network", "n.json", urlOf("http://127.0.0.1:1/***/v2"), /n\.json\.config\.url: .*write the whole URL/],
    ["network", "n.json", urlOf("http://127.0.0.1:1#x@127.0.0.1:2"), /n\.json\.config\.url: .*percent-encode/],
  ] as const)("%s %#", ([kind, path, text, message]) =>
    Effect.gen(function* () {
      const refused = yield* Effect.flip(start({ resources: { networks }, seeds: [{ kind, path, text }] }))
      assert.match(refused.message, message)
    }),
  )

  it.live("if its new monitor can never equal a member of a list, unless the same change removes that member", () =>
    Effect.gen(function* () {
      const { resources } = yield* start({ resources: { networks, lists: [{ id: "l", values: ["1", "256"] }] } })
      const monitor = { kind: "monitor", path: "m.json", text: monitorWith("args.level in list('l')") } as const
      assert.match((yield* Effect.flip(resources.applySeeds([monitor]))).message, /m\.json\.predicate: .*256/)
      yield* resources.applySeeds([monitor, { kind: "list", path: "l.txt", text: "1" }])
      assert.lengthOf(yield* resources.monitors, 1)
    }),
  )

  it.live("but not for a stored member that its stored monitor can never equal, which is a warning at each start", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const seedsWith = (text: string) => [
        { kind: "monitor", path: "m.json", text: monitorWith("args.level in list('l')") } as const,
        { kind: "list", path: "l.txt", text } as const,
      ]
      yield* Effect.scoped(start({ path, resources: { networks }, seeds: seedsWith("255") }))
      const database = new DatabaseSync(path)
      database.exec("update list_entries set lines = replace(lines, '255', '256')")
      database.close()
      const { log } = yield* start({ path, seeds: seedsWith("256\n1") })
      assert.match(log, /monitor m: predicate: list "l" holds '256'/)
    }),
  )

  it.live("but not for a value that its list has had before, even if the API has removed it", () =>
    Effect.gen(function* () {
      const { resources } = yield* start({ resources: { lists: [{ id: "l", values: [MISTYPED.toLowerCase()] }] } })
      yield* resources.changeList("l", { remove: [MISTYPED.toLowerCase()] })
      yield* resources.applySeeds([{ kind: "list", path: "l.txt", text: `${MISTYPED}\n${each[0]!.key}` }])
      assert.deepStrictEqual((yield* resources.lists)[0]!.values(), [each[0]!.key])
    }),
  )
})
