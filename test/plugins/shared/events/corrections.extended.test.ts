import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf, sourceConformance } from "../../../../core/plugin/index.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { waitUntil } from "../../../support/wait.ts"
import { MemoryStream, pageAt, revised, setUp } from "./harness.ts"

describe("a stream with corrections", () => {
  it.live("retracts from a changed, removed or added page on, and repeats the rest with the same ids", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(10, 1), revised(20, 2), revised(30, 3))
      const { ledger, start } = yield* setUp()
      yield* start(stream.plugin({ corrections: 100 }))
      yield* ledger.holds([1, 2, 3])
      const lastId = [...ledger.standing.keys()].at(-1)!

      stream.pages[1] = revised(20, 5)
      yield* ledger.holds([1, 5, 3])
      assert.sameMembers(ledger.told.slice(3), ["-2", "-3", "+5", "+3"])
      assert.isTrue(ledger.standing.has(lastId))
      stream.pages.pop()
      yield* ledger.holds([1, 5])
      stream.pages.unshift(revised(4, 9))
      yield* ledger.holds([9, 1, 5])
    }),
  )

  it.live("notices a correction that comes just before new pages move it out of the compared positions", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 1), revised(2, 2))
      const { ledger, start } = yield* setUp()
      let isDue = false
      const after = (position: number, limit: number) => {
        if (isDue && position === 2) stream.pages = [revised(1, 7), revised(2, 2), revised(50, 3)]
        return stream.after(position, limit)
      }
      yield* start(stream.plugin({ corrections: 3, make: async () => ({ after }) }))
      yield* ledger.holds([1, 2])
      isDue = true
      yield* ledger.holds([7, 2, 3])
    }),
  )

  it.live("retracts nothing when a run resumes inside a page", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 1, 2, 3), revised(2, 4))
      const { ledger, start } = yield* setUp()
      const { runtime, resources } = yield* start(stream.plugin({ corrections: 10 }))
      yield* waitForCheckpoint(runtime, "test", 2)
      yield* resources.rewindNetwork("test", { primary: 1, secondary: 0 })
      yield* waitUntil("they are delivered again", () => ledger.told.length >= 10)
      const calls = stream.asked.length
      yield* waitUntil("it has polled", () => stream.asked.length > calls + 6)
      assert.sameMembers(ledger.told.slice(4), ["-2", "-3", "-4", "+2", "+3", "+4"])
    }),
  )

  it.live("retracts nothing while its server is behind", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 1), revised(2, 2))
      const latest = async () => stream.pages.at(-1)!.position
      const { ledger, start } = yield* setUp()
      const { fails } = yield* start(
        stream.plugin({ corrections: 10, make: async () => ({ after: stream.after, latest }) }),
      )
      yield* ledger.holds([1, 2])
      stream.pages.pop()
      yield* fails(/the stream ends at position 1; waiting for position 3/)
      stream.pages.push(revised(2, 2), revised(3, 3))
      yield* ledger.holds([1, 2, 3])
      assert.lengthOf(ledger.told, 3)
    }),
  )

  it.live("delivers no neighbour twice if the page of an unfit event is corrected after it has left the journal", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 1, 2.5), revised(50, 3), revised(100, 4))
      const { ledger, start } = yield* setUp({ journalDepth: 5 })
      const { runtime, repair, faults, storage, prune } = yield* start(stream.plugin({ corrections: 3 }))
      yield* waitForCheckpoint(runtime, "test", 100)
      yield* prune(5)
      stream.pages[0] = { ...pageAt(1, 1, 2), hash: "mended" }
      yield* repair
      assert.isEmpty(yield* faults)
      assert.lengthOf(yield* storage.payloads("test", 1, 1), 2)
      yield* ledger.holds([1, 2, 3, 4])
    }),
  )

  it.live("advises a rewind if such a page is still in the journal, and that delivers it", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 9), revised(2, 1, 2.5), revised(50, 3))
      const { ledger, start } = yield* setUp()
      const { runtime, resources, faults } = yield* start(stream.plugin({ corrections: 3 }))
      yield* waitForCheckpoint(runtime, "test", 50)
      stream.pages[1] = { ...pageAt(2, 1, 2), hash: "mended" }
      const { unchecked } = yield* resources.recheckNetwork("test", { from: 2, to: 2 })
      assert.include(unchecked[0]!.reason, "rewind it to position 1")
      yield* resources.rewindNetwork("test", endOf(1))
      yield* ledger.holds([9, 1, 2, 3])
      assert.isEmpty(yield* faults)
    }),
  )

  it.live.each([
    ["changed", [revised(2, 7, 3)]],
    ["has lost an event", [{ ...pageAt(2, 3), hash: "shorter" }]],
    ["has no events any more", [revised(2)]],
    ["is gone", []],
  ] as const)("is not verified by a recheck where a page that has left the journal %s", ([, corrected]) =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 1), revised(2, 2, 3), revised(3, 4), revised(50, 5), revised(100, 6))
      const { ledger, start } = yield* setUp({ journalDepth: 5 })
      const { runtime, resources, prune } = yield* start(stream.plugin({ corrections: 3 }))
      yield* waitForCheckpoint(runtime, "test", 100)
      yield* prune(5)
      stream.pages.splice(1, 1, ...corrected)

      const { found, checked, unchecked } = yield* resources.recheckNetwork("test", { from: 1, to: 100 })
      assert.deepStrictEqual({ found, checked }, { found: 0, checked: 99 })
      assert.deepInclude(unchecked[0], { from: 2, to: 2 })
      assert.match(unchecked[0]!.reason, /cannot verify/)
      assert.deepStrictEqual(ledger.readings(), [1, 2, 3, 4, 5, 6])
    }),
  )

  it.live("is not told by a recheck to rewind to pages that have expired", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(revised(1, 1), revised(2, 2), revised(50, 3))
      const { start } = yield* setUp()
      const { runtime, resources } = yield* start(stream.plugin({ corrections: 3 }))
      yield* waitForCheckpoint(runtime, "test", 50)
      stream.expire(2)

      const { unchecked } = yield* resources.recheckNetwork("test", { from: 1, to: 2 })
      assert.deepInclude(unchecked[0], { from: 1, to: 2 })
      assert.match(unchecked[0]!.reason, /cannot verify.*expired/)
      assert.notInclude(unchecked[0]!.reason, "rewind")
    }),
  )

  it.live("says so if the journal is too shallow for it", () =>
    Effect.gen(function* () {
      const { start } = yield* setUp({ journalDepth: 5 })
      yield* (yield* start(new MemoryStream().plugin({ corrections: 300 }))).fails(/300 positions, but only 5/)
    }),
  )
})

it.live("a stream with forks conforms, also if it begins at position 1", () =>
  Effect.gen(function* () {
    const stream = new MemoryStream()
    let branch = 0
    const grow = (count: number) => {
      for (let left = count; left > 0; left--) {
        const position = stream.pages.length + 1
        stream.pages.push({ ...revised(position, position + 100 * branch), parent: stream.pages.at(-1)?.hash ?? null })
      }
    }
    grow(5)
    const checks = sourceConformance({
      plugin: stream.plugin({ corrections: "forks" }) as never,
      config: { start: "earliest", poll_interval_ms: 10 },
      selectors: [{}],
      range: { from: 1, to: 5 },
      grow: async () => {
        const from = stream.pages.length + 1
        grow(3)
        const fork = async () => {
          stream.pages.length = from
          branch++
          grow(3)
        }
        return { from, to: from + 2, fork }
      },
    })
    for (const { effect } of checks) yield* effect
    assert.strictEqual(branch, 2)
  }),
)
