import { assert } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { DAY_MS, HOUR, MINUTE, type Period } from "../../../../core/storage/operations/match-counts.ts"
import { at, batch, late, match, monitor, network, sink } from "../builders.ts"
import { settleAll, started, type Test } from "./steps.ts"

/** The time of the test clock. */
const NOW = 0

/** Advancing the test clock by months would run every timer of the storage on the way. */
const atTime = <A, E>(time: number, effect: Effect.Effect<A, E>) =>
  Clock.clockWith((clock) => {
    const later: Clock.Clock = Object.create(clock, { currentTimeMillis: { value: Effect.succeed(time) } })
    return Effect.provideService(effect, Clock.Clock, later)
  })

/** The part of the contract about the activity of sinks and monitors. */
export const activity = (test: Test): void => {
  const withResources = Effect.gen(function* () {
    const { storage, owner } = yield* started()
    const transfers = monitor("transfers")
    yield* storage.change({ putNetworks: [network("net")], putSinks: [sink("log")], putMonitors: [transfers] })
    return { storage, owner, revision: transfers.matchRevision }
  })

  test("keeps counts after the feed is pruned, until their own time is over", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* withResources
      // The chain's clock is ahead for the second match, and the third has no time.
      const matches = [NOW, NOW + 5 * MINUTE.ms, null].map((time, i) => match(at(i + 1), { time, sinks: [] }))
      yield* storage.commitBatch(owner, batch(matches, { upTo: at(50), checkpoint: at(50) }))
      const countOf = (period: Period) => storage.networkCounts("net", { period, start: NOW, ms: period.ms, count: 1 })
      for (const [days, expected] of [
        [2, [3, 3]],
        [4, [0, 3]],
        [92, [0, 0]],
      ] as const) {
        const prune = storage.prune(owner, { journalDepth: 1, feedRetention: 0, actionRetention: 0, limit: 2 })
        while (yield* atTime(NOW + days * DAY_MS, prune)) continue
        assert.deepStrictEqual([...(yield* countOf(MINUTE))!, ...(yield* countOf(HOUR))!], [...expected])
      }
      assert.isEmpty(yield* storage.payloads("net", 0, 50))
    }))

  test("counts a late match once, however often it is found", () =>
    Effect.gen(function* () {
      const { storage, owner, revision } = yield* withResources
      yield* storage.commitBatch(owner, batch([], { upTo: at(5), anchors: [{ primary: 2, hash: "two" }] }))
      const found = late([{ ...match(at(2), { revision, time: NOW }), hash: "two" }])
      yield* storage.commitLate(owner, found)
      yield* storage.commitLate(owner, found)
      const counted = (yield* storage.monitorActivity(["transfers"])).get("transfers")
      assert.deepInclude(counted, { events: 1, hits: 1, matches: 1, lastEventAt: NOW, lastMatchAt: NOW })
    }))

  test("reads a large backlog from its owner's count, for as long as that can hold", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* withResources
      const add = (primary: number, length: number) =>
        storage.commitBatch(owner, batch(Array.from({ length }, (_, i) => match(at(primary, i)))))
      const backlog = Effect.map(storage.sinkActivity(), (sinks) => sinks.get("log")?.backlog)
      const { rows } = yield* add(1, 1_100)
      yield* storage.noteSinks(owner, new Map([["log", { counted: { rows: 1_100, lastSeq: rows.at(-1)!.seq } }]]))
      yield* add(2, 5)
      yield* settleAll(owner, rows.slice(0, 50))
      assert.strictEqual(yield* backlog, 1_105)
      yield* settleAll(owner, rows.slice(50))
      assert.strictEqual(yield* backlog, 5)
    }))

  test("forgets the failure of a deleted sink", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* withResources
      const note = storage.noteSinks(
        owner,
        new Map([["log", { failure: { at: NOW, reason: "no\0" }, isFailing: true }]]),
      )
      yield* note
      assert.deepInclude((yield* storage.sinkActivity()).get("log"), { lastFailureAt: NOW, isFailing: true })
      yield* storage.change({ deleteSinks: ["log"] })
      yield* note
      assert.isEmpty(yield* storage.sinkActivity())
    }))
}
