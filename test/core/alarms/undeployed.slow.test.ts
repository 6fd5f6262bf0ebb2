import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { THIEF } from "../../support/constants.ts"
import published from "../../support/contracts/published.json" with { type: "json" }
import { callData, openZeppelin, StandardContracts } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

it.live.each([
  ["a watched Safe, while the server runs", "safe", 75],
  ["a watched Safe, during a stop that outlasts the daily inspection", "safe", 90_000],
  ["the owner of a watched beacon", "beacon", 75],
] as const)("a takeover soon after a late deployment pages: %s", ([, watched, seconds]) =>
  Effect.gen(function* () {
    const harness = yield* startWatchHarness()
    const { chain, contracts, token, expectPage } = harness
    const creation = yield* wait(() => contracts.safeCreation())
    const safe = `0x${(yield* wait(() => chain.client.call(creation))).data!.slice(-40)}` as const
    yield* harness.mint(safe, 1000)
    const beacon = yield* wait(() =>
      contracts.deploy(openZeppelin("UpgradeableBeacon"), "address, address", token, safe),
    )
    yield* harness.watch([{ safe, beacon }[watched]])

    const isStopped = seconds > 75
    if (isStopped) yield* harness.stop
    yield* wait(() => contracts.transact(creation))
    yield* wait(() => chain.mine(3))
    yield* wait(() => contracts.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)))
    yield* harness.pass(seconds)
    if (isStopped) yield* harness.restart

    yield* expectPage(/0x90F7…b906 is now an owner/)
    if (!isStopped) yield* expectPage(/A contract was deployed/)
    yield* harness.sampled
    assert.lengthOf(
      harness.pages().filter(({ text }) => !text.includes("A contract was deployed")),
      1,
    )
  }),
)

it.live.each(["Safe", "GnosisSafe"] as const)("the setup of a %s that was deployed without one pages", (singleton) =>
  Effect.gen(function* () {
    const { contracts, resources, watch, expectPage, sampled, pages, faults } = yield* startWatchHarness()
    const code = yield* wait(() => contracts.deploy(published[singleton]))
    const safe = yield* wait(() => contracts.deploy(published.GnosisSafeProxy, "address", code))
    const { control } = yield* resources().inspectAddress("n", safe)
    assert.deepStrictEqual(control, ["It is not set up, so anybody can become its owner"])
    yield* watch([safe])

    yield* wait(() => contracts.transact({ to: safe, data: StandardContracts.SAFE_SETUP }))
    yield* expectPage(/threshold is 1/)
    yield* wait(() => contracts.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)))
    yield* expectPage(/0x90F7…b906 is now an owner/)
    yield* sampled
    assert.lengthOf(pages(), 2)
    assert.isEmpty(yield* faults)
  }),
)

it.live("a delegation of an unused account is not told as a deployment", () =>
  Effect.gen(function* () {
    const { chain, token, watch, expectPage } = yield* startWatchHarness()
    yield* watch([THIEF])
    yield* wait(() => chain.client.setCode({ address: THIEF, bytecode: `0xef0100${token.slice(2)}` }))
    assert.match((yield* expectPage(/./)).text, /^The EIP-7702 delegate is .*can move all its funds/)
  }),
)
