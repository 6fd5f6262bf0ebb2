import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { zeroHash } from "viem"
import { callData } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows } from "./guide.ts"
import { ALARMS, startAlarms, THIEF } from "./support/alarm-setup.ts"

it.live("the guide to detection pages for a scheduled takeover, and at the thresholds that it names", () =>
  Effect.gen(function* () {
    const guide = yield* startAlarms("docs/guides/detection.md")
    const { contracts, edit, follow, shown } = guide
    const timelock = yield* wait(() => contracts.timelock())
    const vault = yield* guide.deployVault
    yield* wait(() => contracts.send(vault, "transferOwnership(address)", timelock))

    yield* follow("--rpc-url", ALARMS)
    yield* follow("--destination pagerduty", ALARMS)
    assertShows(yield* follow("blockwatcher watch"), shown("Presets:"))
    edit("my-seeds/watches/protocol.yaml", `${vault}"`, `${vault}", name: Vault`)
    yield* guide.serve
    yield* guide.monitoring("timelock-scheduled")

    const takeover = callData("transferOwnership(address)", THIEF)
    const schedule = "schedule(address,uint256,bytes,bytes32,bytes32,uint256)"
    yield* wait(() => contracts.send(timelock, schedule, vault, 0n, takeover, zeroHash, zeroHash, 3600n))
    yield* guide.nextReading
    assertShows(yield* guide.messageWith("Would change"), shown("Would change"))
    yield* guide.pageWith("Would change")

    for (const ether of ["75", "25"]) {
      yield* guide.pay(vault, THIEF, ether)
      yield* guide.nextReading
    }
    const warning = yield* guide.messageWith("ETH is leaving")
    assert.match(warning, /\b20(\.\d+)? %[^]*^warning/m)

    yield* guide.pay(vault, THIEF, "150")
    yield* guide.nextReading
    assert.match(yield* guide.pageWith("ETH is leaving"), /\b50(\.\d+)? %/)
  }),
)
