import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { callData } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertShows } from "./guide.ts"
import { ALICE } from "./support/addresses.ts"
import { ALARMS, startAlarms, THIEF } from "./support/alarm-setup.ts"

const HOT_WALLET = ALICE
const OWNER_CHANGED = "local-5fbd0aa3-owner-changed"

const DELIVERIES = `{ matches(monitor: "${OWNER_CHANGED}") { nodes { deliveries { sink state } } } }`
type Deliveries = { matches: { nodes: Array<{ deliveries: Array<{ sink: string; state: string }> }> } }

it.live("the guide to tuning quiets a sweep and planned work, and a theft still pages", () =>
  Effect.gen(function* () {
    const guide = yield* startAlarms("docs/guides/tuning.md")
    const { contracts, follow, shown, run } = guide
    const vault = yield* guide.deployVault
    // It only takes a nonce, so that the Safe gets the address that the page shows.
    yield* wait(() => contracts.deploy("Echo"))
    const treasury = yield* wait(() => contracts.safe("1.4.1"))
    yield* guide.setBalance(HOT_WALLET, "1000")

    yield* follow("--rpc-url", ALARMS)
    yield* follow("--destination pagerduty", ALARMS)
    yield* guide.serve
    yield* guide.monitoring(
      "5fbd0aa3-funds-leaving",
      "709979c8-funds-leaving",
      "cf7e0fc9-funds-leaving",
      "safe-changed",
    )
    assert.notInclude(yield* follow("blockwatcher check"), "safe-executed")

    yield* guide.pay(HOT_WALLET, treasury, "900")
    yield* guide.pay(vault, THIEF, "75")
    yield* guide.nextReading
    yield* guide.pageWith("leaving Vault")
    assertShows(yield* guide.messageWith("leaving Vault"), shown("leaving Vault"))
    yield* guide.pay(HOT_WALLET, THIEF, "99")
    yield* guide.nextReading
    yield* guide.pageWith("leaving Hot wallet")
    assert.include(yield* guide.messageWith("leaving Hot wallet"), THIEF)

    const silenced = yield* follow("blockwatcher silence")
    assertShows(silenced, shown("Silenced"))
    yield* wait(() => contracts.send(vault, "transferOwnership(address)", treasury))
    yield* guide.messageWith("Owner of Vault")
    yield* guide.acknowledge(OWNER_CHANGED)
    yield* wait(() => contracts.execute(treasury, vault, callData("transferOwnership(address)", THIEF)))
    yield* guide.messageWith(`newOwner: ${THIEF}`)

    // A page could arrive after the message in Slack, so wait until both changes have an outcome at the pager.
    const statesAtPager = Effect.map(guide.ask<Deliveries>(DELIVERIES), ({ matches }) =>
      matches.nodes
        .flatMap(({ deliveries }) => deliveries.filter(({ sink }) => sink === "pagerduty"))
        .map(({ state }) => state),
    )
    const outcomes = yield* waitFor(
      "no page is on its way",
      statesAtPager,
      (states) => states.length >= 2 && !states.includes("WAITING"),
    )
    assert.deepStrictEqual(new Set(outcomes), new Set(["SILENCED"]))
    const ownerPages = () => guide.pages().filter((page) => page.includes("Owner of Vault"))
    assert.isEmpty(ownerPages())
    yield* run(`npx ${/blockwatcher silence --end \S+/.exec(silenced)![0]}`)
    assert.include(yield* guide.pageWith("Owner of Vault"), "0x3C44…93BC")
    assert.lengthOf(ownerPages(), 1)

    yield* follow("balance-below")
    yield* follow("unwatch")
    yield* waitFor(
      "the new monitor is there, and the vault's are gone",
      run("npx blockwatcher monitors"),
      (list) => list.includes("balance-below") && !list.includes("5fbd0aa3"),
    )
  }),
)
