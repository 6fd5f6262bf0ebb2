import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { THIEF, usd, WALLET } from "../../support/constants.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

it.live("an account gets a token for nothing but a fee, and its theft pages", () =>
  Effect.gen(function* () {
    const harness = yield* startWatchHarness({ plan: "alchemy" })
    const { chain, contracts, token, inspectedAt } = harness
    const send = (signature: string, to: string) =>
      wait(() => contracts.transact({ account: WALLET, to: token, data: callData(signature, to, usd(500)) }))
    yield* harness.watch([WALLET])
    const first = yield* inspectedAt

    // A transaction that brings nothing causes no inspection.
    yield* wait(() => contracts.transact({ account: WALLET, to: WALLET }))
    yield* Effect.all([harness.sampled, harness.sampled])
    assert.strictEqual(yield* inspectedAt, first)

    yield* send("mint(address,uint256)", WALLET)
    // This node serves no search so far back.
    yield* wait(() => chain.mine(20))
    yield* harness.told(/Now watched: the token USD/)
    assert.isBelow((yield* inspectedAt) - first, 1_800_000, "it was not the daily inspection")

    yield* harness.sampled
    yield* send("transfer(address,uint256)", THIEF)
    yield* harness.told(/^critical: USD is leaving Ours.* 500 USD went to 0x90F7…b906/)
  }),
)
