/* `Feed.stream` where the feed lacks something, and where it is all that a monitor has. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Stream } from "effect"
import {
  DefinitionInvalid,
  Feed,
  type FeedEventOf,
  MissingHistory,
  StalePosition,
  type StreamOptions,
} from "../../../core/index.ts"
import { noBlockZero } from "../../../server/devnet/simulated/faults/first-block.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { describeEachDatabase } from "../../support/suites/databases.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { JOURNAL_DEPTH, makeService, type Monitor, range, transfersOf } from "./service.ts"
import { startWithSlowStorage } from "./slow-storage.ts"

type Server = Effect.Success<ReturnType<Effect.Success<ReturnType<typeof makeService>>["launch"]>>

const BEGINNING = { from: "beginning" } as const
const FROM_START = { config: { start: 1 } }

const [v1, v2] = [[transfersOf("tokens", [1])], [transfersOf("tokens", [1, 2])]]

/** A monitor that only the feed can serve. */
const listed = (...tokens: Array<number>) => [
  transfersOf("tokens", tokens, { predicate: "!(args.from in list('nobody'))" }),
]
const LISTS = { lists: [{ id: "nobody", values: [] }] }

/** A match of 5 is 5, and its retraction is -5. */
const short = ({ type, event }: FeedEventOf<Monitor>): number => Number(event.args.value) * (type === "match" ? 1 : -1)

const take = (server: Server, count: number, monitors: ReadonlyArray<Monitor>, options: StreamOptions) =>
  server.run(Stream.runCollect(Stream.take(Feed.stream(monitors, options), count)))

/** Checks the next items, and returns the options that continue after them. */
const expectItems = Effect.fnUntraced(function* (
  server: Server,
  monitors: ReadonlyArray<Monitor>,
  options: StreamOptions,
  expected: ReadonlyArray<number>,
) {
  const items = yield* take(server, expected.length, monitors, options)
  assert.deepStrictEqual(items.map(short), expected)
  return { from: options.from, after: items.at(-1)!.position }
})

/** The loop of the README, whose handler waits while `mayGoOn` is closed. */
const startLoop = Effect.fnUntraced(function* (
  server: Pick<Server, "run">,
  monitors: ReadonlyArray<Monitor>,
  options: StreamOptions = BEGINNING,
) {
  const seen: Array<number> = []
  const mayGoOn = yield* Latch.make(true)
  const handle = (item: FeedEventOf<Monitor>) =>
    Effect.andThen(
      Effect.sync(() => seen.push(short(item))),
      mayGoOn.await,
    )
  const fiber = yield* Effect.forkChild(server.run(Stream.runForEach(Feed.stream(monitors, options), handle)))
  const until = (expected: ReadonlyArray<number>) =>
    waitFor(
      `it has seen ${expected}`,
      Effect.sync(() => `${seen}`),
      (text) => text === `${expected}`,
      20_000,
    ).pipe(Effect.raceFirst(Fiber.join(fiber)))
  return { until, mayGoOn, fiber }
})

describe("a Stream that can read the chain", () => {
  it.live("has no holes after an edit, and none of the other definition after its rollback", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService(FROM_START)
      pay(1, [1])
      pay(2, [11])
      yield* (yield* start(v1)).stop
      pay(2, [12])
      const second = yield* start(v2)
      yield* expectItems(second, v2, BEGINNING, [1, 11, 12])
      yield* second.stop
      pay(1, [2])
      yield* expectItems(yield* start(v1), v1, BEGINNING, [1, 2])
    }),
  )

  it.live("yields chunks, and resumes from any item of a scan", () =>
    Effect.gen(function* () {
      const { start, chain } = yield* makeService()
      chain.mine(3, (block) => range(0, 1).map((i) => transfer(1, 8, 9, block * 10 + i))).mine(1)
      const server = yield* start(v1)
      const all = [30, 31, 40, 41, 50, 51]
      const [chunk] = yield* server.run(Stream.runCollect(Stream.take(Stream.chunks(Feed.stream(v1, { from: 1 })), 1)))
      assert.deepStrictEqual(chunk!.map(short), all)
      for (const [i, { position }] of chunk!.slice(0, -1).entries())
        yield* expectItems(server, v1, { from: 1, after: position }, all.slice(i + 1))
    }),
  )

  it.live("retracts the scanned matches that a reorg drops", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService()
      pay(1, [1, 2, 3])
      chain.mine(1)
      const loop = yield* startLoop(yield* start(v1), v1, { from: 1 })
      yield* loop.until([1, 2, 3])
      chain.reorg(2, { length: 3, logs: (block) => (block === 5 ? [transfer(1, 8, 9, 4)] : []) })
      yield* loop.until([1, 2, 3, -3, 4])
    }),
  )

  it.live("has resets for a reader that was away during a reorg of scanned blocks", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService()
      pay(1, range(1, 20))
      chain.mine(1)
      const server = yield* start(v1)
      const saved = yield* expectItems(server, v1, { from: 1 }, range(1, 20))
      chain.reorg(2, { length: 3 })
      pay(1, [21])
      yield* server.caughtUp
      const error = yield* Effect.flip(take(server, 1, v1, saved))
      assert(error instanceof StalePosition)
      const lastKept = error.resets![0]!.after.primary - 2
      assert.isAtLeast(lastKept, 20 - JOURNAL_DEPTH)
      yield* expectItems(server, v1, { from: 1, after: error.resume }, [...range(lastKept + 1, 19), 21])
    }),
  )

  it.live("goes on although its handler has fallen behind pruning", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService(FROM_START)
      pay(1, [1])
      const server = yield* start(v1)
      const loop = yield* startLoop(server, v1)
      yield* Effect.andThen(loop.mayGoOn.close, loop.until([1]))
      chain
        .mine(50, (block) => range(0, 199).map((i) => transfer(1, 8, 9, 2 + (block - 4) * 200 + i)))
        .mine(JOURNAL_DEPTH + 1)
      yield* Effect.all([server.caughtUp, server.prune, loop.mayGoOn.open])
      assert.isEmpty((yield* server.run(Feed.use((feed) => feed.matches({})))).items)
      yield* loop.until(range(1, 10_001))
    }),
  )

  it.live("continues after an edit with the unread items of the old definition, and a warning", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService(FROM_START)
      pay(1, [1, 2])
      pay(2, [11])
      const first = yield* start(v1)
      const saved = yield* expectItems(first, v1, BEGINNING, [1])
      yield* first.stop
      const second = yield* start(v2)
      pay(2, [12])
      yield* expectItems(second, v2, saved, [2, 12])
      assert.lengthOf(
        second.logs.filter((line) => /before an edit of "tokens".*ifChanged/.test(line)),
        1,
      )

      const error = yield* Effect.flip(take(second, 1, v2, { ...saved, ifChanged: "rebuild" }))
      assert(error instanceof StalePosition)
      assert.strictEqual(error.resets![0]!.after.primary, -1)
      yield* expectItems(second, v2, { ...BEGINNING, after: error.resume, ifChanged: "rebuild" }, [1, 2, 11, 12])
    }),
  )

  it.live("follows an operator's edit while it runs, also to another network", () =>
    Effect.gen(function* () {
      const { start, pay, chains } = yield* makeService(FROM_START)
      const server = yield* start([...v1, transfersOf("on-base", [5], { network: "base" })])
      const loop = yield* startLoop(server, v1)
      pay(1, [1])
      yield* loop.until([1])
      yield* server.putMonitor(v2[0])
      pay(2, [11])
      yield* loop.until([1, 11])
      yield* server.putMonitor({ ...v2[0]!, network: "base" })
      pay(2, [21], chains.base)
      yield* loop.until([1, 11, 21])
    }),
  )
})

describe("a Stream that has scanned, in a program of 0.13.0,", () => {
  /** The monitor is added after these transfers, so the feed lacks them. */
  const withAddedMonitor = Effect.fnUntraced(function* (options?: Parameters<typeof makeService>[0]) {
    const service = yield* makeService(options ?? FROM_START)
    service.pay(1, [1])
    service.pay(2, [11])
    const server = yield* service.start([transfersOf("other", [5])])
    yield* server.putMonitor(v1[0])
    return { ...service, server }
  })

  it.live("gets the backfill of an edit, and not that of the definition which it has scanned with", () =>
    Effect.gen(function* () {
      const { pay, server } = yield* withAddedMonitor()
      const backfill = Effect.andThen(
        server.backfillMonitor("tokens", { from: 1 }),
        waitFor("the backfill is done", server.backfills, ([job]) => job?.state === "DONE"),
      )
      const loop = yield* startLoop(server, v1)
      pay(1, [2])
      yield* loop.until([1, 2])
      yield* backfill
      yield* server.putMonitor(transfersOf("tokens", [2]))
      pay(2, [12])
      yield* loop.until([1, 2, 12])
      yield* backfill
      yield* loop.until([1, 2, 12, 11])
    }),
  )

  it.live("gets what a backfill has found before the network's start", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService()
      pay(1, [1])
      chain.mine(2)
      const server = yield* start([transfersOf("other", [5])])
      pay(1, [2])
      yield* Effect.all([server.caughtUp, server.putMonitor(v1[0]), server.backfillMonitor("tokens", { from: 1 })])
      yield* waitFor("the backfill is done", server.backfills, ([job]) => job?.state === "DONE")
      pay(1, [3])
      yield* expectItems(server, v1, BEGINNING, [1, 2, 3])
    }),
  )

  it.live("survives a reorg of blocks in which it has found nothing", () =>
    Effect.gen(function* () {
      const { node, pay, chain } = yield* makeService()
      pay(1, [1])
      chain.mine(5 * JOURNAL_DEPTH)
      const server = yield* startWithSlowStorage(node, [transfersOf("other", [5])], 1)
      yield* server.putMonitor(v1[0])
      chain.mine(1)
      yield* server.caughtUp
      const loop = yield* startLoop(server, v1)
      yield* Effect.andThen(loop.until([1]), server.nextRound)
      chain.reorg(1, { length: 2 })
      pay(1, [2])
      yield* loop.until([1, 2])
    }),
  )

  it.live("has the blocks that its network was reading when the monitor was added", () =>
    Effect.gen(function* () {
      const { node, chain, pay } = yield* makeService()
      pay(1, [1])
      const server = yield* startWithSlowStorage(node, [transfersOf("other", [5])], 1)
      const [isCommitting, mayCommit] = [yield* Latch.make(), yield* Latch.make()]
      server.before.commitBatch = Effect.andThen(isCommitting.open, mayCommit.await)
      chain.mine(1, [transfer(1, 8, 9, 2), transfer(5, 8, 9, 0)])
      yield* isCommitting.await
      yield* server.putMonitor(v1[0])
      const items = yield* Effect.forkChild(server.run(Stream.runCollect(Stream.take(Feed.stream(v1, BEGINNING), 2))))
      yield* Effect.all([server.nextRound, mayCommit.open, server.caughtUp])
      pay(1, [3])
      assert.deepStrictEqual((yield* Fiber.join(items)).map(short), [1, 2])
    }),
  )

  it.live("reads on in the feed after a gap whose blocks no node has", () =>
    Effect.gen(function* () {
      const { start, pay, chain, node } = yield* makeService({ config: { head_first: true } })
      const first = yield* start(v1)
      pay(1, [1, 2])
      const saved = yield* expectItems(first, v1, BEGINNING, [1])
      yield* Effect.andThen(first.caughtUp, first.stop)
      chain.mine(200)
      node.misbehave(noBlockZero(100))
      const second = yield* start(v1)
      pay(1, [3])
      yield* expectItems(second, v1, saved, [2, 3])
    }),
  )

  it.live("waits for a person if an edit leaves its scan unfinished", () =>
    Effect.gen(function* () {
      const { pay, server } = yield* withAddedMonitor()
      const saved = yield* expectItems(server, v1, BEGINNING, [1])
      yield* Effect.andThen(server.putList(LISTS.lists[0]!), server.putMonitor(listed(1)[0]))
      pay(1, [2])
      yield* server.caughtUp
      const error = yield* Effect.flip(take(server, 1, listed(1), saved))
      assert.match(error.message, /backfill.*ifChanged: "continue"/i)
      yield* expectItems(server, listed(1), { ...saved, ifChanged: "continue" }, [2])
    }),
  )
})

describe("a Stream of the feed alone", () => {
  it.live("fails from the beginning after an edit until a backfill, and continues from a saved position", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeService(FROM_START)
      pay(2, [11])
      pay(1, [1])
      const first = yield* start(listed(1), LISTS)
      const saved = yield* expectItems(first, listed(1), BEGINNING, [1])
      yield* first.stop
      const second = yield* start(listed(1, 2), LISTS)
      pay(2, [12])
      const error = yield* Effect.flip(take(second, 1, listed(1, 2), BEGINNING))
      assert(error instanceof MissingHistory)
      yield* expectItems(second, listed(1, 2), saved, [12])
      assert.isTrue(second.logs.some((line) => /before an edit of "tokens".*ifChanged/.test(line)))
      yield* second.backfillMonitor("tokens", { from: error.from })
      yield* expectItems(second, listed(1, 2), BEGINNING, [1, 12, 11])
    }),
  )

  it.live("refuses a block as its start", () =>
    Effect.gen(function* () {
      const server = yield* (yield* makeService()).start(listed(1), LISTS)
      assert.instanceOf(yield* Effect.flip(take(server, 1, listed(1), { from: 1 })), DefinitionInvalid)
    }),
  )
})

describeEachDatabase("on %s", (database) => {
  it.live("a slow Stream of the feed alone holds back the pruning of another process, under a fault", () =>
    Effect.gen(function* () {
      const { start, launch, pay, chain } = yield* makeService({ ...FROM_START, database, feedRetention: 5 })
      pay(1, [1])
      const owner = yield* start(listed(1), LISTS)
      const reader = yield* launch(listed(1), LISTS)
      const loop = yield* startLoop(reader, listed(1))
      yield* Effect.andThen(loop.mayGoOn.close, loop.until([1]))
      pay(1, range(2, 30))
      chain.mine(JOURNAL_DEPTH + 1)
      yield* Effect.all([owner.caughtUp, owner.prune, reader.untilFault("stream_behind"), loop.mayGoOn.open])
      yield* loop.until(range(1, 30))
      yield* reader.untilFault("stream_behind", false)

      yield* Effect.andThen(Fiber.interrupt(loop.fiber), owner.prune)
      assert.isEmpty((yield* owner.run(Feed.use((feed) => feed.matches({})))).items)
    }),
  )

  it.live("a subscriber of feed.open holds nothing back", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeService({ ...FROM_START, database })
      pay(1, [1])
      const server = yield* start(v1)
      let hasBegun = false
      const stall = Effect.andThen(
        Effect.sync(() => (hasBegun = true)),
        Effect.never,
      )
      const items = yield* server.run(Feed.use((feed) => feed.open({ after: "0" })))
      yield* Effect.forkChild(Stream.runForEach(items, () => stall))
      yield* waitUntil("it has an item", () => hasBegun)
      pay(1, [2, 3])
      chain.mine(JOURNAL_DEPTH + 1)
      yield* Effect.all([server.caughtUp, server.prune])
      assert.isEmpty((yield* server.run(Feed.use((feed) => feed.matches({})))).items)
    }),
  )

  it.live.each([
    ["of the feed alone", listed(1)],
    ["that can read the chain", v1],
  ] as const)("a Stream %s fails if a network was deleted with its unread items", ([, monitors]) =>
    Effect.gen(function* () {
      const { start, pay, chains } = yield* makeService({ ...FROM_START, database })
      pay(1, [1, 2])
      const first = yield* start([...monitors, transfersOf("on-base", [5], { network: "base" })], LISTS)
      const saved = yield* expectItems(first, monitors, BEGINNING, [1])
      const moved = [{ ...monitors[0]!, network: "base" }]
      yield* Effect.all([first.putMonitor(moved[0]), first.deleteNetwork("eth")])
      const error = yield* Effect.flip(take(first, 1, moved, saved))
      assert(error instanceof StalePosition)
      assert.deepStrictEqual(error.networks, ["eth"])
      pay(1, [21], chains.base)
      yield* expectItems(first, moved, { ...BEGINNING, after: error.oldest }, [21])
    }),
  )
})
