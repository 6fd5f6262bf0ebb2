import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { concat, pad, size, toFunctionSelector, toHex } from "viem"
import { ACCOUNT } from "../../../support/anvil.ts"
import { USERS } from "../../../support/protocols/deployer.ts"
import { artifact, batch, BOB, execution } from "../../../support/safe-calls.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { wait } from "../../../support/wait.ts"
import { assertLines, call, startControlledPools } from "./controlled-pools.ts"

const SIGN_MESSAGE_LIB = "0xd53cd0aB83D845Ac265BE939c57F53AD838012c9"

const nobody = (i: number) => pad(toHex(0x10000 + i), { size: 20 })
const naming = (signature: string) => new RegExp(`^warning: A controller has called.*${toFunctionSelector(signature)}`)

it.live("a controller is judged by its own past, and a refresh leaves its monitor alone", () =>
  Effect.gen(function* () {
    const { harness, deployer, contracts, pools, controller, run, watch, linesOf } = yield* startControlledPools
    deployer.abis.set(pools[0], deployer.abis.get(controller)!)
    const setMood = (to: typeof controller) => contracts.transact({ ...call(to, "setMood(uint256)", 1), account: BOB })
    for (let i = 0; i < 30; i++) yield* wait(() => setMood(controller))
    yield* watch(pools)
    const revisions = Effect.map(harness.monitors, (all) => all.map(({ revision }) => revision))
    const before = yield* revisions

    assertLines(yield* linesOf(() => setMood(controller)))
    assertLines(yield* linesOf(() => setMood(pools[0])), /MoodUpdated on Ours/)
    yield* harness.refreshAfter(2 * 86_400)
    assert.sameMembers(yield* revisions, before)
    assertLines(yield* linesOf(() => run(call(controller, "setOracle(address)", BOB))), /has called/, /OracleUpdated/)
  }),
)

it.live.each(["from the start", "later"])(
  "a controller that is listed %s has its own parameters until it is removed",
  (when) =>
    Effect.gen(function* () {
      const { harness, contracts, pools, controller, watch, linesOf } = yield* startControlledPools
      const list = (choice: object | false) =>
        watch([pools[0], { address: controller, presets: { "setting-changed": choice } }, pools[1]])
      const change = linesOf(() => contracts.send(controller, "setMoodAndFee(uint256,uint256)", 1, 2))
      const untilWatched = (...events: ReadonlyArray<string>) =>
        harness
          .until(`only ${events.join()} are watched`, () =>
            Effect.map(harness.monitorsOf(controller), (all) => {
              const selected = JSON.stringify(all.map(({ selector }) => selector))
              return ["FeeSet", "MoodUpdated"].every((name) => selected.includes(name) === events.includes(name))
            }),
          )
          .pipe(Effect.andThen(harness.sampled))
      if (when === "later") yield* watch(pools)

      yield* list({ page: "FeeSet", ignore: "MoodUpdated" })
      assertLines(yield* change, /^critical: .*FeeSet/)
      yield* harness.refreshAfter(2 * 86_400)
      assertLines(yield* change, /^critical: .*FeeSet/)
      if (when === "later") {
        yield* list(false)
        yield* untilWatched()
        assertLines(yield* change)
      }
      yield* watch(pools)
      yield* untilWatched("FeeSet", "MoodUpdated")
      assertLines(yield* change, /^warning: .*MoodUpdated.*FeeSet/)
    }),
)

it.live("a Safe's payments and its calls to others are exempt, but hide no other call of their batch", () =>
  Effect.gen(function* () {
    const { harness, contracts, safe, controller, run, watch, linesOf } = yield* startControlledPools
    const { token } = harness
    yield* harness.mint(safe, 1_000)
    yield* wait(() => contracts.transact({ to: safe, value: 1_000n }))
    yield* wait(() => contracts.send(token, "transferOwnership(address)", safe))
    yield* wait(() => run(call(token, "acceptOwnership()")))
    yield* watch([token])
    const transfer = call(token, "transfer(address,uint256)", BOB, 1)
    const routine = [transfer, { to: BOB, value: 1n }, call(controller, "setFee(uint256)", 1)] as const

    assertLines(yield* linesOf(() => run(transfer).then(() => run(...routine))))
    assertLines(
      yield* linesOf(() => run(...routine, call(token, "approve(address,uint256)", BOB, 1))),
      /has called Ours/,
    )
    assertLines(
      yield* linesOf(() => run(call(token, "transferOwnership(address)", BOB))),
      /^critical/,
      /has called Ours/,
    )
  }),
)

it.live("an hourly call gives five messages a day, and mutes no other function or target", () =>
  Effect.gen(function* () {
    const { harness, pools, controller, run, watch, linesOf } = yield* startControlledPools
    yield* watch(pools)
    const hourly = (i: number) => call(pools[1], "tune(uint256)", i)
    for (let hour = 0; hour < 20; hour++) {
      yield* wait(() => run(hourly(hour)))
      yield* harness.pass(3_600)
    }
    assertLines(yield* linesOf(() => run(hourly(1), hourly(2))), ...Array<RegExp>(5).fill(/may be muted/))

    assertLines(yield* linesOf(() => run(call(controller, "tune(uint256)", 1))), naming("tune(uint256)"))
    for (const [length, signature] of [
      [20, "deposit(uint256)"],
      [300, "setMood(uint256)"],
    ] as const) {
      const padding = Array.from({ length }, (_, i) => [call(nobody(i), "ping()"), hourly(i)]).flat()
      assertLines(yield* linesOf(() => run(...padding, call(pools[1], signature, 1))), naming(signature))
    }
  }),
)

it.live("a foreign delegate call, a malformed batch and an unknown execution each warn once", () =>
  Effect.gen(function* () {
    const { harness, contracts, safe, multiSend, pools, run, watch, linesOf } = yield* startControlledPools
    const { client } = harness.chain
    yield* wait(() =>
      client.setCode({
        address: SIGN_MESSAGE_LIB,
        bytecode: artifact("1.4.1", "libraries/", "SignMessageLib").deployedBytecode,
      }),
    )
    yield* wait(() => run(call(safe, "addOwnerWithThreshold(address,uint256)", nobody(9), 1)))
    yield* watch(pools)
    const delegate = (i: number) => ({ to: nobody(i), operation: 1 })
    const warning = /^warning: .*unknown effects.*delegate call/

    assertLines(yield* linesOf(() => run({ ...call(SIGN_MESSAGE_LIB, "signMessage(bytes)", "0x"), operation: 1 })))
    for (let i = 0; i < 6; i++) yield* wait(() => run(delegate(1)))
    assert.lengthOf(yield* linesOf(() => run(delegate(1))), 5)
    assertLines(yield* linesOf(() => run(delegate(2))), warning)
    for (let i = 3; i < 9; i++) assertLines(yield* linesOf(() => run({ to: BOB }, delegate(i))), warning)
    const padding = Array.from({ length: 6_000 }, () => ({ to: BOB }) as const)
    assertLines(yield* linesOf(() => run(...padding, call(pools[0], "tune(uint256)", 1))), /unknown effects/)
    assertLines(yield* linesOf(() => run(batch(multiSend, [{ to: BOB }], "0x01"))), warning)

    // This owner keeps the Safe's transaction in its code, after 41 bytes that send it, so no input shows it.
    const hidden = execution({ to: BOB }, nobody(9))
    const length = toHex(size(hidden), { size: 2 })
    const bytecode = concat(["0x61", length, "0x60295f395f5f61", length, "0x5f5f73", safe, "0x5af100000000", hidden])
    yield* wait(() => client.setCode({ address: nobody(9), bytecode }))
    assertLines(yield* linesOf(() => contracts.transact({ to: nobody(9) })), /^warning: .*content is not known/)
  }),
)

it.live("a module's call warns if the transaction shows it", () =>
  Effect.gen(function* () {
    const { contracts, safe, pools, controller, run, watch, linesOf } = yield* startControlledPools
    yield* wait(() => run(call(safe, "enableModule(address)", ACCOUNT)))
    yield* watch(pools)
    const byModule = (to: string) =>
      linesOf(() =>
        contracts.send(
          safe,
          "execTransactionFromModule(address,uint256,bytes,uint8)",
          to,
          0,
          callData("setSlack(uint256)", 1),
          0,
        ),
      )

    assertLines(yield* byModule(USERS[1]))
    assertLines(yield* byModule(controller), naming("setSlack(uint256)"))
  }),
)
