import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { callData } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"
import { ALARMS, startAlarms, THIEF } from "./alarm-setup.ts"
import { assertShows } from "./guide.ts"

const HOT_WALLET = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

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
    yield* guide.acknowledge("local-5fbd0aa3-owner-changed")
    yield* wait(() => contracts.execute(treasury, vault, callData("transferOwnership(address)", THIEF)))
    yield* guide.messageWith(`newOwner: ${THIEF}`)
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
