import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"
import { printed } from "../support/code-blocks.ts"
import { writeFiles } from "../support/process.ts"
import { wait, waitUntil } from "../support/wait.ts"
import { assertShows } from "./guide.ts"
import { ALARMS, startAlarms, THIEF } from "./support/alarm-setup.ts"

it.live("the guide to alarms reports a takeover in Slack, and pages for a drain until it is acknowledged", () =>
  Effect.gen(function* () {
    const guide = yield* startAlarms(ALARMS)
    const { cwd, edit, follow, shown, pager } = guide
    const vault = yield* guide.deployVault

    assertShows(yield* follow("--rpc-url"), shown("The credentials"))
    edit("my-seeds/networks/local.yaml", /$/, printed(ALARMS, "yaml", "abi_services"))
    yield* writeFiles(cwd, { "addresses.csv": printed(ALARMS, "csv", "Vault") })
    assertShows(yield* follow("watch --from"), shown("Wrote 1 address"))

    const server = yield* guide.serve
    yield* guide.monitoring("owner-changed")
    yield* follow("test-sink slack")
    assertShows(yield* guide.messageWith("Test"), shown("Test:"))

    yield* wait(() => guide.contracts.send(vault, "transferOwnership(address)", THIEF))
    assertShows(yield* guide.messageWith("Owner of"), shown("Owner of"))

    yield* follow("--destination pagerduty")
    const route = readFileSync(join(cwd, "my-seeds/routes/all-to-pagerduty.yaml"), "utf8")
    assert.deepStrictEqual(parse(route), parse(printed(ALARMS, "yaml", "all-to-pagerduty")))
    yield* server.stop
    yield* guide.serve
    yield* follow("test-sink pagerduty")

    yield* guide.pay(vault, THIEF, "499.9")
    yield* guide.nextReading
    const page = yield* guide.pageWith("leaving")
    assertShows(page, shown("leaving Vault"))

    const isOpen = () => pager.open.values().some(({ payload }) => payload.summary === page)
    assert.isTrue(isOpen())
    yield* guide.acknowledge("local-5fbd0aa3-funds-leaving-coin")
    yield* waitUntil("the incident is resolved", () => !isOpen())
  }),
)
