/* A Safe that schedules its calls in an AccessManager. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Hex } from "viem"
import { usd } from "../../../../../support/constants.ts"
import control from "../../../../../support/contracts/Control.json" with { type: "json" }
import { callData, openZeppelin, type StandardContracts } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import { DELAY } from "../queues.ts"
import { ALICE, BOB, OWNERS, startSafeWatch, THIEF } from "./safe-watch.ts"

const schedule = (to: Hex, data: Hex) => callData("schedule(address,bytes,uint48)", to, data, 0)

/** A vault of 1,000 USD under an AccessManager, of which a Safe is an admin with this delay. */
const deployVault = async (contracts: StandardContracts, safe: Hex, delay: number) => {
  const cash = await contracts.token()
  const authority = await contracts.deploy(openZeppelin("AccessManager"), "address", ALICE.address)
  const managed = await contracts.deploy(control.ManagedVault, "address", authority)
  await contracts.send(authority, "grantRole(uint64,address,uint32)", 0n, safe, delay)
  await contracts.send(cash, "mint(address,uint256)", managed, usd(1000))
  return { token: cash, manager: authority, vault: managed }
}

it.live("a sweep that a Safe schedules in an AccessManager pages from its proposal on, as one story", () =>
  Effect.gen(function* () {
    const { chain, contracts, deploySafe, watch, propose, execute, told, messages, until } = yield* startSafeWatch()
    const safe = yield* deploySafe(OWNERS, 2)
    const { token, manager, vault } = yield* wait(() => deployVault(contracts, safe, DELAY))
    yield* watch([safe, vault], { "funds-leaving": { tokens: token } })
    const ask = (data: Hex, nonce: bigint) => propose(safe, { to: manager, data, nonce }, [ALICE, BOB])
    const sweeping = callData("sweep(address,address)", token, THIEF.address)
    const setFee = schedule(vault, callData("setFee(uint256)", 1n))
    const sweep = yield* ask(callData("multicall(bytes[])", [setFee, schedule(vault, sweeping)]), 0n)
    const fee = yield* ask(schedule(vault, callData("setFee(uint256)", 2n)), 5n)
    const grant = callData("grantRole(uint64,address,uint32)", 0n, THIEF.address, 0)
    const admin = yield* ask(schedule(manager, grant), 6n)
    assert.match(yield* told(sweep), /^critical: A proposal to .*? would move 1,000 USD \(100 %\).* to 0x90F7/)
    assert.match(yield* told(fee), /^warning: .*A simulation showed nothing/)
    assert.match(yield* told(admin), /^critical: .*0x90F7/)

    yield* execute(sweep)
    assert.match(yield* told(sweep, 2), /^critical: .* has run the proposal, which now waits in .*100 %/)
    yield* wait(() => chain.client.increaseTime({ seconds: DELAY }))
    const run = (data: Hex) => callData("execute(address,bytes)", vault, data)
    const running = yield* ask(run(sweeping), 1n)
    assert.match(yield* told(running), /^warning: .*only runs a call that was announced/)
    yield* execute(running)
    yield* until("the loss pages", () =>
      Effect.sync(() => messages().some(({ severity, title }) => severity === "critical" && /leaving/i.test(title))),
    )
    yield* execute(yield* ask(run(callData("setFee(uint256)", 1n)), 2n))
    yield* until("the story ends", () =>
      Effect.sync(() => messages().some(({ text }) => /Ended .* had scheduled in .* was run/.test(text))),
    )
    assert.isEmpty(messages().filter(({ title }) => title.includes("Call scheduled")))
  }),
)

it.live("a Safe's call through an AccessManager pages although another caller has scheduled the same bytes", () =>
  Effect.gen(function* () {
    const { contracts, deploySafe, watch, propose, told, messages, until } = yield* startSafeWatch()
    const safe = yield* deploySafe(OWNERS, 2)
    const { token, manager, vault } = yield* wait(() => deployVault(contracts, safe, 0))
    yield* wait(() => contracts.send(manager, "grantRole(uint64,address,uint32)", 0n, BOB.address, DELAY))
    yield* watch([safe, vault], { "funds-leaving": { tokens: token } })
    const sweeping = callData("sweep(address,address)", token, THIEF.address)
    yield* wait(() => contracts.transact({ account: BOB.address, to: manager, data: schedule(vault, sweeping) }))
    yield* until("the operation is told", () =>
      Effect.sync(() => messages().some(({ title }) => title.includes("Call scheduled"))),
    )
    const atOnce = yield* propose(safe, { to: manager, data: callData("execute(address,bytes)", vault, sweeping) })
    assert.match(yield* told(atOnce), /^critical: .*would move 1,000 USD/)
  }),
)
