import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { respond } from "../../../support/receiver.ts"
import { startOnCall, twoLevels } from "./on-call.ts"

const TOKENS = ["a", "b", "c"]

const start = Effect.fnUntraced(function* (feedRetention?: number, tokens = TOKENS) {
  const onCall = yield* startOnCall(feedRetention)
  for (const token of tokens) {
    const gate = { incident: "safe", repeatWhen: "value == 0", repeat: "1m" }
    yield* onCall.resources().putMonitor(twoLevels(token, gate, `key == '${token}' && value < 10`))
  }
  const untilOpen = (count: number) =>
    onCall.time.until(`${count} incidents are open`, () => onCall.pager.open.size === count)
  return { ...onCall, untilOpen }
})

describe("a gate's incident", () => {
  it.effect("is one for a block, outlasts its alerts, and closes when all its matches are acknowledged", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, pager, pages, pass, restart, untilOpen, unacknowledged } = yield* start()
      yield* mine(["a", 8])
      yield* mine(["a", 1], ["b", 1], ["c", 1])
      const losses = pages().map(({ id }) => id)
      assert.deepStrictEqual([losses.length, pager.open.size], [3, 1])
      const [first] = pager.open.keys()
      yield* mine(["a", 0], ["b", 0])
      assert.strictEqual(pager.open.size, 2)

      yield* mine(["a", 50])
      yield* resources().deleteMonitor("b")
      yield* resources().putMonitor(twoLevels("c", {}, "key == 'none'"))
      yield* restart
      for (const match of losses.slice(1)) yield* feed().acknowledge({ match })
      yield* pass(8)
      assert.strictEqual(pager.open.size, 2)
      assert.lengthOf(yield* unacknowledged, 2)

      pager.receiver.next(respond(503))
      yield* feed().acknowledge({ match: losses[0]! })
      yield* untilOpen(1)
      assert.isFalse(pager.open.has(first!))
      yield* feed().acknowledge({ severity: ["critical"] })
      yield* untilOpen(0)
      yield* pass(8)
      assert.lengthOf(
        pager.events.filter(({ event_action }) => event_action === "resolve"),
        2,
      )
      assert.isEmpty(pager.violations)
    }),
  )

  it.effect("stays open while a retraction leaves one of its matches, and closes with the last", () =>
    Effect.gen(function* () {
      const { mine, fork, pager, pass, sent, untilOpen } = yield* start()
      yield* mine()
      yield* mine(["a", 1], ["b", 1])
      yield* fork(2, 0)
      yield* pass(8)
      assert.deepStrictEqual([sent.at(-1)!.type, pager.open.size], ["retracted", 1])
      yield* fork(1)
      yield* untilOpen(0)
    }),
  )

  it.effect("never joins a page to a warning, and is not opened again by a reminder", () =>
    Effect.gen(function* () {
      const { resources, mine, pager, pages } = yield* start()
      yield* resources().putRoute({ id: "everything", match: {}, sinks: ["pager"] })
      yield* mine(["a", 8], ["b", 1])
      assert.sameMembers(
        Array.from(pager.open.values(), ({ payload }) => payload.severity),
        ["warning", "critical"],
      )
      pager.open.clear()
      while (pages().length < 2) yield* mine()
      assert.notInclude(
        Array.from(pager.open.values(), ({ payload }) => payload.severity),
        "critical",
      )
    }),
  )

  it.effect("leaves a warning to close with its alert, also if it has grown into a page", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, pager, pass, stranded, untilOpen } = yield* start()
      yield* resources().putRoute({ id: "everything", match: {}, sinks: ["pager"] })
      yield* mine(["a", 8], ["b", 8])
      yield* mine(["b", 1])
      yield* mine(["a", 50], ["b", 50])
      assert.deepStrictEqual(
        Array.from(pager.open.values(), ({ payload }) => payload.severity),
        ["critical"],
      )
      assert.strictEqual(yield* stranded, 1)
      yield* feed().acknowledge({ severity: ["critical"] })
      yield* untilOpen(0)
      yield* pass(1)
      assert.strictEqual(yield* stranded, 0)
    }),
  )

  it.effect("holds the critical matches of max_once and sum too", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, fork, pager, pass, untilOpen } = yield* start(undefined, [])
      const put = (id: string, severity: string, gate: object) =>
        resources().putMonitor({
          id,
          network: "net",
          selector: {},
          severity,
          sinks: ["pager"],
          gate: { ...gate, incident: "i" },
        })
      yield* put("once", "critical", { type: "max_once", window: "1s", by: "key" })
      yield* put("sum", "critical", { type: "sum", of: "value", above: 0, window: "1h" })
      yield* mine(["a", 1])
      yield* mine(["b", 1])
      yield* pass(8)
      assert.strictEqual(pager.open.size, 2)
      yield* fork(1)
      yield* untilOpen(1)
      yield* put("minor", "warning", { type: "max_once", window: "1s" })
      yield* mine(["c", 1])
      assert.strictEqual(pager.open.size, 3)
      yield* feed().acknowledge({ severity: ["critical"] })
      yield* untilOpen(1)
      assert.containSubset([...pager.open.values()], [{ payload: { severity: "warning" } }])
    }),
  )

  it.effect("can be acknowledged after it has left the feed, and then leaves nothing behind", () =>
    Effect.gen(function* () {
      const { feed, mine, pass, storage, untilOpen, unacknowledged, pages } = yield* start(1)
      yield* mine(["a", 8])
      yield* mine(["a", 1])
      for (let block = 0; block < 10; block++) yield* mine(["b", block % 2 === 0 ? 8 : 50], ["a", 50])
      yield* pass(25)
      const { id } = pages()[0]!
      assert.deepStrictEqual(yield* unacknowledged, [id])
      assert.isNull(yield* feed().match(pages()[0]!.alert!.id))
      yield* feed().acknowledge({ match: id })
      yield* untilOpen(0)
      yield* pass(1)
      assert.isFalse(yield* storage.hasReceipts("net", "pager"))
    }),
  )
})
