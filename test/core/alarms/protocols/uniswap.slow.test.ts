import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { maxUint128, parseEther, zeroAddress } from "viem"
import { USERS } from "../../../support/protocols/deployer.ts"
import { deployUniswapV3, deployUniswapV4, EVEN_PRICE } from "../../../support/protocols/uniswap.ts"
import { wait } from "../../../support/wait.ts"
import { type Act, assertRare, startProtocolWatch } from "./protocol-watch.ts"

const [PROVIDER, TRADER, OTHER] = USERS
const THIEF = "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65"

const startUniswap = Effect.gen(function* () {
  const harness = yield* startProtocolWatch
  const v3 = yield* wait(() => deployUniswapV3(harness.deployer))
  const v4 = yield* wait(() => deployUniswapV4(harness.deployer))
  yield* harness.watch({ ...v3.watched, ...v4.watched })
  return { ...harness, v3, v4 }
})

it.live("each setting that Uniswap's stolen admin key changes gives one warning", () =>
  Effect.gen(function* () {
    const { v3, v4, expectWarnings } = yield* startUniswap
    yield* expectWarnings({
      "the fee of a pool of v3": [() => v3.pool.send("setFeeProtocol", 4, 4), /SetFeeProtocol.*feeProtocol0New 4/],
      "a new tier of fees in v3": [() => v3.factory.send("enableFeeAmount", 100, 1), /FeeAmountEnabled.*fee 100/],
      "the controller of v4's fees": [
        () => v4.manager.send("setProtocolFeeController", THIEF),
        /ProtocolFeeControllerUpdated.*0x15d3/,
      ],
      "the fee of a pool of v4": [
        () => v4.manager.sendAs(THIEF, "setProtocolFee", v4.key, 1_000),
        /ProtocolFeeUpdated.*protocolFee 1,000/,
      ],
    })
  }),
)

it.live("a new owner of Uniswap's factory pages for a pool that is watched alone", () =>
  Effect.gen(function* () {
    const { deployer, watch, controllersOf, messagesOf } = yield* startProtocolWatch
    const { pool, factory } = yield* wait(() => deployUniswapV3(deployer))
    assert.deepStrictEqual(yield* controllersOf(pool), [factory.address])
    yield* watch({ Pool: pool })
    const messages = yield* messagesOf(() => factory.send("setOwner", THIEF))
    assert.deepStrictEqual(
      messages.map(({ severity }) => severity),
      ["critical"],
    )
  }),
)

it.live("at most one in twenty acts of Uniswap's users is reported as a setting", () =>
  Effect.gen(function* () {
    const { v3, v4, falseWarnings, expectWarnings } = yield* startUniswap
    const { pool, factory } = v3
    const { manager, key } = v4
    const receipt = BigInt(key.currency1)
    const acts: Record<string, Act> = {
      "v3: sells an exact amount": () => v3.swap(TRADER, true, 500),
      "v3: buys an exact amount": () => v3.swap(OTHER, false, -700),
      "v3: adds liquidity": () => v3.addLiquidity(OTHER, 600, 50_000),
      "v3: takes a flash loan": () => v3.flashLoan(TRADER, 100_000),
      "v3: updates its fees": () => pool.sendAs(PROVIDER, "burn", -6_000, 6_000, 0n),
      "v3: removes liquidity": () => pool.sendAs(OTHER, "burn", -600, 600, parseEther("50000")),
      "v3: collects": () => pool.sendAs(OTHER, "collect", OTHER, -600, 600, maxUint128, maxUint128),
      "v3: pays for a longer history": () => pool.sendAs(TRADER, "increaseObservationCardinalityNext", 10),
      "v3: creates a pool": () => factory.sendAs(OTHER, "createPool", ...v3.pair, 500),
      "v3: initialises it": async () => (await v3.poolOf(500)).sendAs(OTHER, "initialize", EVEN_PRICE),
      "v4: sells an exact amount": () => v4.swap(TRADER, true, -500),
      "v4: buys an exact amount": () => v4.swap(OTHER, false, 700),
      "v4: swaps for receipts": () => v4.swap(TRADER, true, -300, true),
      "v4: adds liquidity": () => v4.changeLiquidity(OTHER, 600, 50_000),
      "v4: donates": () => v4.donate(TRADER, 10),
      "v4: removes liquidity": () => v4.changeLiquidity(OTHER, 600, -50_000),
      "v4: creates a pool": () => manager.sendAs(OTHER, "initialize", { ...key, fee: 500 }, EVEN_PRICE),
      "v4: creates a pool of the coin": () =>
        manager.sendAs(TRADER, "initialize", { ...key, currency0: zeroAddress }, EVEN_PRICE),
      "v4: transfers receipts": () => manager.sendAs(TRADER, "transfer", OTHER, receipt, 1_000n),
      "v4: approves receipts": () => manager.sendAs(TRADER, "approve", OTHER, receipt, 1_000n),
      "v4: names an operator": () => manager.sendAs(TRADER, "setOperator", PROVIDER, true),
      "v4: spends as that operator": () => manager.sendAs(PROVIDER, "transferFrom", TRADER, OTHER, receipt, 1_000n),
      "v4: removes the operator": () => manager.sendAs(TRADER, "setOperator", PROVIDER, false),
    }
    assertRare(yield* falseWarnings(acts), acts)
    yield* expectWarnings({ "a setting after all that": [() => pool.send("setFeeProtocol", 5, 5), /SetFeeProtocol/] })
  }),
)
