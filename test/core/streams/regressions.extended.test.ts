/* Rare histories of a table. test/simulation/tables plays their kinds at random. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Stream } from "effect"
import { endOf, Feed, StalePosition } from "../../../core/index.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../support/wait.ts"
import { makeService, range, Table, transfersOf } from "./service.ts"
import { startWithSlowStorage } from "./slow-storage.ts"

const tokens = [transfersOf("tokens", [1])]

/** A table has the transfers 1 to 3, from the feed. They are in the blocks 3 to 5. */
const withThreeRows = Effect.fnUntraced(function* () {
  const service = yield* makeService({ config: { start: 1 } })
  const table = new Table()
  service.pay(1, [1, 2, 3])
  const server = yield* service.start(tokens)
  const kept = yield* server.keep(table)
  yield* kept.until(1, 2, 3)
  return { ...service, table, server, kept }
})

/** The same table, in a runtime whose storage can be held up. */
const withSlowStorage = Effect.gen(function* () {
  const service = yield* makeService()
  const table = new Table()
  service.pay(1, [1, 2, 3])
  const server = yield* startWithSlowStorage(service.node, tokens, 1)
  const untilRows = yield* server.keep(table)
  yield* untilRows(3)
  return { ...service, table, server, untilRows }
})

describe("a table is complete after a restore that has lost", () => {
  it.live("a rewind, which the table had followed", () =>
    Effect.gen(function* () {
      const { start, pay, backUp, restore, table, server } = yield* withThreeRows()
      const backup = yield* backUp
      yield* server.pauseNetwork("eth")
      yield* server.rewindNetwork("eth", endOf(3))
      yield* waitUntil("the table has undone two rows", () => table.values.length === 1)
      yield* Effect.andThen(server.stop, restore(backup))
      pay(1, [4])
      yield* (yield* start(tokens)).catchUp(table, [1, 2, 3, 4])
    }),
  )

  it.live("a fork that the chain has left again", () =>
    Effect.gen(function* () {
      const { start, pay, chain, backUp, restore, table, server, kept } = yield* withThreeRows()
      const backup = yield* backUp
      const original = chain.fork()
      chain.reorg(1, { length: 2, logs: (block) => (block === 5 ? [transfer(1, 8, 9, 13)] : []) })
      yield* kept.until(1, 2, 13)
      yield* Effect.andThen(server.stop, restore(backup))
      chain.switchTo(original)
      pay(1, [4, 5])
      yield* (yield* start(tokens)).catchUp(table, range(1, 5))
    }),
  )
})

it.live("the undo of a rewind is not live, although the network has already read the blocks again", () =>
  Effect.gen(function* () {
    const { table, server, untilRows } = yield* withSlowStorage
    const [hasRead, isStoredAgain] = [yield* Latch.make(), yield* Latch.make()]
    yield* server.pauseNetwork("eth")
    // The Stream reads the retractions, and gets its snapshot only when the matches are stored again.
    server.before.networkSnapshot = Effect.gen(function* () {
      if ((yield* server.feedPosition) > 3) yield* Effect.andThen(hasRead.open, isStoredAgain.await)
    })
    yield* server.rewindNetwork("eth", endOf(3))
    yield* Effect.all([hasRead.await, server.resumeNetwork("eth"), server.caughtUp, isStoredAgain.open])
    yield* waitUntil("the table has had the undo", () => table.undos.length === 2)
    yield* untilRows(3)
    assert.isEmpty(table.batches.filter(({ live, undo, matches }) => live && undo !== null && matches.length === 0))
  }),
)

it.live("a batch has the whole of a block that takes several commits", () =>
  Effect.gen(function* () {
    const { chain, table, server, untilRows } = yield* withSlowStorage
    server.before.commitBatch = server.nextRound
    const transfers = range(4, 153).map((value) => transfer(1, 8, 9, value))
    chain.mine(1, transfers)
    yield* untilRows(153)
    assert.lengthOf(table.batches.findLast(({ matches }) => matches.length > 0)!.matches, 150)
  }),
)

it.live("a table has no hole if pruning overtakes the reader of the live log", () =>
  Effect.gen(function* () {
    const { pay, table, server, untilRows } = yield* withSlowStorage
    const isPruned = yield* Latch.make()
    server.before.feedPage = isPruned.await
    pay(1, range(4, 30))
    yield* Effect.all([server.caughtUp, server.prune, isPruned.open])
    yield* waitUntil("the table has the last row", () => table.values.includes(30))
    assert.deepStrictEqual(table.values, range(1, 30))
    yield* untilRows(30)
  }),
)

it.live("a rebuild undoes a network that has left, although an unfinished rebuild had not come to it", () =>
  Effect.gen(function* () {
    const { start, pay, chains } = yield* makeService()
    const onBoth = (...selected: ReadonlyArray<number>) =>
      ["eth", "base"].map((network) => transfersOf(`on-${network}`, selected, { network }))
    const table = new Table()
    pay(1, [1], chains.eth)
    pay(1, [2], chains.base)
    const first = yield* start(onBoth(1))
    yield* Effect.andThen(first.catchUp(table, [1, 2]), first.stop)

    const second = yield* start(onBoth(1, 2))
    const rebuild = Feed.batches(onBoth(1, 2), { from: 1, after: table.position, ifChanged: "rebuild" })
    const [batch] = yield* second.run(Stream.runCollect(Stream.take(rebuild, 1)))
    table.apply(batch!)
    yield* second.stop

    const third = yield* start(onBoth(1).filter(({ network }) => network === batch!.network))
    yield* third.catchUp(table, batch!.network === "eth" ? [1] : [2], { ifChanged: "rebuild" })
  }),
)

it.live("a reader in the middle of a scan learns of a reorg, although the new fork is shorter at first", () =>
  Effect.gen(function* () {
    const { pay, chain, node } = yield* makeService()
    pay(1, range(1, 5))
    chain.mine(1)
    const server = yield* startWithSlowStorage(node, tokens, 2)
    const take = (count: number, after?: string) =>
      server.run(Stream.runCollect(Stream.take(Feed.stream(tokens, { from: 1, after }), count)))
    const { position } = (yield* take(3)).at(-1)!
    chain.reorg(5, { length: 3 })
    yield* Effect.andThen(server.rewindNetwork("eth", endOf(3)), server.caughtUp)

    const reader = yield* Effect.forkChild(Effect.flip(take(1, position)))
    yield* server.nextRound
    pay(1, [6, 7])
    const error = yield* Fiber.join(reader)
    assert(error instanceof StalePosition)
    assert.isAtMost(error.resets![0]!.after.primary, 3)
  }),
)
