import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { getAddress } from "viem"
import { faults } from "../../../../../core/index.ts"
import { endOf } from "../../../../../core/model/cursor.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { noArchive } from "../../../../../server/devnet/simulated/faults/state.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { stateAt } from "../../../../../server/devnet/simulated/state.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { metricsBody } from "../../../../../server/http/metrics.ts"
import { waitForState } from "../../../../support/network.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { assetsOf, countingChain, countStateRequests, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

const REVERTED = { error: { code: 3, message: "execution reverted" } }

describe("state monitors in a runtime", () => {
  it.live("100 reads of 20 monitors cost one request per sampled block, and none if no predicate can be true", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(20)
      const node = yield* simulatedNode(chain)
      const counter = countStateRequests(node)
      const blocksRead = new Set<string>()
      node.fault = (method, [, at]) => void (method === "eth_call" && blocksRead.add(at.blockHash))
      const monitors = Array.from({ length: 20 }, (_, i) => {
        const at = (n: number) => addressOf(5 * i + n)
        const reads = {
          a: assetsOf(at(0)),
          b: assetsOf(at(1)),
          c: assetsOf(at(2)),
          d: { balance: at(3) },
          e: { storage: at(4), slot: 0 },
        }
        return monitorOf(`m${i}`, stateOf({ every: 5, reads }), { predicate: "reads.a >= 0 && block.number >= 10" })
      })
      const receiver = new Receiver()
      const { reached } = yield* watch(receiver, { url: node.url, confirmations: 2 }, monitors)
      yield* reached(18)
      chain.mine(2)
      yield* reached(20)
      assert.hasAllKeys(
        blocksRead,
        [10, 15, 20].map((number) => chain.at(number)!.hash),
      )
      assert.strictEqual(receiver.held.size, 60)
      // The first reads also test the node.
      const before = counter.requests
      chain.mine(10)
      yield* reached(30)
      assert.strictEqual(counter.requests - before, 2)
      assert.strictEqual(receiver.held.size, 100)
    }),
  )

  it.live(
    "a restart, a rewind and the return of a fork give the same matches after the node has dropped the state",
    () =>
      Effect.gen(function* () {
        const chain = new SimulatedChain().mine(7)
        const node = yield* simulatedNode(chain)
        const receiver = new Receiver()
        const monitor = monitorOf("m", stateOf({ every: 2, reads: { x: { balance: addressOf(1) } } }))
        const start = watch(receiver, { url: node.url }, [monitor], `${yield* temporaryFolder}/rows.db`)
        const assertCanonical = () => {
          const values = chain.fromGenesis
            .filter(({ number }) => number % 2 === 0)
            .map((block) => `${stateAt(block, { kind: "balance", address: addressOf(1), data: "" })}`)
          assert.deepStrictEqual(
            receiver.of("m").map(({ reads, previous }) => [reads.x, previous?.reads.x]),
            values.map((value, i) => [value, values[i - 1]]),
          )
        }
        yield* Effect.scoped(Effect.flatMap(start, ({ reached }) => reached(7)))
        const [first, fork] = [[...receiver.held], chain.fork()]

        chain.reorg(4, { length: 5 })
        const { reached, resources } = yield* start
        yield* reached(8)
        assertCanonical()

        node.misbehave(noArchive(2))
        chain.switchTo(fork).mine(2)
        yield* reached(9)
        assertCanonical()
        const before = [...receiver.held]
        assert.deepStrictEqual(before.slice(0, 4), first)

        const retracted = receiver.retracted.length
        yield* resources.rewindNetwork("net", endOf(5))
        yield* waitUntil(
          "the replay is delivered",
          () => receiver.retracted.length === retracted + 2 && receiver.held.size === 5,
        )
        assert.deepStrictEqual([...receiver.held], before)
        yield* reached(9)
        assert.deepInclude(yield* resources.recheckNetwork("net", { from: 1, to: 9 }), { found: 0, checked: 9 })
        const [tested] = yield* resources.testMonitor(monitor, 4)
        assert.deepStrictEqual(tested!.event, receiver.held.get(tested!.id)!.event)
      }),
  )

  it.live("a take-over continues the samples and the alert from what the first owner read before it was final", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(8)
      chain.finalized = 3
      const node = yield* simulatedNode(chain)
      const monitors = [
        monitorOf("all", stateOf()),
        monitorOf("edge", stateOf(), { predicate: "reads.x >= 2 && reads.x < 7", gate: { type: "edge" } }),
      ]
      const [expected, receiver] = [new Receiver(), new Receiver()]
      // The checkpoint does not wait for a slow read, which goes on in the background.
      const holds = ({ held }: Receiver, count: number) =>
        waitUntil(`${count} matches are held`, () => held.size >= count)
      yield* Effect.scoped(Effect.andThen(watch(expected, { url: node.url }, monitors), holds(expected, 11)))
      assert.strictEqual(expected.held.size, 11)

      const path = `${yield* temporaryFolder}/rows.db`
      const start = watch(receiver, { url: node.url, confirmations: "finalized" }, monitors, path)
      const scope = yield* Scope.fork(yield* Effect.scope)
      yield* (yield* Scope.provide(start, scope)).reached(3)
      yield* holds(receiver, 5)
      const database = yield* Effect.acquireRelease(
        Effect.sync(() => new DatabaseSync(path, { readOnly: true, timeout: 60_000 })),
        (opened) => Effect.sync(() => opened.close()),
      )
      const early = database.prepare(
        "SELECT DISTINCT answer_key, primary_pos FROM source_answers WHERE primary_pos > 3",
      )
      yield* waitUntil("both monitors have read blocks 4 to 8", () => early.all().length >= 10)
      const second = yield* start
      yield* waitForState(second.runtime, "STANDBY", "net")
      yield* Scope.close(scope, Exit.void)
      node.misbehave(noArchive(1))
      chain.mine(1).finalized = 8
      yield* second.reached(8)
      yield* holds(receiver, 11)
      assert.deepStrictEqual(Object.fromEntries(receiver.held), Object.fromEntries(expected.held))
      assert.isEmpty(receiver.retracted)
    }),
  )

  it.live("shows skipped blocks after a restart, until a rewind or a recheck has read them", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(1)
      const node = yield* simulatedNode(chain)
      const start = watch(
        new Receiver(),
        { url: node.url },
        [monitorOf("m", stateOf())],
        `${yield* temporaryFolder}/rows.db`,
      )
      yield* Effect.gen(function* () {
        const { reached } = yield* start
        yield* reached(1)
        node.misbehave(noArchive(1))
        yield* reached(chain.mine(5).head.number)
      }).pipe(Effect.scoped)
      node.faults.clear()
      yield* Effect.gen(function* () {
        const { reached, resources, monitor } = yield* start
        yield* reached(chain.mine(1).head.number)
        assert.match((yield* monitor("m")).error!, /^4 blocks from 2 to 5 were skipped/)
        yield* resources.rewindNetwork("net", endOf(3))
        yield* reached(chain.mine(1).head.number)
        assert.match((yield* monitor("m")).error!, /^2 blocks from 2 to 3 were skipped/)
        yield* resources.recheckNetwork("net", { from: 2 })
      }).pipe(Effect.scoped)
      assert.isNull((yield* (yield* start).monitor("m")).error)
    }),
  )

  it.live(
    "has one warning after a stop that the node's states do not cover, and another fault if its read then reverts",
    () =>
      Effect.gen(function* () {
        const chain = countingChain().mine(2)
        const node = yield* simulatedNode(chain)
        const start = watch(
          new Receiver(),
          { url: node.url },
          [monitorOf("m", stateOf())],
          `${yield* temporaryFolder}/rows.db`,
        )
        yield* Effect.scoped(Effect.flatMap(start, ({ reached }) => reached(2)))
        node.misbehave(noArchive(128))
        chain.mine(150)
        const { reached, runtime } = yield* start
        yield* reached(152)
        const now = Effect.map(Effect.provideContext(faults, runtime), (all) =>
          all.flatMap(({ kind, cause, code, severity }) => (kind === "monitor" ? `${severity} ${cause} ${code}` : [])),
        )
        const gauges = Effect.map(Effect.provideContext(metricsBody, runtime), (body) =>
          body.split("\n").filter((line) => /^blockwatcher_monitor_(error|gap)/.test(line)),
        )
        const [error, gap] = ["error", "gap"].map((name) => `blockwatcher_monitor_${name}{network="net",monitor="m"} 1`)
        assert.deepStrictEqual(yield* now, ["warning monitor_error samples_skipped"])
        assert.sameMembers(yield* gauges, [error, gap])
        node.fault = (method) => (method === "eth_call" ? REVERTED : undefined)
        chain.mine(1)
        yield* reached(153)
        assert.deepStrictEqual(yield* now, [
          "critical monitor_error selector_failing",
          "warning monitor_error samples_skipped",
        ])
        assert.deepStrictEqual(yield* gauges, [error])
      }),
  )

  it.live("reports a change across readings that revert, also after a restart", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(2)
      const node = yield* simulatedNode(chain)
      const isReverting = (hash: string) => [3, 4].some((number) => chain.at(number)?.hash === hash)
      node.fault = (method, [, at]) => (method === "eth_call" && isReverting(at.blockHash) ? REVERTED : undefined)
      const receiver = new Receiver()
      const predicate = "has(previous.reads.x) && has(reads.x) && reads.x - previous.reads.x > 1"
      const start = watch(
        receiver,
        { url: node.url },
        [monitorOf("m", stateOf(), { predicate })],
        `${yield* temporaryFolder}/rows.db`,
      )
      chain.mine(2)
      yield* Effect.scoped(Effect.flatMap(start, ({ reached }) => reached(4)))
      chain.mine(2)
      yield* (yield* start).reached(6)
      assert.deepStrictEqual(
        receiver.of("m").map(({ reads, previous }) => [previous.reads.x, reads.x]),
        [["2", "5"]],
      )
    }),
  )

  it.live("shows skipped blocks, finds them in a recheck, keeps previous over an edit, and tests any block", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(5)
      const node = yield* simulatedNode(chain)
      const receiver = new Receiver()
      const { reached, resources, monitor } = yield* watch(receiver, { url: node.url }, [monitorOf("m", stateOf())])
      yield* reached(5)
      node.misbehave(noArchive(1))
      chain.mine(3)
      yield* reached(8)
      assert.match((yield* monitor("m")).error!, /^2 blocks from 6 to 7 were skipped: .* archive node/)
      assert.deepStrictEqual(receiver.of("m").at(-1).previous.reads, { x: "5" })
      node.faults.clear()
      assert.strictEqual((yield* resources.recheckNetwork("net", { last: 8 })).found, 2)

      const reads = { renamed: assetsOf(addressOf(0)), added: assetsOf(addressOf(1)) }
      yield* resources.putMonitor(monitorOf("m", stateOf({ reads })))
      chain.mine(1)
      yield* reached(9)
      const edited = receiver.of("m").find(({ block }) => block.number === 9)
      assert.deepStrictEqual(edited.previous.reads, { renamed: "8", added: null })

      const [{ event }]: any = yield* resources.testMonitor(monitorOf("new", stateOf({ every: "60s" })), 7)
      assert.deepStrictEqual([event.reads, event.previous.reads], [{ x: "7" }, { x: "4" }])
    }),
  )

  it.live("samples the members that a list has at each block, and refuses a value that its reads cannot use", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(1)
      const node = yield* simulatedNode(chain)
      const receiver = new Receiver()
      const { reached, resources } = yield* watch(receiver, { url: node.url, start: 1 }, [])
      const [a, b, c] = [0xaa, 0xbb, 0xcc].map((n) => getAddress(addressOf(n))) as [string, string, string]
      yield* resources.putList({ id: "vaults", values: [a, b] })
      yield* resources.putMonitor(monitorOf("m", stateOf({ each: { list: "vaults" } })))
      yield* reached(1)
      assert.include((yield* Effect.flip(resources.changeList("vaults", { add: ["bob"] }))).message, "reads.x.address")
      yield* resources.changeList("vaults", { add: [c], remove: [a] })
      chain.mine(1)
      yield* reached(2)
      assert.deepStrictEqual(
        receiver.of("m").map(({ key, reads, previous }) => [key, reads.x, previous?.reads.x]),
        [
          [a, "170001", undefined],
          [b, "187001", undefined],
          [b, "187002", "187001"],
          [c, "204002", undefined],
        ],
      )
    }),
  )
})
