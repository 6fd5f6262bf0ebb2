import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { MAX_RECEIPT_BYTES, Permanent, Transient } from "../../../../../core/index.ts"
import { endOf } from "../../../../../core/model/cursor.ts"
import { restore } from "../../../../../core/storage/backup/restore.ts"
import { lettersIn, lettersOf, waitForLetters } from "../../../../support/dead-letters.ts"
import { waitForEnd } from "../../../../support/network.ts"
import { tick, tickUntil } from "../../../../support/test-clock.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { backUp } from "../../../storage/backup/databases.ts"
import { calm, DATABASES, EDGE, makeWorld, range } from "./world.ts"

const accept = ({ length }: ReadonlyArray<unknown>) => Effect.succeed(length)
const refuse = () => new Permanent({ reason: "no" })

for (const [name, newDatabase] of Object.entries(DATABASES)) {
  describe(`on ${name}, a receipt`, () => {
    it.live("comes back with the retraction after a restart, is in backups, and goes with its sink or network", () =>
      Effect.gen(function* () {
        const database = yield* newDatabase
        const world = yield* makeWorld({ database })
        yield* world.mine(1)
        yield* world.mine(2, 3)
        yield* world.stop
        const copy = yield* newDatabase
        yield* restore(copy, yield* backUp(database), "move")
        yield* world.start(copy)
        yield* world.reorganise(1, 4)
        assert.deepStrictEqual(world.board.words, ["1", "2", "3", "-2 @2", "-3 @3", "4"])
        const [, posted, , retracted] = world.board.posts.map(({ item }) => item)
        assert.deepStrictEqual([retracted!.key, retracted!.matches], [posted!.key, posted!.matches])

        yield* world.resources().deleteMonitor("test")
        yield* world.resources().deleteSink("board")
        assert.deepStrictEqual(yield* world.stored, [])
        yield* world.stop
        // The first database has yet to follow the fork, and a network with a backlog cannot be deleted.
        yield* world.start(database)
        yield* world.settled
        assert.deepStrictEqual(yield* world.stored, ["1", "2", "3", "4"])
        yield* world.resources().deleteMonitor("test")
        yield* world.resources().deleteNetwork("test")
        assert.deepStrictEqual(yield* world.stored, [])
      }),
    )

    it.live("outlives the journal while its alert fires, and is pruned with the resolution", () =>
      Effect.gen(function* () {
        const world = yield* makeWorld({ database: yield* newDatabase, monitor: EDGE })
        yield* world.mine(...range(1, 7))
        yield* world.mine(calm(2))
        yield* world.mine()
        yield* world.prune
        assert.deepStrictEqual(yield* world.stored, ["1", "3", "4", "5", "6", "7"])
        yield* world.mine(calm(1))
        yield* world.prune
        yield* world.reorganise(3)
        assert.deepStrictEqual(world.board.words.slice(7), ["ok 2 @2", "ok 1 @1", "-ok 1 @1"])
        assert.strictEqual(world.board.posts.at(-1)!.item.reopens?.status, "firing")
        yield* world.prune
        yield* world.resources().deleteMonitor("test")
        yield* waitUntil("all are resolved", () => world.board.posts.length === 16)
        assert.sameMembers(
          world.board.words.slice(10),
          [1, 3, 4, 5, 6, 7].map((key) => `ok ${key} @${key}`),
        )
        yield* world.untilUndelivered(0)
        yield* world.prune
        assert.deepStrictEqual(yield* world.stored, [])
      }),
    )

    it.live("stays for a resolution in a backlog or among the dead letters, and is kept by a replay", () =>
      Effect.gen(function* () {
        const world = yield* makeWorld({ database: yield* newDatabase, monitor: EDGE, sink: { buffer: "DURABLE" } })
        const { board, running } = world
        const replay = Effect.gen(function* () {
          board.answer = accept
          for (const { id } of yield* lettersOf(running().runtime)) yield* lettersIn(running().runtime).replay(id)
        })
        board.answer = refuse
        yield* world.mine(1)
        yield* replay
        yield* world.resources().pauseSink("board")
        world.append(calm(1))
        world.append()
        yield* waitForEnd(running().runtime, 3)
        yield* world.prune
        board.answer = refuse
        yield* world.resources().resumeSink("board")
        yield* waitForLetters(running().runtime, 1)
        yield* world.prune
        yield* replay
        assert.deepStrictEqual(board.words, ["1", "ok 1 @1"])
        yield* world.prune
        assert.deepStrictEqual(yield* world.stored, [])
      }),
    )

    it.live("of a retracted alert is not given to the resolution of its next life", () =>
      Effect.gen(function* () {
        const world = yield* makeWorld({ database: yield* newDatabase, monitor: EDGE })
        yield* world.mine()
        yield* world.mine(1)
        world.board.keeps = () => false
        yield* world.resources().rewindNetwork("test", endOf(1))
        yield* waitUntil("it fires again", () => world.board.posts.length === 3)
        yield* world.mine(calm(1))
        assert.deepStrictEqual(world.board.words, ["1", "-1 @1", "1", "ok 1"])
        assert.strictEqual(new Set(world.board.posts.map(({ item }) => item.key)).size, 1)
      }),
    )
  })
}

describe("a receipt", () => {
  for (const sink of [{ concurrency: 1 }, { concurrency: 4 }, { aggregate: { windowMs: 10, maxBatch: 10 } }]) {
    it.live(`reaches a resolution before it is stored, with ${JSON.stringify(sink)}`, () =>
      Effect.gen(function* () {
        const written = Latch.makeUnsafe(false)
        const world = yield* makeWorld({
          monitor: EDGE,
          sink,
          alter: ({ settle }) => ({
            settle: (owner, input) =>
              Effect.andThen(input.outcomes.length > 0 ? written.await : Effect.void, settle(owner, input)),
          }),
        })
        world.board.afterPosting = Effect.yieldNow
        world.append(1, calm(1), 1, calm(1))
        yield* waitUntil("all are posted", () => world.board.posts.length === 4)
        yield* written.open
        const { posts } = world.board
        const corrected = posts.flatMap(({ word, corrects }) => (word === "ok 1" ? [posts[Number(corrects) - 1]] : []))
        const resolutions = posts.filter(({ word }) => word === "ok 1")
        assert.deepStrictEqual(
          corrected.map((post) => post?.item.key),
          resolutions.map(({ item }) => item.key),
        )
      }),
    )
  }

  it.live("counts only if its attempt succeeds, and reaches a retraction that is resent", () =>
    Effect.gen(function* () {
      const { board, mine, reorganise } = yield* makeWorld()
      board.afterPosting = Effect.suspend(() => {
        board.keeps = () => false
        return board.posts.length === 1 ? new Transient({ reason: "lost" }) : Effect.void
      })
      yield* mine(1)
      board.keeps = () => true
      yield* mine(2)
      board.answer = () => new Transient({ reason: "down" })
      yield* reorganise(0)
      board.answer = accept
      yield* mine(3)
      assert.deepStrictEqual(board.words, ["1", "1", "2", "-1", "-2 @3", "3"])
    }),
  )

  it.effect("stays while its alert fires, which reopens, also if the source writes addresses in its own way", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld({
        monitor: { ...EDGE, gate: { type: "edge", by: "name" } },
        source: (scripted) => ({
          ...scripted,
          address: { format: (text) => `at:${text}`, parse: (text) => text.replace("at:", "") },
          describe: (...input) => {
            const described = scripted.describe(...input)
            if ("problems" in described) return described
            const fields = { ...described.fields.fields, name: { kind: "address" as const } }
            return { ...described, fields: { ...described.fields, fields } }
          },
        }),
      })
      const { board, feed } = world
      yield* world.resources().putNetwork({ id: "test", module: "scripted", config: {}, journalDepth: 3 })
      world.append(1)
      feed.append(...range(1, 10).map(() => []))
      yield* tickUntil("it fires", () => board.posts.length === 1)
      // Pruning runs every ten seconds.
      yield* Effect.repeat(tick, { times: 25 })
      world.append(calm(1))
      yield* tickUntil("it resolves", () => board.posts.length === 2)
      world.fork(feed.blocks.length - 1)
      yield* tickUntil("that is retracted", () => board.posts.length === 3)
      assert.deepStrictEqual(board.words, ["1", "ok at:Transfer @1", "-ok at:Transfer @1"])
      assert.isDefined(board.posts[2]!.item.reopens)
    }),
  )

  it.live("that is too large is not stored, and its delivery succeeds", () =>
    Effect.gen(function* () {
      const { board, mine, reorganise } = yield* makeWorld()
      board.keeps = () => false
      board.answer = ([first]) => Effect.as(first!.delivery.keep!("x".repeat(MAX_RECEIPT_BYTES)), 1)
      yield* mine(1)
      yield* reorganise(0)
      assert.deepStrictEqual(board.words, ["1", "-1"])
    }),
  )

  it.live("costs a sink that keeps none one read, however many retractions it gets", () =>
    Effect.gen(function* () {
      const { board, mine, reorganise, calls } = yield* makeWorld()
      board.keeps = () => false
      yield* mine(1, 2, 3)
      yield* reorganise(0, 4)
      yield* reorganise(0)
      assert.deepStrictEqual([calls("hasReceipts"), calls("receipts")], [1, 0])
    }),
  )
})

describe("the items of a digest", () => {
  for (const buffer of ["MEMORY", "DURABLE"]) {
    it.live(`are one for a gate, whose members are retracted with its receipt (${buffer})`, () =>
      Effect.gen(function* () {
        const monitor = { gate: { type: "threshold", count: 2, windowMs: 60_000 } }
        const { board, mine, reorganise } = yield* makeWorld({ monitor, sink: { buffer } })
        yield* mine(1, 2)
        yield* reorganise(0)
        assert.deepStrictEqual(board.words, ["1,2", "-1 @1", "-2 @1"])
        const [digest, ...retractions] = board.posts.map(({ item }) => item)
        assert.deepStrictEqual(
          retractions.map(({ key }) => key),
          digest!.matches.map(({ id }) => id),
        )
      }),
    )
  }

  it.live("are one for each match of an aggregate, also when it is sent again after a crash", () =>
    Effect.gen(function* () {
      const sink = { aggregate: { windowMs: 60_000, maxBatch: 2 } }
      const world = yield* makeWorld({ database: yield* DATABASES.SQLite, sink })
      world.board.afterPosting = Effect.sync(world.kill)
      world.append(1, 2)
      yield* waitUntil("it is posted", () => world.running().life.isKilled)
      yield* world.stop
      world.board.afterPosting = Effect.void
      yield* world.start()
      yield* world.settled
      yield* world.reorganise(0)
      assert.deepStrictEqual(world.board.words, ["1", "2", "1", "2", "-1 @3", "-2 @4"])
    }),
  )
})
