import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Metric, Stream } from "effect"
import type { BacktestRange } from "../../../../core/index.ts"
import { withoutCopies } from "../../../../core/services/health/gauges/for-exporters.ts"
import { connectFile } from "../../../../core/storage/sqlite/connect.ts"
import httpJson from "../../../../plugins/sources/http-json/index.ts"
import { readBound } from "../../../../server/cli/commands/backtest/bound.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { pruned } from "../../../../server/devnet/simulated/faults/chain.ts"
import { noArchive } from "../../../../server/devnet/simulated/faults/state.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitUntil } from "../../../support/wait.ts"
import { assertWithin, backtest, recordCalls, type sortItems, startNetwork, transfers } from "./support.ts"

/** Block N has one transfer of N. */
const chainOf = (blocks: number) => new SimulatedChain().mine(blocks, (block) => [transfer(1, 2, 3, block)])

const start = Effect.fnUntraced(function* (blocks: number, config: object = {}) {
  const chain = chainOf(blocks)
  const node = yield* simulatedNode(chain)
  return { chain, node, ...(yield* startNetwork({ url: node.url, ...config })) }
})

const blocksOf = ({ matches }: ReturnType<typeof sortItems>) => matches.map(({ match }) => match.cursor.primary)
const numbers = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i)

describe("a backtest", () => {
  it.live("counts events, hits and matches, groups digests, and words them as the tested monitor says", () =>
    Effect.gen(function* () {
      const { resources } = yield* start(20)
      const gate = { type: "threshold", count: 2, windowMs: 60_000 }
      const monitor = { ...transfers, title: "Unsaved", predicate: "args.value > 15", gate, sinks: ["absent"] }
      const result = yield* backtest(resources, monitor, { from: 11 })
      assert.deepInclude(result.items[0], { scanned: 0, total: 10, fromTime: 1_700_000_132_000 })
      assert.deepInclude(result.items.at(-1), { scanned: 10, to: 20, events: 10, hits: 5, matches: 4, problems: [] })
      assert.deepStrictEqual(blocksOf(result), [16, 17, 18, 19])
      const [a, b, c] = result.matches.map(({ emission }) => emission)
      assert.isTrue(a !== null && a === b && b !== c)
      assert.strictEqual((yield* resources.message(result.matches[0]!.match)).title, "Unsaved")
    }),
  )

  it.live("takes the last confirmed blocks by number or time, and says what is wrong with a range", () =>
    Effect.gen(function* () {
      const { resources, node } = yield* start(300, { confirmations: 10 })
      const quiet = { ...transfers, predicate: "args.value == 0" }
      const rangeOf = (range: BacktestRange) =>
        Effect.map(Stream.runHead(resources.backtest(quiet, range)), (first: any) => [first.value.from, first.value.to])
      assert.deepStrictEqual(yield* rangeOf({ last: 5 }), [286, 290])
      assert.deepStrictEqual(yield* rangeOf({ last: "5000" }), [0, 290])
      assert.deepStrictEqual(yield* rangeOf({ last: "30m" }), [141, 290])
      assert.deepStrictEqual(yield* rangeOf({ last: "7d" }), [0, 290])
      const at = (block: number) => 1_700_000_000_000 + block * 12_000
      assert.deepStrictEqual(yield* rangeOf({ since: at(10), until: at(20) }), [10, 20])
      assert.deepStrictEqual(yield* rangeOf({ since: at(10) + 1, until: at(20) - 1 }), [11, 19])
      assert.deepStrictEqual(yield* rangeOf({ since: 0, until: at(999) }), [0, 290])
      const days = { ...(yield* readBound("from", "2023-11-14 22:14")), ...(yield* readBound("to", "2023-11-14")) }
      assert.deepStrictEqual(yield* rangeOf(days), [4, 290])
      assert.include((yield* Effect.flip(readBound("to", "2023-02-30"))).reason, "a day such as")
      for (const [range, expected] of [
        [{ since: at(295) }, "no confirmed block is in this period"],
        [{ since: 0, until: 1 }, "no confirmed block is in this period"],
        [{ since: at(2), until: at(1) }, "swap the times"],
        [{ since: at(2), from: 1 }, "give either from or since"],
        [{ from: 1, to: 295 }, "to: block 295 is not confirmed yet; the newest confirmed block is 290"],
        [{ from: 301 }, "from: block 301 is not on the chain yet"],
        [{ from: 9, to: 3 }, "to: is 3, which is before from (9)"],
        [{ from: -1 }, "from: is -1"],
        [{ last: "a week" }, "expected a number of blocks, such as 5000, or a duration"],
        [{ last: 0 }, "last: is 0"],
        [{ last: 5, from: 1 }, "give either last, or from"],
      ] as const)
        assert.include((yield* Effect.flip(backtest(resources, quiet, range))).message, expected)
      node.misbehave(pruned(280))
      const { last } = yield* backtest(resources, quiet, { last: "7d" })
      assert.deepStrictEqual(last.problems, ["the range starts at block 280, because no node served the one before"])
    }),
  )

  it.live("refuses an unknown or invalid monitor, and a source that cannot read the past", () =>
    Effect.gen(function* () {
      const networks = [{ id: "net", module: "http-json", config: { url: "http://127.0.0.1:9/" } }]
      const resources = resourcesOf(yield* startRuntime({ plugins: [httpJson], resources: { networks } }))
      const why = (monitor: unknown) =>
        Effect.map(Effect.flip(backtest(resources, monitor, { last: 5 })), ({ message }) => message)
      assert.include(yield* why("typo"), 'monitor "typo" does not exist')
      assert.include(yield* why({ ...transfers, network: "other" }), 'network "other" does not exist')
      assert.include(yield* why([]), "give one or more monitors of one network")
      const selector = { fields: { price: { path: "price", type: "string" } } }
      assert.include(yield* why({ ...transfers, selector }), "http-json cannot read the past")
    }),
  )

  it.live("reports a failing predicate, and samples whose state is gone", () =>
    Effect.gen(function* () {
      const { resources, node } = yield* start(30)
      const failing = yield* backtest(resources, { ...transfers, predicate: "10 / (args.value % 10) > 4" }, { from: 1 })
      assert.deepStrictEqual(blocksOf(failing), [1, 2, 11, 12, 21, 22])
      assert.strictEqual(failing.last.failures, 3)
      assert.match(failing.last.problems[0]!, /^the predicate failed, first in block 10: /)
      node.misbehave(noArchive(5))
      const reads = { x: { balance: addressOf(1) } }
      for (const selector of [
        { kind: "state", every: 1, reads },
        { ...transfers.selector, reads },
      ]) {
        const result = yield* backtest(resources, { ...transfers, selector }, { from: 21 })
        assert.isNotEmpty(result.skipped)
        assert.include(result.skipped[0]!.reason, "archive node")
        const skipped = result.skipped.flatMap(({ from, to }) => numbers(from, to))
        assert.deepStrictEqual([...skipped, ...blocksOf(result)], numbers(21, 30))
      }
    }),
  )

  it.live("fails if a reorg replaces what it has reported", () =>
    Effect.gen(function* () {
      const { resources, chain, node } = yield* start(100, { max_block_range: 10 })
      let isReplaced = false
      node.fault = (method, [block]) => {
        if (isReplaced || method !== "eth_getBlockByNumber" || Number(block) !== 80) return undefined
        isReplaced = true
        return void chain.reorg(95, { logs: "same" })
      }
      const error = yield* Effect.flip(backtest(resources, transfers, { from: 1 }))
      assert.match(error.message, /a reorg replaced block \d+ during the backtest; run it again/)
    }),
  )

  it.live("changes no row, sink or metric of the network", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(chainOf(100))
      const path = yield* databaseFile
      let delivered = 0
      const monitors = [{ ...transfers, sinks: ["mine"], predicate: "args.value % 2 == 0", gate: { type: "edge" } }]
      const sinks = [{ id: "mine", deliver: () => Effect.sync(() => void delivered++) }]
      const config = { url: node.url, start: 91, poll_interval_ms: 3_600_000 }
      const { runtime, resources } = yield* startNetwork(config, { monitors, sinks }, path)
      yield* waitForCheckpoint(runtime, "net", 100)
      const { native, orm } = yield* Effect.promise(() => connectFile(path, {}))
      yield* Effect.addFinalizer(() => Effect.promise(() => orm.close(true)))
      const tables = native.prepare("SELECT name FROM sqlite_master WHERE type = 'table'").all() as Array<any>
      const rows = () => tables.map(({ name }) => native.prepare(`SELECT * FROM "${name}"`).all())
      // Only the lease, the age of the head, the runs of periodic jobs and the timing of the storage change by themselves,
      // and the time of a sink's last delivery is stored up to a second late.
      // The copies of the state's gauges for exporters follow a timer too.
      const ownMetrics = Effect.flatMap(Metric.MetricRegistry, (registry) =>
        Effect.provideService(Metric.snapshot, Metric.MetricRegistry, withoutCopies(registry)),
      )
      const state = Effect.map(ownMetrics, (metrics) => ({
        rows: JSON.stringify(rows(), (key, value) => (/^lease|^delivered_at$/.test(key) ? undefined : value)),
        metrics: metrics.filter(({ id }) => !/storage_operation|head_age|database_size|job_runs/.test(id)),
        delivered,
      }))
      yield* waitUntil("all is settled", () => delivered === 9 && !JSON.stringify(rows()).match(/"(offered|pending)"/))
      const before = yield* state
      node.chain = chainOf(150)
      assert.strictEqual((yield* backtest(resources, "m", { from: 1 })).last.matches, 149)
      assert.deepStrictEqual(yield* state, before)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )

  it.live("runs four at a time, waits for its reader, and ends at once although its node hangs", () =>
    Effect.gen(function* () {
      const { resources, node } = yield* start(3000, { max_block_range: 20 })
      const stalled = yield* Effect.forkChild(
        Stream.runForEach(resources.backtest(transfers, { from: 1 }), () => Effect.never),
      )
      yield* waitUntil("it reads", () => (node.counts.get("eth_getLogs") ?? 0) > 5)
      let hanging = 0
      node.fault = (method, [filter]) => {
        if (method !== "eth_getLogs" || Number(filter.fromBlock) < 2000) return undefined
        hanging++
        return "hang"
      }
      const hung = yield* Effect.forEach([1, 2, 3], () =>
        Effect.forkChild(backtest(resources, transfers, { from: 2000, to: 2005 })),
      )
      yield* waitUntil("three hang", () => hanging >= 3)
      assert.include(
        (yield* Effect.flip(backtest(resources, transfers, { last: 1 }))).message,
        "4 backtests are running",
      )
      assert.isBelow(node.counts.get("eth_getLogs")!, 70)
      yield* Effect.timeout(Fiber.interruptAll([stalled, ...hung]), "1 second")
      assert.lengthOf((yield* backtest(resources, transfers, { from: 5, to: 6 })).matches, 2)
    }),
  )

  it.live("stays within requests_per_second together with the network and another backtest", () =>
    Effect.gen(function* () {
      const chain = chainOf(400)
      const node = yield* simulatedNode(chain)
      const times = recordCalls(node)
      const config = { url: node.url, requests_per_second: 60, max_block_range: 20, poll_interval_ms: 200 }
      const { runtime, resources } = yield* startNetwork(config, { monitors: [transfers] })
      yield* waitForCheckpoint(runtime, "net", 400)
      const run = backtest(resources, "m", { from: 1, to: 300 })
      const both = yield* Effect.forkChild(Effect.all([run, run], { concurrency: 2 }))
      chain.mine(3)
      yield* waitForCheckpoint(runtime, "net", 403)
      assert.isUndefined(both.pollUnsafe())
      for (const result of yield* Fiber.join(both)) assert.deepStrictEqual(blocksOf(result), numbers(1, 300))
      assertWithin(60, times)
    }),
  )

  it.live("shares that limit with inspections", () =>
    Effect.gen(function* () {
      const { node, resources } = yield* start(3, { requests_per_second: 20, poll_interval_ms: 200 })
      node.faults.add({
        name: "no-code",
        says: "has only accounts",
        answer: ({ method }, _, answer) => (method === "eth_getCode" ? { result: "0x" } : answer()),
      })
      const times = recordCalls(node)
      const inspect = (n: number) => resources.inspectAddress("net", addressOf(n))
      yield* Effect.forEach(numbers(101, 124), inspect, { concurrency: "unbounded" })
      assertWithin(20, times)
    }),
  )
})
