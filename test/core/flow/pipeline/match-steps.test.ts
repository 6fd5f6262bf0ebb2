import { assert, describe, it } from "vitest"
import { endOf, isAfter } from "../../../../core/model/cursor.ts"
import { matchInSteps } from "../../../../core/flow/pipeline/chunks.ts"
import type { SourceEvent } from "../../../../core/plugin/contract/source.ts"
import type { NewMatch } from "../../../../core/storage/storage.ts"
import { at, match } from "../../storage/builders.ts"

/** Blocks of ten events. */
const eventsOf = (blocks: number): ReadonlyArray<SourceEvent> =>
  Array.from({ length: 10 * blocks }, (_, i) => ({
    cursor: at(Math.floor(i / 10), i % 10),
    index: 0,
    interests: [],
    time: null,
    fields: () => ({}),
  }))

/** Each transaction, with the number of events that were matched before it. */
const transactionsOf = (blocks: number, matchesOf: (event: SourceEvent) => ReadonlyArray<NewMatch>) => {
  let seen = 0
  const steps = matchInSteps(eventsOf(blocks), (events) => {
    seen += events.length
    return events.flatMap(matchesOf)
  })
  return Array.from(steps, (step) => ({ ...step, seen }))
}

const largestOf = (blocks: number, change: Partial<NewMatch>) =>
  Math.max(
    ...transactionsOf(blocks, ({ cursor }) => [{ ...match(cursor), ...change }]).map(({ matches }) => matches.length),
  )

describe("a large batch", () => {
  it("is stored in steps while it is matched", () => {
    assert.deepStrictEqual(
      transactionsOf(200, ({ cursor }) => [match(cursor)]).map(({ seen, upTo }) => [seen, upTo]),
      [
        [500, endOf(49)],
        [1000, endOf(99)],
        [1500, endOf(149)],
        [2000, null],
      ],
    )
  })

  it("with few matches takes one transaction", () => {
    const found = transactionsOf(500, ({ cursor }) => (cursor.primary % 100 === 0 ? [match(cursor)] : []))
    assert.deepStrictEqual(
      found.map(({ matches, upTo }) => [matches.length, upTo]),
      [[50, null]],
    )
  })

  it("stores each match once, in order, and before `committed` passes it", () => {
    const matchesOf = ({ cursor }: SourceEvent) =>
      Array.from({ length: cursor.primary % 130 < 70 ? cursor.primary % 4 : 0 }, () => match(cursor))
    const found = transactionsOf(600, matchesOf)
    assert.deepStrictEqual(
      found.flatMap(({ matches }) => matches.map(({ cursor }) => cursor)),
      eventsOf(600).flatMap((event) => matchesOf(event).map(({ cursor }) => cursor)),
    )
    for (const [i, { matches, upTo }] of found.slice(0, -1).entries()) {
      assert.isFalse(isAfter(matches.at(-1)!.cursor, upTo!))
      assert.isTrue(isAfter(found[i + 1]!.matches[0]!.cursor, upTo!))
    }
  })

  it("keeps to 100 matches per transaction if they are costly, as a small batch does", () => {
    assert.strictEqual(largestOf(99, {}), 100)
    assert.strictEqual(largestOf(200, { payload: "a".repeat(5000) }), 100)
    assert.strictEqual(largestOf(200, { sinks: ["a", "b", "c"] }), 100)
  })
})
