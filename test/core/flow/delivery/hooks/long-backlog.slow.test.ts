import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeBoardPoster, range } from "./board-poster.ts"

it.live("a sink that takes one delivery at a time of a long backlog is offered 10,000, and costs few writes", () =>
  Effect.gen(function* () {
    let offers = 0
    const poster = yield* makeBoardPoster({
      takesMany: true,
      sink: { buffer: "DURABLE" },
      alter: ({ settle }) => ({
        settle: (owner, input) => {
          if (input.offered.length > 0) offers++
          return settle(owner, input)
        },
      }),
    })
    const values = range(1, 12_000)
    poster.board.answer = () => Effect.succeed(1)
    poster.board.keeps = () => false
    yield* poster.resources().pauseSink("board")
    poster.append(...values)
    yield* poster.untilUndelivered(values.length)
    yield* poster.resources().resumeSink("board")
    yield* poster.settled
    assert.deepStrictEqual(poster.board.words, values.map(String))
    assert.strictEqual(Math.max(...poster.board.offered), 10_000)
    assert.isBelow(offers, 100)
  }),
)
