import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { SinkPlugin } from "../../../../core/plugin/contract/sink.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"

const scripted = scriptedSource(new ScriptedFeed())
const tolerated = [{ path: "name", message: "is unusual" }]
const picky = { ...scripted, describe: (selector: { name: string }) => ({ ...scripted.describe(selector), tolerated }) }
const sink = SinkPlugin.make({
  name: "picky",
  config: Schema.Struct({ level: Schema.Int }),
  make: ({ level }) =>
    Effect.succeed({
      timeoutMs: 1_000,
      deliver: () => Effect.void,
      problems: [
        level < 0 ? { path: "level", message: "is negative" } : { path: "level", message: "is odd", tolerated: true },
      ],
    }),
})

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

const start = Effect.fnUntraced(function* (options: Parameters<typeof startRuntime>[0]) {
  const lines: Array<string> = []
  const logger = Logger.make(({ message, logLevel }) => void (logLevel === "Warn" && lines.push(String(message))))
  const runtime = yield* startRuntime({ ...options, plugins: [evmRpc, picky, sink], startAfter: Effect.never }).pipe(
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

  it.live("only warns in a seed, in resources and once stored; it can be put again, but not changed", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const seeds = [{ kind: "monitor" as const, path: "m.json", text: JSON.stringify(monitor) }]
      const seeded = yield* start({ resources: { networks }, seeds })
      const embedded = yield* Effect.scoped(start({ path, resources: { networks, monitors: [monitor] } }))
      const { resources, log } = yield* start({ path })
      for (const text of [seeded.log, embedded.log, log]) assert.include(text, `monitor m: ${says}`)

      const [stored] = yield* resources.monitors
      yield* resources.putMonitor({ ...monitor, enabled: false })
      assert.strictEqual((yield* resources.putMonitor(monitor)).revision, stored?.revision)
      assert.include((yield* Effect.flip(resources.putMonitor({ ...monitor, predicate: "true" }))).message, says)
    }),
  )
})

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

it.live("a sink's tolerated problem is refused only by the API, and its other problems everywhere", () =>
  Effect.gen(function* () {
    const at = (level: number) => ({ id: "s", module: "picky", config: { level } })
    const { resources, log } = yield* start({ resources: { sinks: [at(1)] } })
    assert.include(log, "sink s: level: is odd")
    yield* resources.putSink(at(1))
    assert.deepInclude(yield* Effect.flip(resources.putSink(at(3))), {
      problems: [{ path: "config.level", message: "is odd" }],
    })
    assert.include((yield* Effect.flip(start({ resources: { sinks: [at(-1)] } }))).message, "is negative")
  }),
)
