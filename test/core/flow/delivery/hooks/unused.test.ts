import { deepStrictEqual } from "node:assert"
import { inspect } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Delivery, Transient } from "../../../../../core/index.ts"
import { endOf } from "../../../../../core/model/cursor.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { calm, DATABASES, EDGE, makeBoardPoster } from "./board-poster.ts"

describe("a sink that uses no hook", () => {
  it.live("gets a plain object of four fields, from which a wrapper can inherit the rest", () =>
    Effect.gen(function* () {
      const { board, mine, reorganise } = yield* makeBoardPoster({ monitor: EDGE })
      const seen: Array<Delivery> = []
      board.answer = ([first]) => Effect.sync(() => Math.sign(seen.push(first!.delivery)))
      yield* mine(1)
      yield* mine(calm(1))
      yield* reorganise(1)
      assert.lengthOf(seen, 3)
      for (const delivery of seen) {
        const plain = { attempt: 1, id: delivery.id, body: delivery.body, nonce: null }
        for (const copy of [delivery, { ...delivery }, structuredClone(delivery)]) deepStrictEqual(copy, plain)
        assert.strictEqual(JSON.stringify(delivery), JSON.stringify(plain))
        assert.strictEqual(inspect(delivery), inspect(plain))
      }
      const changed: Delivery = Object.assign(Object.create(seen[2]!), { body: "{}" })
      assert.deepStrictEqual([changed.body, changed.receipt, changed.reopens?.alert?.status], ["{}", 1, "firing"])
      assert.lengthOf(yield* changed.items!, 1)
    }),
  )

  it.live("gets other matches concurrently while a resolution waits for its firing match", () =>
    Effect.gen(function* () {
      const database = yield* DATABASES.SQLite
      const poster = yield* makeBoardPoster({ database, monitor: EDGE, sink: { buffer: "DURABLE", concurrency: 3 } })
      const { board } = poster
      board.answer = ([first]) =>
        first!.delivery.body.includes('"value":"1"') ? new Transient({ reason: "not this one" }) : Effect.succeed(1)
      poster.append(1, calm(1), 2, 3)
      yield* waitUntil("the others are posted", () => board.posts.length === 2)
      // A stop must not let the resolution go first.
      yield* poster.stop
      assert.deepStrictEqual(board.words, ["2", "3"])
      board.answer = () => Effect.succeed(1)
      yield* poster.start()
      yield* poster.settled
      assert.deepStrictEqual(board.words, ["2", "3", "1", "ok 1 @3"])
    }),
  )

  it.live("is not told to reopen an alert that has fired anew, because that delivery may be cancelled", () =>
    Effect.gen(function* () {
      const poster = yield* makeBoardPoster({ monitor: EDGE, sink: { buffer: "DURABLE" } })
      yield* poster.mine()
      yield* poster.mine(1)
      yield* poster.mine(calm(1))
      yield* poster.resources().pauseSink("board")
      poster.feed.blocks[2] = []
      yield* poster.resources().rewindNetwork("test", endOf(1))
      yield* poster.untilUndelivered(3)
      yield* poster.resources().resumeSink("board")
      yield* poster.settled
      assert.deepStrictEqual(poster.board.words, ["1", "ok 1 @1", "-1 @1", "-ok 1 @1", "1"])
      assert.isUndefined(poster.board.posts[3]!.item.reopens)
    }),
  )
})
