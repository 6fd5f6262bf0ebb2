import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { periodMs } from "../../core/model/duration.ts"
import { readBound } from "../../server/cli/commands/backtest/bound.ts"

it("reads a duration in words, unless its length is in doubt", () => {
  for (const text of ["2 days", "2 Days", "2D", "48 hrs", "1 day, 23 hours 59 minutes 60 secs"])
    assert.strictEqual(periodMs(text), 172_800_000, text)
  assert.deepStrictEqual(["1 week", "5ms"].map(periodMs), [604_800_000, 5])
  for (const text of ["1M", "1 month", "1 year", "days", "2 days 3", "1,5 days"]) assert.isNaN(periodMs(text), text)
})

it.effect.each([
  ["2026-01-31 14:30:11.123456+00", "14:30:11"],
  ["2026-01-31 14:30:11-05", "19:30:11"],
  ["2026-01-31 14:30:11+05:30", "09:00:11"],
  ["2026-01-31 14:30:11 +0000 UTC", "14:30:11"],
  ["2026-01-31 4:30:11", "04:30:11"],
  ["Jan-31-2026 02:30:11 PM +UTC", "14:30:11"],
  ["3 days ago (Jan-31-2026 12:30:11 AM +UTC)", "00:30:11"],
  ["Jan-31-2026 12:30:11 PM UTC", "12:30:11"],
  ["January 31, 2026 at 14:30:11 UTC", "14:30:11"],
  ["Jan-31-2026", "00:00:00"],
  ["2026-01-31 UTC", "00:00:00"],
] as const)("reads the time %s", ([text, time]) =>
  Effect.map(readBound("from", text), (bound) =>
    assert.deepStrictEqual(bound, { since: Date.parse(`2026-01-31T${time}Z`) }),
  ),
)

it.effect("reads the end of a range, and refuses what is ambiguous or impossible", () =>
  Effect.gen(function* () {
    for (const text of ["latest", "Now"]) assert.deepStrictEqual(yield* readBound("to", text), {})
    assert.deepStrictEqual(yield* readBound("to", "Jan 31, 2026"), { until: Date.UTC(2026, 1) - 1 })
    for (const text of [
      "latest",
      "01/02/2026",
      "Feb-30-2026",
      "Jan-31-2026 14:30 AM",
      "2026-01-31 14:30 CST",
      "Ju-01-2026",
    ])
      assert.include((yield* Effect.flip(readBound("from", text))).reason, "expected a block's number")
  }),
)
