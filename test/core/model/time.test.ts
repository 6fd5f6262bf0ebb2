import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { MonitorTest } from "../../../core/model/monitor-test.ts"

it.each([
  ["2027-02-28T00:00:00Z", true],
  ["2027-02-28", true],
  ["2027-02-30T00:00:00Z", false],
  ["2027-02-30", false],
])("%s is the start of a monitor's test: %s", (start, isValid) =>
  assert.strictEqual(Schema.is(MonitorTest.fields.start)(start), isValid),
)
