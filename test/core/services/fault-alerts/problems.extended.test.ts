import { assert, describe, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import type { FaultRef } from "../../../../core/services/health/fault-alerts/root-faults.ts"
import { destination, makeFaultAlerting, monitor } from "./fault-alerting.ts"

const BLIND = "Monitor vault is not seeing events"
const GAP = "Monitor vault needs attention"

const sampling = monitor("vault", { selector: { samples: true } })

const retry = { maxAttempts: 1000, initialBackoffMs: 5_000, maxBackoffMs: 10_000 }
const ledger = { ...destination("ledger"), module: "ledger", retry }
const withLedger = {
  sinks: [destination("chat"), ledger],
  monitors: [monitor("vault", { sinks: ["ledger"] }), monitor("other", { predicate: "n < 0" })],
}

type FaultAlerting = Effect.Success<ReturnType<typeof makeFaultAlerting>>

const skipOnce = Effect.fnUntraced(function* ({ broken, after }: FaultAlerting) {
  broken.add("blocks").add("vault skips")
  yield* after(4)
  broken.delete("vault skips")
})

describe("each problem of a monitor is told by itself", () => {
  it.effect("a gap in its samples is a warning that ends by itself, and hides no read that reverts", () =>
    Effect.gen(function* () {
      const alerting = yield* makeFaultAlerting({ monitors: [sampling] })
      const { broken, start, after } = alerting
      const { resources } = yield* start()
      yield* skipOnce(alerting)
      assert.deepStrictEqual(yield* after(70), [`chat firing: ${GAP}`])
      broken.add("vault")
      assert.deepStrictEqual(yield* after(95), [`chat firing: ${BLIND}`, `chat resolved: Over: ${GAP}`])
      assert.strictEqual((yield* resources.monitors)[0]!.error, "its read reverts")
    }),
  )

  it.effect("missed events wait for a repair, and it is blind only while it keeps skipping", () =>
    Effect.gen(function* () {
      const alerting = yield* makeFaultAlerting()
      const { broken, arrivals, start, after } = alerting
      yield* start()
      yield* skipOnce(alerting)
      assert.deepStrictEqual(yield* after(70), [`chat firing: ${GAP}`])
      assert.match(arrivals[0]!.text, /`blockwatcher recheck --network net --from 1 --to \d`/)
      broken.add("vault skips")
      assert.deepStrictEqual(yield* after(105), [`chat firing: ${BLIND}`])
      broken.delete("vault skips")
      assert.deepStrictEqual(yield* after(45), [`chat resolved: Over: ${BLIND}`])
    }),
  )

  it.effect("an alert that an earlier release has left open goes on, and hides no new problem", () =>
    Effect.gen(function* () {
      const { broken, arrivals, storage, start, after, openIncidents } = yield* makeFaultAlerting()
      const first = yield* start()
      broken.add("vault")
      yield* after(75)
      yield* first.stop
      for (const row of yield* storage.faultRows()) {
        const alert = JSON.parse(row.state)
        const faults = alert.faults.map((ref: FaultRef) => Struct.omit(ref, ["problem"]))
        assert.deepInclude(faults[0], { key: "monitor vault monitor_error net" })
        yield* storage.putFaultRow({ ...row, state: JSON.stringify({ ...alert, faults }) })
      }
      yield* start()
      assert.isEmpty(yield* after(90))
      broken.add("vault other")
      assert.deepStrictEqual(yield* after(75), [`chat firing: ${BLIND}`])
      assert.include(arrivals[1]!.text, "do not decode")
      broken.clear()
      assert.lengthOf(yield* after(45), 2)
      assert.isEmpty(openIncidents())
    }),
  )
})

describe("a ledger's receiver is down", () => {
  for (const [how, breaks] of [
    ["hangs", ["ledger hangs"]],
    ["fails slowly", ["ledger dawdles", "ledger"]],
  ] as const) {
    it.effect(`if it ${how}, which hides no failure of the node or a monitor`, () =>
      Effect.gen(function* () {
        const { broken, arrivals, start, after } = yield* makeFaultAlerting(withLedger)
        yield* start()
        for (const one of ["blocks", ...breaks]) broken.add(one)
        yield* after(2)
        broken.delete("blocks")
        assert.deepStrictEqual(yield* after(80), ["chat firing: Sink ledger is not delivering"])
        assert.deepInclude(arrivals.at(-1), { labels: { fault: "sink_down" } })
        broken.add(how === "hangs" ? "other" : "net")
        assert.match(`${yield* after(75)}`, /^chat firing: (Monitor other|Network net) is not seeing events$/)
      }),
    )
  }
})

it.effect("a receiver that only limits the rate is slow at first, and down after ten minutes", () =>
  Effect.gen(function* () {
    const { broken, start, after } = yield* makeFaultAlerting({
      ...withLedger,
      sinks: [destination("chat"), { ...ledger, buffer: "DURABLE" }],
    })
    yield* start()
    broken.add("blocks").add("ledger limits")
    yield* after(2)
    broken.delete("blocks")
    assert.deepStrictEqual(yield* after(500), ["chat firing: Sink ledger needs attention"])
    assert.deepStrictEqual(yield* after(190), ["chat firing: Sink ledger is not delivering"])
  }),
)
