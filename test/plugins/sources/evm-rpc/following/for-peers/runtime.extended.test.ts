import { writeFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope, Stream } from "effect"
import { lacksBlock } from "../../../../../../server/devnet/simulated/faults/heights.ts"
import { noArchive } from "../../../../../../server/devnet/simulated/faults/state.ts"
import { badGateway } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitForState } from "../../../../../support/network.ts"
import { temporaryFolder } from "../../../../../support/process.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { monitorOf } from "../../sampling/watch.ts"
import { EVENTS, GENESIS, MEMBERS, one, READS, SAMPLES, twoChains } from "./support.ts"

const plain = monitorOf("plain", { kind: "event", event: TRANSFER })

describe("a read on another network", () => {
  it.live("waits for its confirmations, holds no other monitor, and survives a restart without old state", () =>
    Effect.gen(function* () {
      const { net, base, netNode, receiver, start, pairs } = yield* twoChains()
      const monitors = [
        monitorOf("events", EVENTS),
        monitorOf("samples", SAMPLES),
        monitorOf("members", MEMBERS),
        plain,
      ]
      const options = { path: `${yield* temporaryFolder}/rows.db`, base: { confirmations: 3 } }
      net.mine(2, one)
      base.mine(15)
      const scope = yield* Scope.fork(yield* Effect.scope)
      const first = yield* Scope.provide(start(monitors, options), scope)
      yield* first.reached(2)
      yield* waitUntil("block 1 is read", () => pairs("events").length === 1 && pairs("samples").length === 2)
      assert.lengthOf(receiver.of("plain"), 2)
      const tested = yield* Effect.flip(first.resources.testMonitor(monitors[0], 2))
      assert.include(tested.message, 'network "base" has not confirmed a block after')
      assert.deepStrictEqual([yield* first.errorOf("events"), yield* first.errorOf("samples")], [null, null])
      assert.deepStrictEqual(pairs("events"), [[1, 6]])
      yield* Scope.close(scope, Exit.void)

      net.mine(1)
      netNode.misbehave(noArchive(1))
      const { runtime, resources, reached } = yield* start(
        [...monitors, { ...plain, id: "own", network: "base" }],
        options,
      )
      yield* waitForState(runtime, "RUNNING", "base")
      yield* resources.pauseNetwork("base")
      yield* reached(3)
      base.mine(7)
      yield* waitUntil("all members are read", () => receiver.of("members").length === 7)
      yield* waitUntil("all are read", () => pairs("events").length === 2 && pairs("samples").length === 4)
      assert.deepStrictEqual(pairs("events").at(-1), [2, 12])
      assert.deepStrictEqual(
        receiver.of("samples").map(({ reads, previous }) => `${reads.here} ${reads.there} ${previous?.reads.there}`),
        ["0 0 undefined", "1 6 0", "2 12 6", "3 18 12"],
      )
    }),
  )

  it.live("does not hold up the past of a list's new value for the other monitors of that list", () =>
    Effect.gen(function* () {
      const { net, base, receiver, start } = yield* twoChains()
      const { resources, reached } = yield* start([plain])
      yield* resources.putList({ id: "wallets", values: [addressOf(3)] })
      const listed = { kind: "event", event: TRANSFER, args: { to: { list: "wallets" } } }
      yield* resources.putMonitor(monitorOf("waits", { ...listed, reads: READS }))
      yield* resources.putMonitor(monitorOf("deposits", listed))
      yield* reached(net.mine(1).head.number)
      yield* reached(net.mine(1, [transfer(1, 2, 3, 1), transfer(1, 2, 4, 2)]).head.number)
      yield* resources.changeList("wallets", { add: [addressOf(4)], since: new Date(GENESIS * 1000) })
      yield* waitUntil("both deposits are found", () => receiver.of("deposits").length === 2)
      assert.isEmpty(receiver.of("waits"))
      base.mine(20)
      yield* waitUntil("the waiting monitor has both", () => receiver.of("waits").length === 2)
    }),
  )

  it.live("costs requests only for events that could still match, and shares them", () =>
    Effect.gen(function* () {
      const { net, base, baseNode, receiver, start, pairs } = yield* twoChains()
      base.mine(200)
      const predicate = "args.value >= 5 && reads.here % 2 == 0 && reads.there > 0"
      const { resources, reached } = yield* start([plain])
      yield* reached(net.mine(1, one).head.number)
      assert.strictEqual(baseNode.requests, 0)
      yield* resources.putMonitor(monitorOf("m", EVENTS, { predicate }))
      const matched = (count: number) => waitUntil(`${count} match`, () => pairs("m").length === count)
      yield* reached(net.mine(3, one).head.number)
      // The first reads also test the node.
      for (const count of [1, 2]) yield* Effect.andThen(reached(net.mine(2, one).head.number), matched(count))

      const before = baseNode.requests
      yield* reached(net.mine(2, [transfer(1, 2, 3, 4)]).head.number)
      yield* reached(net.mine(1, one).head.number)
      net.mine(1, [...one(7), ...one(8), ...one(9)])
      yield* matched(5)
      assert.deepStrictEqual(pairs("m").at(-1), [12, 72])
      assert.strictEqual(baseNode.requests - before, 2, "one to find the block, and one to read it")
      assert.lengthOf(receiver.of("plain"), 14)
    }),
  )

  it.live("shows an outage of the other network, gives nothing up, and follows its new definition and secret", () =>
    Effect.gen(function* () {
      const { net, base, baseNode, networkOf, start, pairs } = yield* twoChains()
      base.mine(50)
      baseNode.misbehave(badGateway())
      const { resources, reached, errorOf } = yield* start([monitorOf("m", EVENTS), monitorOf("s", SAMPLES)])
      yield* reached(net.mine(2, one).head.number)
      const error = yield* waitFor("the error", errorOf("m"), (text) => text !== null)
      assert.match(error!, /waited for more than 5 s, because network "base" cannot be read: .*502/)
      yield* waitFor("that of the samples", errorOf("s"), (text) => text === error)
      assert.isNull((yield* resources.networks).find(({ id }) => id === "net")!.error)

      const [second, third] = [yield* simulatedNode(base), yield* simulatedNode(base)]
      const file = `${yield* temporaryFolder}/url`
      writeFileSync(file, second.url)
      yield* resources.putNetwork(networkOf("base", { url: `file:${file}` }))
      yield* waitUntil("both match", () => pairs("m").length === 2)
      yield* waitFor("the error ends", errorOf("m"), (text) => text === null)
      second.misbehave(badGateway())
      writeFileSync(file, third.url)
      net.mine(1, one)
      yield* waitUntil("the third matches", () => pairs("m").length === 3)
    }),
  )

  it.live("asks another node if the first lacks the block after that of its time", () =>
    Effect.gen(function* () {
      const { net, base, baseNode, start, pairs } = yield* twoChains()
      net.mine(1, one)
      base.mine(300)
      baseNode.misbehave(lacksBlock(7))
      const urls = [baseNode.url, (yield* simulatedNode(base)).url]
      yield* start([monitorOf("events", EVENTS)], { base: { urls, start: 300 } })
      yield* waitUntil("it matches", () => pairs("events").length > 0)
      assert.deepStrictEqual(pairs("events"), [[1, 6]])
    }),
  )

  it.live("names the other network if it has no value, or if its state is gone", () =>
    Effect.gen(function* () {
      const { net, base, baseNode, start } = yield* twoChains({ state: () => null })
      net.mine(1, one)
      base.mine(300)
      baseNode.misbehave(noArchive(5))
      const { errorOf } = yield* start([monitorOf("events", EVENTS), monitorOf("samples", SAMPLES)])
      const shows = (id: string, part: string) => waitFor(part, errorOf(id), (text) => text?.includes(part) === true)
      yield* shows("events", 'reads.there has no value on network "base": it reverted')
      yield* shows("events", 'no node of network "base" has the state of the time of block 1')
      yield* shows("samples", 'on network "base", no node has the state any more')
    }),
  )

  it.live("holds no other monitor beyond the journal, also while catching up, and a backtest waits", () =>
    Effect.gen(function* () {
      const { net, base, receiver, start, pairs } = yield* twoChains()
      net.mine(400, (number) => (number % 50 === 0 ? one(number) : []))
      const { resources, reached } = yield* start([monitorOf("m", EVENTS), plain], { journalDepth: 60 })
      yield* reached(400)
      assert.lengthOf(receiver.of("plain"), 8)

      const waits: Array<string | null> = []
      const backtest = yield* resources.backtest("m", { from: 0, to: 400 }).pipe(
        Stream.tap((item) => Effect.sync(() => item._tag === "BacktestProgress" && waits.push(item.waitingFor))),
        Stream.filter(({ _tag }) => _tag !== "BacktestProgress"),
        Stream.runCollect,
        Effect.forkScoped,
      )
      yield* waitUntil("the backtest waits", () => waits.some((text) => text?.includes('"base" has no block after')))
      base.mine(2401)
      yield* waitUntil("all match", () => pairs("m").length === 8)
      assert.deepStrictEqual(pairs("m").at(-1), [400, 2400])
      assert.deepStrictEqual(
        (yield* Fiber.join(backtest)).map((item) => item._tag === "BacktestMatch" && item.match.id),
        [...receiver.held].flatMap(([id, { monitor }]) => (monitor === "m" ? [id] : [])),
      )
    }),
  )

  it.live("can be of any kind, also with a transaction, and is null before the other chain began", () =>
    Effect.gen(function* () {
      const { net, base, receiver, start } = yield* twoChains({ timestampOf: (number) => GENESIS + 20 + number })
      const there = { network: "base" }
      const reads = {
        balance: { ...there, balance: "$to" },
        earlier: { ...there, balance: "$to", blocks_ago: 3 },
        nonce: { ...there, nonce: "$to" },
        slot: { ...there, storage: "$to", slot: 0, type: "uint256" },
      }
      net.mine(2, one)
      base.mine(10)
      yield* start([monitorOf("m", { kind: "transaction", to: addressOf(1), reads })])
      yield* waitUntil("both match", () => receiver.of("m").length === 2)
      assert.deepStrictEqual(
        receiver.of("m").map((event) => Object.values(event.reads)),
        [
          [null, null, null, null],
          ["1004", "1001", "1004", "1004"],
        ],
      )
    }),
  )

  it.live("works in both directions at once", () =>
    Effect.gen(function* () {
      const { net, base, start, pairs } = yield* twoChains()
      const reads = { ...READS, there: { ...READS.there, network: "net" } }
      const limited = { requests_per_second: 200 }
      yield* start([monitorOf("a", SAMPLES), monitorOf("b", { ...SAMPLES, every: 5, reads }, { network: "base" })], {
        net: limited,
        base: limited,
      })
      net.mine(2)
      base.mine(11)
      yield* waitUntil("both are read", () => pairs("a").length === 2 && pairs("b").length === 3)
      assert.deepStrictEqual([...pairs("a"), ...pairs("b")].join(" "), "0,0 1,6 0,0 5,0 10,1")
    }),
  )
})

describe("a monitor that reads another network", () => {
  it.live("is refused with the correct form, and keeps that network from being deleted", () =>
    Effect.gen(function* () {
      const { networkOf, baseNode, start } = yield* twoChains()
      const { resources } = yield* start([monitorOf("m", SAMPLES)])
      const mempool = { module: "evm-mempool", config: { url: baseNode.url, chain_id: 8453 } }
      yield* resources.putNetwork({ id: "pool", ...mempool })
      const refusal = (change: Effect.Effect<unknown, { readonly message: string }>) =>
        Effect.map(Effect.flip(change), ({ message }) => message)
      const reading = (networks: ReadonlyArray<string>, more = {}) => {
        const reads = Object.fromEntries(networks.map((network, i) => [`r${i}`, { balance: addressOf(1), network }]))
        return refusal(resources.putMonitor(monitorOf("new", { kind: "state", reads }, more)))
      }
      const others = "the other evm-rpc networks are: base"
      assert.include(yield* reading(["bsae"]), `selector.reads.r0.network: network "bsae" does not exist; ${others}`)
      assert.include(yield* reading(["pool"]), `network "pool" is read by evm-mempool; ${others}`)
      assert.include(yield* reading(["net"]), "is the monitor's own network; leave network out")
      assert.include(yield* reading(Array.from({ length: 17 }, (_, i) => `n${i}`)), "the limit is 16")
      assert.include(yield* reading(["base"], { gate: { type: "absence", window: "1h" } }), "use the gate edge")

      assert.include(yield* refusal(resources.deleteNetwork("base")), "is read by the monitors m")
      assert.include(yield* refusal(resources.putNetwork({ id: "base", ...mempool })), "these monitors read it: m")
      const files = (...networks: ReadonlyArray<"net" | "base">) => [
        { kind: "monitor" as const, path: "monitors/m.json", text: JSON.stringify(monitorOf("m", SAMPLES)) },
        ...networks.map((id) => ({
          kind: "network" as const,
          path: `networks/${id}.json`,
          text: JSON.stringify(networkOf(id)),
        })),
      ]
      const pruning = resources.applySeeds(files("net"), { prune: true })
      assert.include(yield* refusal(pruning), 'network "base" cannot be pruned: it is used by monitor m')
      yield* resources.deleteMonitor("m", { discard: true })
      yield* resources.deleteNetwork("base")
      yield* resources.applySeeds(files("net", "base"))
    }),
  )
})
