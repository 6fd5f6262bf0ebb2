import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Metric } from "effect"
import { layerSqlite, type Resources, Storage } from "../../../../core/index.ts"
import { connectFile } from "../../../../core/storage/sqlite/connect.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { noArchive } from "../../../../server/devnet/simulated/faults/state.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer as transferLog } from "../../../../server/devnet/simulated/transfer.ts"
import { recorder } from "../../../support/host-sinks.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { databaseFile, resourcesOf, runOver, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor } from "../../../support/wait.ts"
import { startNetwork, transfers } from "../backtest/support.ts"
import { claim } from "../../storage/contract/steps.ts"

const optionsOf = (feed: ScriptedFeed, ...monitors: ReadonlyArray<object>) => ({
  plugins: [scriptedSource(feed)],
  resources: {
    networks: [{ id: "test", module: "scripted", config: {} }],
    monitors: monitors.map((over) => allTransfers(["out"], over)),
    sinks: [recorder("out").sink],
  },
})

const answer = (resources: Resources["Service"], monitor: string, block: number) =>
  Effect.map(resources.explain(monitor, { block }), (all) =>
    all.map(({ verdict, text }) => `${verdict} ${text}`).join("\n"),
  )

describe("explain", () => {
  it.live("explains the blocks of a source that cannot locate, and shows the matches of a full block first", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const many = Array.from({ length: 250 }, (_, i) => transfer(i))
      feed.append([transfer(1), transfer(249)], [{ ...transfer(1), broken: true }], many)
      const runtime = yield* startRuntime(optionsOf(feed, { predicate: "args.value == 249" }))
      const resources = resourcesOf(runtime)
      yield* waitForCheckpoint(runtime, "test", 3)
      assert.strictEqual(
        yield* answer(resources, "all", 1),
        'PREDICATE_FALSE The predicate is false: `args.value == 249` is false (args.value is 1).\nMATCHED It matched. Delivered to "out".',
      )
      assert.match(yield* answer(resources, "all", 2), /^NOT_SELECTED .* block 2\. An event does not decode: /)
      const full = (yield* answer(resources, "all", 3)).split("\n")
      assert.lengthOf(full, 201)
      assert.match(full.slice(-2).join("\n"), /^MATCHED .*\nPREDICATE_FALSE 50 more events are not shown/)
      const refusal = yield* Effect.flip(resources.explain("all", { transaction: "0x1" }))
      assert.include(refusal.message, "cannot find transactions; give a block instead")

      yield* resources.putMonitor(allTransfers(["out"], { predicate: "args.value == 0" }))
      assert.include(
        yield* answer(resources, "all", 1),
        "It matched. That was before the monitor was edited. Delivered",
      )
    }),
  )

  it.live("says that rows are pruned, and does not guess what they held", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append(...Array.from({ length: 20 }, (_, i) => [transfer(i)]))
      const storage = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
      const gate = { type: "threshold", count: 3, windowMs: 2000 }
      const options = { ...optionsOf(feed, {}, { id: "burst", gate }), settings: { journalDepth: 2 } }
      const afterPruning = Effect.fnUntraced(function* (feedRetention: number) {
        const owner = yield* claim(storage, "test")
        while (yield* storage.prune(owner, { journalDepth: 2, feedRetention, actionRetention: 0, limit: 500 })) continue
        yield* storage.release(owner)
        const resources = resourcesOf(yield* runOver(storage, options))
        return [yield* answer(resources, "all", 2), yield* answer(resources, "burst", 2)] as const
      }, Effect.scoped)
      yield* Effect.scoped(Effect.flatMap(runOver(storage, options), (one) => waitForCheckpoint(one, "test", 20)))

      for (const text of yield* afterPruning(1000)) assert.match(text, /^MATCHED It matched\. .*Delivered to "out"/)
      const [plain, gated] = yield* afterPruning(1)
      assert.include(plain, "MATCHED It matches, but the rows of block 2 are pruned")
      assert.include(gated, "what it did is no longer known")
    }),
  )

  it.live("says that a block was skipped, or is before the network's start, and how long an absence has lasted", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain().mine(30, [transferLog(1, 2, 3, 4)]))
      const restoreArchive = node.misbehave(noArchive(5))
      const selector = { kind: "state", every: 1, reads: { x: { balance: addressOf(7) } } }
      const quiet = {
        selector: { ...transfers.selector, address: addressOf(9) },
        gate: { type: "absence", window: "1h" },
      }
      const monitors = [transfers, { ...transfers, id: "state", selector }, { ...transfers, id: "quiet", ...quiet }]
      const { runtime, resources } = yield* startNetwork({ url: node.url, start: 20 }, { monitors })
      yield* waitForCheckpoint(runtime, "net", 30)
      assert.match(
        yield* answer(resources, "m", 10),
        /^MATCHED .*started later, at block 20.*To store .*run `blockwatcher backfill m --from 10`/,
      )
      assert.match(yield* answer(resources, "quiet", 25), /^HELD_BY_GATE The absence was not long enough/)
      yield* waitFor("the block is skipped", resources.monitors, (all) =>
        all.some(({ error }) => error?.includes("skipped")),
      )
      assert.match(yield* answer(resources, "state", 21), /^NOT_SELECTED .*the network skipped block 21.*archive/)
      assert.include((yield* Effect.flip(answer(resources, "state", 10))).message, "block 10 cannot be read now")
      restoreArchive()
      assert.match(yield* answer(resources, "state", 21), /^MATCHED It would match, but the network skipped.*recheck/)
    }),
  )

  it.live("keeps text from a chain harmless, and evaluates the comparisons that && skips", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const name = "@everyone\n\u202eevil.com"
      feed.append([{ name, value: 0n }])
      const predicate = "name.startsWith('x') && args.value != 0 && 1 / args.value > 0"
      const runtime = yield* startRuntime(optionsOf(feed, { selector: { name }, predicate }))
      assert.strictEqual(
        yield* answer(resourcesOf(runtime), "all", 1),
        "PREDICATE_FALSE The predicate is false: `name.startsWith('x')` is false (name is \"[@]everyone \ufffdevil[.]com\"); " +
          "`args.value != 0` is false (args.value is 0); `1 / args.value > 0` fails (args.value is 0).",
      )
    }),
  )

  it.live("changes no row and no metric", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const node = yield* simulatedNode(new SimulatedChain().mine(5, [transferLog(1, 2, 3, 4)]))
      const monitor = { ...transfers, enabled: false, gate: { type: "threshold", count: 2, windowMs: 1 } }
      const { resources } = yield* startNetwork({ url: node.url }, { monitors: [monitor] }, path)
      const { native, orm } = yield* Effect.promise(() => connectFile(path, {}))
      yield* Effect.addFinalizer(() => Effect.promise(() => orm.close(true)))
      const rows = () =>
        ["matches", "deliveries", "gate_hits", "anchors", "source_answers"].flatMap((table) =>
          native.prepare(`SELECT * FROM ${table}`).all(),
        )
      const calls = Effect.map(Metric.snapshot, (all) => all.filter(({ id }) => id.startsWith("blockwatcher_rpc")))
      const before = [rows(), yield* calls]
      assert.match(yield* answer(resources, "m", 3), /^HELD_BY_GATE The gate would hold it: 1 of 2 hits.*is disabled/)
      assert.deepStrictEqual([rows(), yield* calls], before)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )
})
