import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { RateLimited, TooLarge, Transient } from "../../../../../core/index.ts"
import { valueOf } from "../../../../support/host-sinks.ts"
import { casesOf, choices } from "../../../../support/seed.ts"
import { turns } from "../../../../support/test-clock.ts"
import { calm, DATABASES, EDGE, makeBoardPoster, type Post, range } from "./board-poster.ts"

/** What the canonical blocks should have made a receiver hold, in order. */
const expectedOf = (values: ReadonlyArray<number>, areAlerts: boolean): ReadonlyArray<string> => {
  if (!areAlerts) return values.map(String)
  const firing = new Set<number>()
  return values.flatMap((value) => {
    if (value >= calm(0)) return firing.delete(value - calm(0)) ? [`ok ${value - calm(0)}`] : []
    return firing.has(value) ? [] : [`${firing.add(value) && value}`]
  })
}

/** What a receiver holds that ignores repeated delivery ids and applies retractions. */
const heldOf = (posts: ReadonlyArray<Post>): ReadonlyArray<string> => {
  const held = new Map<string, string>()
  for (const [, [first]] of Map.groupBy(posts, ({ id }) => id)) {
    const { id, alert, event } = first!.item.matches[0]!
    if (first!.item.message.retracted) held.delete(id)
    else held.set(id, alert?.status === "resolved" ? `ok ${alert.key}` : valueOf(event))
  }
  return [...held.values()]
}

for (const [name, newDatabase] of Object.entries(DATABASES)) {
  describe(`on ${name}`, { tags: [name] }, () => {
    for (const stream of casesOf(name === "SQLite" ? [0, 3, 5] : [7], range(8, 15))) {
      const [areAlerts, hasRate, isDurable] = [1, 2, 4].map((bit) => (stream & bit) !== 0)
      it.live(`partial successes, kills and reorgs lose no delivery and no receipt (${stream})`, () =>
        Effect.gen(function* () {
          const random = choices(stream)
          const answers = choices(stream + 1_000)
          const poster = yield* makeBoardPoster({
            database: yield* newDatabase,
            takesMany: true,
            monitor: areAlerts ? EDGE : {},
            sink: {
              buffer: isDurable ? "DURABLE" : "MEMORY",
              retry: { maxAttempts: 20, initialBackoffMs: 1, maxBackoffMs: 2 },
            },
            ...(hasRate && { ready: turns(2) }),
          })
          const { board, feed } = poster
          /** The keys of posts whose outcome may never have been stored. */
          const unsure = new Set<string>()
          board.answer = ({ length }) => {
            if (answers.chance(0.1)) return new RateLimited({ reason: "slow down", retryAfterMs: 1 })
            if (length > 1 && answers.chance(0.1)) return new TooLarge({ reason: "too many" })
            return Effect.as(turns(1), answers.between(1, Math.min(length, 6)))
          }
          board.afterPosting = Effect.suspend(() => {
            if (!answers.chance(0.05)) return Effect.void
            for (const { item } of board.posts.slice(-6)) unsure.add(item.key)
            return new Transient({ reason: "the answer was lost" })
          })
          let last = 0
          const alertValue = () => (random.chance(0.5) ? random.between(1, 6) : calm(random.between(1, 6)))
          const values = () => range(1, random.between(1, 20)).map(() => (areAlerts ? alertValue() : ++last))

          for (let round = 0; round < 16; round++) {
            if (round > 2 && random.chance(0.25)) poster.fork(feed.blocks.length - random.between(1, 3), ...values())
            else poster.append(...values())
            yield* random.chance(0.2) ? poster.settled : turns(random.between(5, 60))
            if (round % 6 !== 5) continue
            poster.kill()
            yield* turns(5)
            const newest = new Map(board.posts.flatMap(({ item }, i) => (board.keeps(item) ? [[item.key, i + 1]] : [])))
            const found = yield* poster.running().storage.receipts("test", "board", [...newest.keys()])
            for (const { key, value } of found) if (Number(value) === newest.get(key)) newest.delete(key)
            for (const key of newest.keys()) unsure.add(key)
            yield* poster.stop
            yield* poster.start()
          }
          yield* poster.settled
          // On a slow database, the rounds may orphan only what was never sent.
          board.afterPosting = Effect.void
          yield* poster.mine(...range(1_000, 1_010))
          yield* poster.reorganise(feed.blocks.length - 3, ...values())

          const canonical = feed.blocks.flat().map(({ value }) => Number(value))
          assert.deepStrictEqual(heldOf(board.posts), expectedOf(canonical, areAlerts!))
          const newest = new Map<string, number>()
          let checked = 0
          for (const [i, { item, word, corrects }] of board.posts.entries()) {
            if (board.keeps(item)) newest.set(item.key, i + 1)
            else if (!unsure.has(item.key)) assert.strictEqual(corrects, newest.get(item.key), `${word} ${++checked}`)
          }
          assert.isAbove(checked, 0)
        }),
      )
    }
  })
}
