import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { type NewStorage, testsOn } from "./fixture.ts"

/** The tests of matches while two releases share a database. */
export const overlaps = (newStorage: NewStorage): void => {
  const test = testsOn(newStorage)

  test("a rename without pruning parks the second match once it is confirmed, and a fork removes it", function* (start, feed) {
    const old = yield* start({ ledgers: { credit: ["usdc"] }, confirmations: 2 })
    yield* start({ ledgers: { credit: ["usdc-2", "dai"] }, confirmations: 2 })
    yield* old.untilWatching
    yield* Effect.andThen(old.mine("usdc", "dai"), old.mine())
    assert.strictEqual(yield* old.actions.count({}), 0)
    yield* old.mine()
    yield* old.untilCount("parked", 1)
    yield* old.expectBooked({ credit: 2 })
    feed.fork(feed.blocks.length - 3, "other", [], [], [])
    yield* old.mine()
    yield* old.expectBooked({ credit: 0 })
    assert.strictEqual(yield* old.actions.count({}), 4)
    assert.isEmpty(yield* old.faults)
  })

  test("of split actions, one on the same monitor is parked, and is reverted after its retry", function* (start, feed) {
    const owner = yield* start({ ledgers: { show: ["usdc"] } })
    yield* start({ ledgers: { credit: ["usdc"] } })
    yield* owner.mine()
    yield* owner.mine("usdc")
    yield* owner.expectBooked({ show: 1 })
    yield* owner.actions.retryAll({ states: ["parked"], action: "credit" })
    yield* owner.expectBooked({ show: 1, credit: 1 })
    feed.fork(1, "other", [])
    yield* owner.mine()
    yield* owner.expectBooked({ show: 0, credit: 0 })
  })

  test("an added action is reverted although the event of its match is pruned", function* (start, feed) {
    const old = yield* start({ ledgers: { show: ["usdc"] } })
    yield* start({ ledgers: { show: ["usdc"], credit: ["usdc"] } })
    yield* old.mine()
    yield* old.mine("usdc")
    yield* old.expectBooked({ show: 1, credit: 1 })
    for (const table of ["action_deliveries", "events"]) yield* old.sql(`delete from blockwatcher_${table}`)
    feed.fork(1, "other", [])
    yield* old.mine()
    yield* old.expectBooked({ show: 0, credit: 0 })
  })

  for (const [own, other, depth] of [
    [0, 3, 3],
    [1, "finalized", 4],
    ["finalized", 7, 7],
  ] as const) {
    test(`an owner that waits for ${own} keeps to the ${other} of another process`, function* (start) {
      const ledgers = { credit: ["usdc"] }
      const owner = yield* start({ ledgers, confirmations: own })
      yield* start({ ledgers, confirmations: other })
      yield* owner.mine("usdc")
      yield* Effect.replicateEffect(owner.mine(), depth - 1)
      assert.strictEqual(yield* owner.actions.count({}), 0)
      yield* owner.mine()
      yield* owner.untilCount("succeeded", 1)
    })
  }

  test("a lowered wait applies once the stricter process has stopped", function* (start) {
    const owner = yield* start({ ledgers: { credit: ["usdc"] }, confirmations: 1 })
    const strict = yield* start({ ledgers: { credit: ["usdc"] }, confirmations: 50 })
    yield* owner.mine("usdc")
    yield* strict.stop
    yield* owner.mine()
    yield* owner.untilCount("succeeded", 1)
  })

  test("a worker's matches keep their confirmations and wait for it while both processes restart", function* (start) {
    const [web, worker] = [{ payers: ["mail"] }, { ledgers: { credit: ["usdc"] }, confirmations: 2 }]
    for (const { stop } of [yield* start(worker), yield* start(web)]) yield* stop
    const owner = yield* start(web)
    yield* Effect.andThen(owner.mine("usdc"), owner.mine())
    assert.strictEqual(yield* owner.actions.count({}), 0)
    yield* owner.mine()
    yield* start(worker)
    yield* owner.untilCount("succeeded", 1)
  })

  test("an unrelated process does not replace a restarting worker", function* (start) {
    yield* (yield* start({ ledgers: { credit: ["usdc"] } })).stop
    const owner = yield* start({ payers: ["mail"] })
    yield* owner.mine("usdc")
    assert.strictEqual(yield* owner.actions.count({ state: "waiting" }), 1)
  })

  for (const [chain, config, parked] of [
    ["another", { key: "other" }, 0],
    ["the same", {}, 1],
  ] as const) {
    test(`an equal monitor on a network of ${chain} chain parks ${parked}`, function* (start) {
      const owner = yield* start({ ledgers: { other: ["usdc-2"] }, secondNetwork: config })
      yield* start({ ledgers: { credit: ["usdc"] } })
      yield* owner.untilWatching
      yield* owner.mine("usdc")
      assert.strictEqual(yield* owner.actions.count({ action: "credit", state: "parked" }), parked)
    })
  }
}
