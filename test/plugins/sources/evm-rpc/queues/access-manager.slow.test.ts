import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DAY, THIEF } from "../../../../support/constants.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startManagedVault } from "./managed-vault.ts"
import { DELAY } from "./queues.ts"

it.live("an AccessManager's new admin pages while it waits, and each story ends with its reason", () =>
  Effect.gen(function* () {
    const { manager, vault, schedule, story, storyOf, ...harness } = yield* startManagedVault
    const setFee = (fee: bigint) => schedule({ to: vault, data: callData("setFee(uint256)", fee) })
    const over = yield* setFee(1n)
    yield* wait(over.cancel)
    const early = yield* setFee(2n)
    yield* harness.watchVault
    assert.match(yield* story(early, "warning"), /0xf39F…2266/)
    const { blindSpots = [] } = yield* harness.resources().inspectAddress("n", vault)
    assert.notMatch(blindSpots.join("\n"), /not judged/)

    const admin = yield* schedule({ to: manager, data: callData("grantRole(uint64,address,uint32)", 0n, THIEF, 0) })
    const [executed, direct] = [yield* setFee(3n), yield* setFee(4n)]
    assert.include(yield* story(admin, "critical"), "0x90F7…b906")
    yield* story(direct, "warning")
    yield* wait(admin.cancel)
    assert.include(yield* story(admin, "critical", "resolved"), "was cancelled")

    yield* harness.pass(DELAY)
    yield* wait(() => executed.execute().then(direct.callDirectly))
    for (const call of [executed, direct]) assert.include(yield* story(call, "warning", "resolved"), "was run")

    // The same call has the same id, and the end of its earlier nonce says nothing about this one.
    const again = yield* setFee(3n)
    yield* story(again, "warning", "resolved", "warning")
    yield* harness.pass(DELAY + 7 * DAY)
    assert.include(yield* story(again, "warning", "resolved", "warning", "resolved"), "has expired")
    assert.include(yield* story(early, "warning", "resolved"), "has expired")
    assert.isEmpty(storyOf(over))
    assert.strictEqual(yield* harness.problemsOf({ address: manager }), "")
  }),
)

it.live("an AccessManager's sweep pages while it waits, whether the manager or only its caller can make it", () =>
  Effect.gen(function* () {
    const { vault, token, schedule, story, ...harness } = yield* startManagedVault
    const collect = yield* schedule({ to: vault, data: callData("collect(address)", token) })
    yield* harness.pass(DELAY)
    yield* harness.watchVault
    const sweep = yield* schedule({ to: vault, data: callData("sweep(address,address)", token, THIEF) })
    const fee = yield* schedule({ to: vault, data: callData("setFee(uint256)", 1n) })
    assert.notInclude(yield* story(fee, "warning"), "revert")
    assert.match(yield* story(sweep, "critical"), /100 %.*0x90F7…b906/)
    yield* harness.until("the call that is ready pages", () =>
      Effect.sync(() => harness.storyOf(collect).some(({ severity }) => severity === "critical")),
    )
  }),
)
