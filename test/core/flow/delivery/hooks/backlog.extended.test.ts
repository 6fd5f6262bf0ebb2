import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Queue } from "effect"
import { Permanent, RateLimited, TooLarge, Transient, type Waiting } from "../../../../../core/index.ts"
import { lettersIn, lettersOf, waitForLetters } from "../../../../support/dead-letters.ts"
import { valueOf } from "../../../../support/host-sinks.ts"
import { turns } from "../../../../support/test-clock.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { calm, EDGE, makeBoardPoster, range } from "./board-poster.ts"

const accept = ({ length }: ReadonlyArray<unknown>) => Effect.succeed(length)
const wordsOf = (values: ReadonlyArray<number>) => values.map(String)
const has = (backlog: ReadonlyArray<Waiting>, value: string) =>
  backlog.some(({ event }) => event.type === "match" && valueOf(event.event) === value)

/** A rate that allows an attempt whenever the test says so. */
const makeRate = Effect.map(Queue.unbounded<void>(), (permits) => {
  const rate = {
    waiting: 0,
    ready: Effect.acquireUseRelease(
      Effect.sync(() => void rate.waiting++),
      () => Queue.take(permits),
      () => Effect.sync(() => void rate.waiting--),
    ) as Effect.Effect<void>,
    allow: (attempts = 1) => Queue.offerAll(permits, Array.from<void>({ length: attempts })),
    untilWaiting: waitUntil("a network waits", (): boolean => rate.waiting === 1),
  }
  return rate
})

for (const buffer of ["MEMORY", "DURABLE"]) {
  describe(`with a ${buffer} buffer, deliverMany`, () => {
    it.live("gets the 1,000 matches of a block at once, and later their retractions, with few reads", () =>
      Effect.gen(function* () {
        const poster = yield* makeBoardPoster({ takesMany: true, ready: Effect.void, sink: { buffer } })
        const values = range(1, 1_000)
        yield* poster.mine(...values)
        yield* poster.reorganise(0)
        assert.deepStrictEqual(poster.board.words, [...wordsOf(values), ...values.map((n) => `-${n} @${n}`)])
        assert.isAtMost(poster.board.offered.length, 4)
        assert.isAtMost(poster.calls("originals") + poster.calls("receipts"), 6)
      }),
    )

    it.live("gets what arrived during the wait, but no match that was orphaned before it was sent", () =>
      Effect.gen(function* () {
        const rate = yield* makeRate
        const poster = yield* makeBoardPoster({ takesMany: true, ready: rate.ready, sink: { buffer } })
        poster.board.answer = () => Effect.succeed(1)
        poster.append(1)
        yield* rate.untilWaiting
        poster.append(...range(2, 1_500))
        yield* poster.untilUndelivered(1_500)
        yield* turns(20)
        yield* rate.allow()
        yield* poster.untilUndelivered(1_499)
        poster.append(2_000)
        yield* poster.untilUndelivered(1_500)
        poster.fork(1)
        yield* poster.settled
        assert.deepStrictEqual([poster.board.offered, poster.board.words], [[1_500], ["1"]])
        assert.deepStrictEqual(yield* lettersOf(poster.running().runtime), [])
      }),
    )

    it.live("finds the delivery that is refused, and delivers the others in order", () =>
      Effect.gen(function* () {
        const poster = yield* makeBoardPoster({ takesMany: true, sink: { buffer, retry: { maxAttempts: 1 } } })
        poster.board.answer = (backlog) =>
          has(backlog, "70")
            ? new Permanent({ reason: "no" })
            : backlog.length > 30
              ? new TooLarge({ reason: "no" })
              : accept(backlog)
        yield* poster.mine(...range(1, 100))
        assert.deepStrictEqual(poster.board.words, wordsOf(range(1, 100).filter((n) => n !== 70)))
        const letters = yield* lettersOf(poster.running().runtime)
        assert.deepStrictEqual(
          letters.map(({ attempts, reason }) => [attempts, reason]),
          [[1, "permanent: no"]],
        )
        assert.isAtMost(poster.board.offered.length, 30)
      }),
    )

    it.live("is offered no more than the throttle allows", () =>
      Effect.gen(function* () {
        const throttle = { maxDeliveries: 70, windowMs: 3_600_000 }
        const poster = yield* makeBoardPoster({ takesMany: true, ready: Effect.void, sink: { buffer, throttle } })
        poster.board.answer = ({ length }) => Effect.succeed(Math.min(length, 50))
        poster.append(...range(1, 100))
        yield* waitUntil("70 are posted", () => poster.board.posts.length >= 70)
        yield* buffer === "DURABLE" ? poster.untilUndelivered(30) : waitForLetters(poster.running().runtime, 30)
        assert.deepStrictEqual([poster.board.offered, poster.board.words], [[70, 20], wordsOf(range(1, 70))])
      }),
    )
  })
}

describe("deliverMany", () => {
  it.live("gets many short alerts in one attempt, each resolution with its receipt", () =>
    Effect.gen(function* () {
      const { board, mine } = yield* makeBoardPoster({ takesMany: true, ready: Effect.void, monitor: EDGE })
      yield* mine(...range(1, 50).flatMap((key) => [key, calm(key)]))
      assert.deepStrictEqual(board.offered, [100])
      assert.deepStrictEqual(
        board.words,
        range(1, 50).flatMap((key) => [`${key}`, `ok ${key} @${2 * key - 1}`]),
      )
    }),
  )

  it.live("gets the digests of an aggregate as deliveries", () =>
    Effect.gen(function* () {
      const sink = { aggregate: { windowMs: 600_000, maxBatch: 100 } }
      const { board, mine } = yield* makeBoardPoster({ takesMany: true, ready: Effect.void, sink })
      yield* mine(...range(1, 300))
      assert.deepStrictEqual(board.words, wordsOf(range(1, 300)))
      assert.strictEqual(new Set(board.posts.map(({ id }) => id)).size, 3)
    }),
  )

  it.live("is offered the same deliveries again, each marked once, if it takes one at a time", () =>
    Effect.gen(function* () {
      const marked: Array<number> = []
      const { board, mine } = yield* makeBoardPoster({
        takesMany: true,
        ready: Effect.void,
        alter: ({ settle }) => ({
          settle: (owner, input) => {
            marked.push(...input.offered)
            return settle(owner, input)
          },
        }),
      })
      const seen = new Set<unknown>()
      board.answer = (backlog) => Effect.sync(() => Number(seen.add(backlog.at(-1)!.delivery) === seen))
      yield* mine(...range(1, 300))
      assert.deepStrictEqual([board.words, marked.length, seen.size], [wordsOf(range(1, 300)), 300, 2])
    }),
  )

  for (const [when, answer, ready, retracted] of [
    ["a timeout", new Transient({ reason: "no answer" }), true, ["-1", "-2", "-3"]],
    ["a rate limit", new RateLimited({ reason: "slow down", retryAfterMs: 1 }), true, ["-1"]],
    ["any failure without ready", new RateLimited({ reason: "slow down", retryAfterMs: 1 }), false, ["-1", "-2", "-3"]],
  ] as const) {
    it.live(`gets retractions for what it may have sent before ${when}`, () =>
      Effect.gen(function* () {
        const sink = { buffer: "DURABLE" }
        const poster = yield* makeBoardPoster({ takesMany: true, sink, ...(ready && { ready: Effect.void }) })
        poster.board.answer = (backlog) => (backlog[0]!.event.type === "match" ? answer : accept(backlog))
        poster.append(1, 2, 3)
        yield* waitUntil("it has failed", () => poster.board.offered.length > 1)
        yield* poster.reorganise(0)
        assert.deepStrictEqual(poster.board.words, retracted)
      }),
    )
  }

  for (const count of [0, 4, 1.5]) {
    it.live(`loses nothing if it returns ${count} for three`, () =>
      Effect.gen(function* () {
        const poster = yield* makeBoardPoster({ takesMany: true })
        poster.board.answer = ({ length }) => Effect.succeed(length === 3 ? count : length)
        yield* poster.mine(1, 2, 3)
        const [letter] = yield* lettersOf(poster.running().runtime)
        assert.include(letter!.reason, "deliverMany must return a whole number from 1 to 3")
        assert.deepStrictEqual(poster.board.words.slice(-2), ["2", "3"])
      }),
    )
  }

  it.live("gets failed retractions before later matches", () =>
    Effect.gen(function* () {
      const { board, mine, reorganise } = yield* makeBoardPoster({ takesMany: true })
      yield* mine(1, 2)
      board.answer = () => new Transient({ reason: "down" })
      yield* reorganise(0)
      board.answer = accept
      yield* mine(3, 4)
      assert.deepStrictEqual(board.words, ["1", "2", "-1 @1", "-2 @2", "3", "4"])
    }),
  )

  it.live("gets failed retractions together, except for one that it refuses", () =>
    Effect.gen(function* () {
      const { board, mine, reorganise, running } = yield* makeBoardPoster({ takesMany: true })
      yield* mine(...range(1, 200))
      const refused = board.posts[99]!.item.key
      board.answer = () => new Transient({ reason: "down" })
      yield* reorganise(0)
      board.answer = (backlog) =>
        backlog.some(({ event }) => event.type === "retracted" && event.match_id === refused)
          ? new Permanent({ reason: "no" })
          : Effect.succeed(Math.min(backlog.length, 70))
      board.offered.length = 0
      yield* mine(201)
      const retracted = range(1, 200).flatMap((value) => (value === 100 ? [] : `-${value} @${value}`))
      assert.deepStrictEqual(board.words.slice(200), [...retracted, "201"])
      assert.isBelow(board.offered.length, 50)
      assert.lengthOf(yield* lettersOf(running().runtime), 1)
    }),
  )
})

describe("with ready", () => {
  it.live("networks take turns, one at a time", () =>
    Effect.gen(function* () {
      const rate = yield* makeRate
      const poster = yield* makeBoardPoster({
        ready: rate.ready,
        networks: ["test", "b", "c"],
        sink: { concurrency: 4 },
      })
      poster.append(1, 2, 3)
      yield* waitUntil(
        "all have matched",
        Effect.map(Effect.orDie(poster.resources().networks), (all) => all.every((one) => one.inFlightEvents === 3)),
      )
      yield* turns(20)
      assert.strictEqual(rate.waiting, 1)
      yield* rate.allow(9)
      yield* waitUntil("all are posted", () => poster.board.posts.length === 9)
      assert.deepStrictEqual(poster.board.words, wordsOf([1, 1, 1, 2, 2, 2, 3, 3, 3]))
    }),
  )

  it.live("the wait ends at a pause, a change of the sink and a stop, and is no attempt", () =>
    Effect.gen(function* () {
      const rate = yield* makeRate
      const poster = yield* makeBoardPoster({ ready: rate.ready, sink: { buffer: "DURABLE" } })
      poster.append(1)
      yield* rate.untilWaiting
      yield* poster.resources().pauseSink("board")
      yield* waitUntil("nothing waits", () => rate.waiting === 0)
      yield* poster.resources().resumeSink("board")
      yield* rate.untilWaiting
      yield* poster.resources().putSink({ ...poster.sink, config: { token: "another" } })
      yield* rate.untilWaiting
      yield* poster.resources().pauseNetwork("test")
      yield* waitUntil("nothing waits", () => rate.waiting === 0)
      const [row] = yield* poster.running().storage.undelivered("test", "board", { afterSeq: 0, limit: 1 })
      assert.deepStrictEqual([row!.state, row!.attempts], ["pending", 0])
      yield* poster.resources().resumeNetwork("test")
      yield* rate.untilWaiting
      yield* poster.stop
      assert.deepStrictEqual([rate.waiting, poster.board.offered], [0, []])
    }),
  )

  it.live("a bulk replay keeps the rate", () =>
    Effect.gen(function* () {
      const rate = yield* makeRate
      const { board, mine, running } = yield* makeBoardPoster({ ready: rate.ready })
      board.answer = () => new Permanent({ reason: "no" })
      yield* rate.allow(3)
      yield* mine(1, 2, 3)
      board.answer = accept
      const replaying = yield* Effect.forkChild(lettersIn(running().runtime).replayAll({ network: "test" }, 10))
      for (let posts = 0; posts < 3; posts++) {
        yield* waitUntil("it waits", () => rate.waiting === 1 && board.posts.length === posts)
        yield* rate.allow()
      }
      assert.strictEqual((yield* Fiber.join(replaying)).delivered, 3)
    }),
  )

  it.live("a defect in it is a failed attempt, whose reason shows no secret", () =>
    Effect.gen(function* () {
      const isBroken = Latch.makeUnsafe(true)
      const ready = Effect.suspend(() => (isBroken.isOpen() ? Effect.die("hunter2-hunter2 broke") : Effect.void))
      const { board, mine, running } = yield* makeBoardPoster({ ready })
      yield* mine(1)
      yield* isBroken.close
      yield* mine(2)
      const [letter] = yield* lettersOf(running().runtime)
      assert.match(letter!.reason, /defect in the sink: \W+ broke/)
      assert.deepStrictEqual(board.words, ["2"])
    }),
  )
})
