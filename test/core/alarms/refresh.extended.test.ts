import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { HOUR, THIEF, usd } from "../../support/constants.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

it.live("a Safe lends its funds, and the theft of the receipts an hour later pages", () =>
  Effect.gen(function* () {
    const harness = yield* startWatchHarness({ plan: "alchemy" })
    const { chain, contracts, token, lender, receipt, told } = harness
    const safe = yield* wait(() => contracts.safe("1.4.1"))
    yield* harness.mint(safe, 1000)
    yield* wait(() => contracts.execute(safe, token, callData("approve(address,uint256)", lender, usd(900))))
    yield* harness.watch([safe])
    yield* wait(async () => {
      await contracts.execute(safe, lender, callData("supply(uint256)", usd(900)))
      // This node serves no search so far back.
      await chain.mine(20)
    })
    yield* told(/^critical: .* is leaving Ours.* 900 unverified aUSD .* came back/)
    const { text } = yield* told(/^info: The watch of Ours was updated/)
    assert.match(
      text,
      new RegExp(`^Ours \\(${safe}\\) on n was .* Now watched: the token aUSD \\(${receipt}\\)\\.$`, "i"),
    )

    yield* harness.refreshAfter(HOUR)
    yield* wait(() => contracts.execute(safe, receipt, callData("transfer(address,uint256)", THIEF, usd(900))))
    yield* told(/^critical: aUSD is leaving Ours.* 900 aUSD went to 0x90F7…b906/)
    assert.lengthOf(harness.notices(), 1)
  }),
)
