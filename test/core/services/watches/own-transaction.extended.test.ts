import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { callData } from "../../../support/standard-contracts.ts"
import { startRefreshWorld, THIEF, usd, wait, WALLET } from "./refresh-world.ts"

it.live("an account gets a token for nothing but a fee, and its theft pages", () =>
  Effect.gen(function* () {
    const world = yield* startRefreshWorld("alchemy")
    const { chain, contracts, token, inspectedAt } = world
    const send = (signature: string, to: string) =>
      wait(() => contracts.transact({ account: WALLET, to: token, data: callData(signature, to, usd(500)) }))
    yield* world.watch([WALLET])
    const first = yield* inspectedAt

    // A transaction that brings nothing causes no inspection.
    yield* wait(() => contracts.transact({ account: WALLET, to: WALLET }))
    yield* Effect.all([world.sampled, world.sampled])
    assert.strictEqual(yield* inspectedAt, first)

    yield* send("mint(address,uint256)", WALLET)
    // This node serves no search so far back.
    yield* wait(() => chain.mine(20))
    yield* world.told(/Now watched: the token USD/)
    assert.isBelow((yield* inspectedAt) - first, 1_800_000, "it was not the daily inspection")

    yield* world.sampled
    yield* send("transfer(address,uint256)", THIEF)
    yield* world.told(/^critical: USD is leaving Ours.* 500 USD went to 0x90F7…b906/)
  }),
)
