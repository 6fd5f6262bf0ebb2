/* How a table gets the blocks that the feed lacks, and stays equal to the chain afterwards. */
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Stream } from "effect"
import { Activity, endOf, Feed, MissingHistory } from "../../../core/index.ts"
import { onLogs } from "../../../server/devnet/simulated/faults/answers.ts"
import { noBlockZero } from "../../../server/devnet/simulated/faults/first-block.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { startFront, take as takeChanges } from "../../client/follow/support.ts"
import { created, CREATED, FACTORY } from "../../support/factory.ts"
import { describeEachDatabase } from "../../support/suites/databases.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { JOURNAL_DEPTH, makeService, range, Table, transfersOf } from "./service.ts"

const tokens = [transfersOf("tokens", [1])]

describeEachDatabase("on %s", (database) => {
  it.live("history is neither stored nor sent, and only the last batch is live", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService({ database })
      const sent: Array<unknown> = []
      const sinks = [{ id: "alerts", deliver: (message: unknown) => Effect.sync(() => void sent.push(message)) }]
      chain.mine(60, (block) => range(0, 199).map((i) => transfer(1, 8, 9, block * 200 + i)))
      chain.mine(1)
      const server = yield* start([transfersOf("tokens", [1], { sinks: ["alerts"] })], { sinks })
      const table = new Table()
      const kept = yield* server.keep(table)
      const history = range(3 * 200, 63 * 200 - 1)
      yield* kept.until(...history)
      assert.deepStrictEqual(table.values, history)
      assert.isBelow(table.batches.length, 20)
      assert.strictEqual(
        table.batches.findIndex(({ live }) => live),
        table.batches.length - 1,
      )
      assert.deepInclude(table.batches[0], { previous: null, undo: endOf(-1) })

      pay(1, [99_999])
      yield* kept.until(...history, 99_999)
      yield* waitUntil("the live match is sent", () => sent.length > 0)
      assert.lengthOf(sent, 1)
      assert.lengthOf((yield* server.run(Feed.use((feed) => feed.matches({})))).items, 1)
    }),
  )

  it.live("a reorg is undone exactly, in scanned blocks and in later ones", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService({ database })
      pay(1, [1, 2, 3])
      chain.mine(1)
      const table = new Table()
      const kept = yield* (yield* start(tokens)).keep(table)
      pay(1, [4, 5])
      yield* kept.until(1, 2, 3, 4, 5)
      chain.reorg(1, { length: 2 })
      yield* kept.until(1, 2, 3, 4)
      chain.reorg(5, { length: 6, logs: (block) => (block === 6 ? [transfer(1, 8, 9, 6)] : []) })
      yield* kept.until(1, 2, 6)
      assert.strictEqual(Math.min(...table.undos.slice(1)), 4)
    }),
  )

  it.live("a restore undoes only what the backup lacks", () =>
    Effect.gen(function* () {
      const { start, pay, chain, backUp, restore } = yield* makeService({ database, config: { start: 1 } })
      const table = new Table()
      pay(1, [1, 2])
      const first = yield* start(tokens)
      const backup = yield* backUp
      pay(1, [3])
      yield* Effect.all([first.catchUp(table, [1, 2, 3]), first.stop, restore(backup)])
      chain.reorg(1, { length: 2 })
      pay(1, [4])
      yield* (yield* start(tokens)).catchUp(table, [1, 2, 4])
      assert.deepStrictEqual(table.undos, [-1, 4])
    }),
  )

  it.live("a reader that has stalled past pruning reads on from the node", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService({ database })
      const table = new Table()
      const first = yield* start(tokens)
      pay(1, [1])
      yield* first.catchUp(table, [1])
      pay(1, range(2, 30))
      yield* Effect.all([first.caughtUp, first.prune, first.stop])
      yield* (yield* start(tokens)).catchUp(table, range(1, 30))
      assert.deepStrictEqual(table.undos, [-1])
    }),
  )

  it.live("a match that a recheck finds late is put in its place, although the node still hides it", () =>
    Effect.gen(function* () {
      const { start, pay, node, chain } = yield* makeService({ database, config: { trust_logs: true } })
      const table = new Table()
      const server = yield* start(tokens)
      const kept = yield* server.keep(table)
      const hidden = chain.head.number + 2
      const answer = onLogs((logs) => logs.filter(({ blockNumber }) => Number(blockNumber) !== hidden))
      const hide = () => node.misbehave({ name: "hides", says: "hides the logs of a block", answer })
      const mend = hide()
      pay(1, [1, 2, 3])
      yield* kept.until(1, 3)
      yield* kept.stop
      mend()
      yield* server.recheckNetwork("eth", { from: hidden, to: hidden })
      yield* waitFor(
        "the match is stored",
        server.run(Feed.use((feed) => feed.matches({}))),
        ({ items }) => items.length === 3,
      )
      hide()
      yield* server.catchUp(table, [1, 2, 3])
      assert.deepStrictEqual(table.values, [1, 2, 3])
    }),
  )
})

describe("a table", () => {
  it.live("loses the scanned matches that a reorg drops while it is not read", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService()
      const table = new Table()
      pay(1, [1, 2, 3])
      chain.mine(1)
      const server = yield* start(tokens)
      yield* server.catchUp(table, [1, 2, 3])
      chain.reorg(2, { length: 3 * JOURNAL_DEPTH })
      yield* Effect.all([server.caughtUp, server.prune])
      yield* server.catchUp(table, [1, 2])
    }),
  )

  it.live("gets each match once through a rewind and a backfill", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService()
      const table = new Table()
      pay(1, [1, 2, 3])
      const server = yield* start(tokens)
      const kept = yield* server.keep(table)
      pay(1, range(4, 30))
      yield* kept.until(...range(1, 30))
      yield* server.prune
      yield* server.rewindNetwork("eth", endOf(10))
      pay(1, [31])
      yield* kept.until(...range(1, 31))
      yield* server.backfillMonitor("tokens", { from: 1 })
      yield* waitFor("the backfill is done", server.backfills, ([job]) => job?.state === "DONE")
      pay(1, [32])
      yield* kept.until(...range(1, 32))
    }),
  )

  it.live("has the blocks that its network has skipped to catch up", () =>
    Effect.gen(function* () {
      const { start, pay, chain, node } = yield* makeService({ config: { head_first: true } })
      const table = new Table()
      const first = yield* start(tokens)
      pay(1, [1])
      yield* Effect.andThen(first.catchUp(table, [1]), first.stop)
      pay(1, range(2, 40))
      chain.mine(200)
      const mend = node.misbehave(noBlockZero(100))
      const second = yield* start(tokens)
      yield* second.pauseNetwork("eth")
      mend()
      yield* second.catchUp(table, range(1, 40))
      const stored = yield* second.run(Feed.use((feed) => feed.matches({ first: 100 })))
      assert.lengthOf(stored.items, 1)
    }),
  )

  it.live("has the contracts that a factory created before its first block, in its history and later", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService()
      const table = new Table()
      chain.mine(1, [created(1)])
      pay(1, [1, 2])
      chain.mine(1, [created(2)])
      pay(2, [3])
      chain.mine(100)
      const address = { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } }
      const kept = yield* (yield* start([transfersOf("pools", [], { address })])).keep(table, { from: 5 })
      yield* kept.until(2, 3)
      chain.mine(1, [created(3)])
      for (const token of [1, 2, 3, 4]) pay(token, [10 + token])
      yield* kept.until(2, 3, 11, 12, 13)
    }),
  )

  it.live("is live only once it is current on both networks", () =>
    Effect.gen(function* () {
      const { start, pay, chains, nodes } = yield* makeService()
      const table = new Table()
      pay(1, [1])
      pay(1, [21], chains.base)
      chains.base.mine(1)
      const server = yield* start([...tokens, transfersOf("on-base", [1], { network: "base" })])
      nodes.base.pause()
      const kept = yield* server.keep(table)
      pay(1, [2])
      yield* waitUntil("the first network is read", () => table.values.length === 2)
      assert.isFalse(table.batches.some(({ live }) => live))
      nodes.base.resume()
      yield* kept.until(1, 2, 21)
    }),
  )

  it.live("is not live while its network is paused behind the chain", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService({ config: { start: 1 } })
      const table = new Table()
      pay(1, [1])
      const server = yield* start(tokens)
      yield* server.pauseNetwork("eth")
      pay(1, [2])
      const kept = yield* server.keep(table)
      yield* waitUntil("the stored match is read", () => table.values.length === 1)
      yield* server.resumeNetwork("eth")
      yield* kept.until(1, 2)
      assert.isFalse(
        table.batches.some(
          ({ live }, i) => live && i < table.batches.findIndex(({ matches }) => matches[0]?.event.args.value === 2n),
        ),
      )
    }),
  )

  it.live("is not live while its network catches up after a short outage", () =>
    Effect.gen(function* () {
      const { start, pay, node } = yield* makeService()
      const table = new Table()
      const kept = yield* (yield* start(tokens)).keep(table)
      pay(1, [1])
      yield* kept.until(1)
      const before = table.batches.length
      node.pause()
      pay(1, range(2, 200))
      node.resume()
      yield* kept.until(...range(1, 200))
      const [first, ...later] = table.batches.slice(before).filter(({ live, matches }) => live && matches.length > 0)
      assert.strictEqual(first?.matches.at(-1)!.event.args.value ?? 200n, 200n)
      assert.isEmpty(later)
    }),
  )

  it.live("waits for a node that is down, under a fault, with its progress in the log and in the status", () =>
    Effect.gen(function* () {
      const { start, pay, node, chain } = yield* makeService()
      const table = new Table()
      pay(1, range(1, 40))
      const server = yield* start(tokens)
      node.fault = () => ({ http: { status: 503, body: "" } })
      const kept = yield* server.keep(table)
      const fault = (yield* server.untilFault("stream_stalled")).find(({ cause }) => cause === "stream_stalled")
      assert.match(fault!.text, /the Stream of tokens waits at block 1 of network eth/)
      const [scan] = yield* server.run(Activity.use(({ scans }) => scans))
      expect(scan).toEqual({ network: "eth", monitors: "tokens", block: 0, to: chain.head.number })
      assert.isTrue(server.logs.some((line) => line.includes(`from the node: block 0 of ${chain.head.number}`)))
      node.fault = () => undefined
      yield* kept.until(...range(1, 40))
      yield* server.untilFault("stream_stalled", false)
    }),
  )

  it.live("fails instead of leaving out an event on which its predicate fails", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService()
      pay(1, [2, 0])
      chain.mine(1)
      const server = yield* start([transfersOf("tokens", [1], { predicate: "10 / args.value > 0" })])
      const error = yield* Effect.flip(server.follow(new Table()))
      assert.instanceOf(error, MissingHistory)
      assert.match(error.message, /blocks 4 to 4.*its predicate fails/)
    }),
  )

  it.live("gives GraphQL a position from which it misses nothing", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService()
      const table = new Table()
      pay(1, [1, 2])
      const server = yield* start(tokens)
      pay(1, [3])
      yield* server.catchUp(table, [1, 2, 3])
      pay(1, [4])
      const { url, serve } = yield* startFront
      yield* serve(server.runtime)
      const [change] = yield* takeChanges(1, { url, after: table.position! })
      assert.deepNestedInclude(change, { "match.event.args.value": "4" })
    }),
  )
})

describe("a scan", () => {
  it.live("finds matches that equal the stored ones in every field", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService({ config: { start: 1 } })
      const monitors = [
        transfersOf("tokens", [1], { include: ["transaction"] }),
        transfersOf("large", [1], { predicate: "args.value > 1" }),
      ]
      pay(1, [1, 2, 3])
      const server = yield* start(monitors)
      const [stored, scanned] = [new Table(), new Table()]
      yield* server.catchUp(stored, [1, 2, 2, 3, 3])
      yield* server.catchUp(scanned, [1, 2, 2, 3, 3], { from: 0 })
      const matchesOf = ({ batches }: Table) => batches.flatMap(({ matches }) => matches.map((match) => ({ ...match })))
      assert.deepStrictEqual(matchesOf(scanned), matchesOf(stored))
      assert.match(matchesOf(scanned)[0]!.id, /^[\da-f]{64}$/)
    }),
  )

  it.live("goes only as fast as its reader, while the network's matches keep arriving", () =>
    Effect.gen(function* () {
      const { start, pay, chain, node } = yield* makeService({ config: { max_block_range: 10 } })
      const sent: Array<unknown> = []
      const sinks = [{ id: "alerts", deliver: (message: unknown) => Effect.sync(() => void sent.push(message)) }]
      pay(1, range(1, 3000))
      chain.mine(1)
      const monitors = [transfersOf("tokens", [1], { sinks: ["alerts"] })]
      const server = yield* start(monitors, { sinks })
      const [hasBegun, mayGoOn] = [yield* Latch.make(), yield* Latch.make()]
      const reading = yield* Feed.batches(monitors, { from: 1 }).pipe(
        Stream.tap(() => Effect.andThen(hasBegun.open, mayGoOn.await)),
        Stream.takeUntil(({ live }) => live),
        Stream.runFold(
          () => 0,
          (count, { matches }) => count + matches.length,
        ),
        server.run,
        Effect.forkChild,
      )
      yield* hasBegun.await
      for (const value of range(1, 5)) {
        pay(1, [value])
        yield* waitUntil("the live match is sent", () => sent.length === value)
      }
      assert.isBelow(node.counts.get("eth_getLogs")!, 100)
      yield* mayGoOn.open
      assert.strictEqual(yield* Fiber.join(reading), 3005)
    }),
  )
})
