import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readingFaults } from "../../../core/services/health/faults/network-faults.ts"
import { notStarted } from "../../../core/services/resources/views-of.ts"
import { checkAlerts } from "./promtool.ts"

it.live.each([
  { recent: 2, causes: [], alerts: [] },
  { recent: 3, causes: ["critical network_skipping"], alerts: ["NetworkSkipping"] },
])("three recent gaps withhold the heartbeat and raise an alert; there are $recent", ({ recent, causes, alerts }) =>
  Effect.gen(function* () {
    const gaps = [{ id: "1", from: 1, to: 90, text: "", since: 0, recent }]
    const network = { ...notStarted, id: "net", state: "RUNNING", conditions: [], monitorErrors: [], gaps } as const
    assert.deepStrictEqual(
      readingFaults(network, []).map(({ severity, cause }) => `${severity} ${cause}`),
      causes,
    )
    const scrape = `blockwatcher_recent_gaps{network="net"} ${recent}`
    assert.isNull(yield* checkAlerts([scrape, scrape], alerts))
  }),
)
