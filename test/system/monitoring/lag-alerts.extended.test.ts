import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { checkAlerts } from "./promtool.ts"

it.live.each([
  ["network_behind", 300, ["NetworkBehind"]],
  ["network_behind", Number.NaN, ["NetworkBehind"]],
  ["finality_stalled", 21_600, ["FinalityStalled"]],
  ["head_old", 86_400, ["HeadOld"]],
  ["source_stalled", Number.NaN, ["SourceStalled"]],
  [null, 86_400, []],
] as const)("a lag raises the alert of its cause, and none without one: %j", ([cause, seconds, alerts]) =>
  Effect.gen(function* () {
    const trouble = cause === null ? "" : `blockwatcher_trouble_start_time_seconds{cause="${cause}",network="net"} 1`
    const body = `blockwatcher_lag_seconds{network="net"} ${seconds}\n${trouble}`
    assert.isNull(yield* checkAlerts([body, body], alerts))
  }),
)
