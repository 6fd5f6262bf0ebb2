import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { maxUint256, zeroHash } from "viem"
import { deployAave, VARIABLE_RATE } from "../../../support/protocols/aave.ts"
import { USERS } from "../../../support/protocols/deployer.ts"
import { wait } from "../../../support/wait.ts"
import { type Act, assertRare, startProtocolWatch } from "./protocol-watch.ts"

const [LENDER, LONG, SHORT] = USERS
const THIEF = "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65"

const startAave = Effect.gen(function* () {
  const harness = yield* startProtocolWatch
  return { ...harness, aave: yield* wait(() => deployAave(harness.deployer)) }
})

it.live("each setting that Aave's stolen admin key changes gives one warning", () =>
  Effect.gen(function* () {
    const { aave, watch, expectWarnings } = yield* startAave
    const { provider, configurator, oracle } = aave
    const weth = aave.weth.token.address
    const { feed, rates, junk, otherOracle } = yield* wait(async () => ({
      feed: (await aave.deployFeed(1_000_000)).address,
      rates: (await aave.deployRates(5)).address,
      junk: (await aave.deploy("MintableERC20", "Junk", "JUNK", 18)).address,
      otherOracle: (await aave.deploy("PriceOracle")).address,
    }))
    yield* watch(aave.watched)

    yield* expectWarnings({
      "a price source": [() => oracle.send("setAssetSources", [weth], [feed]), /AssetSourceUpdated/],
      "the fallback oracle": [() => oracle.send("setFallbackOracle", otherOracle), /FallbackOracleUpdated/],
      "a collateral factor of 98 %": [
        () => configurator.send("configureReserveAsCollateral", weth, 9_800n, 9_850n, 10_100n),
        /CollateralConfigurationChanged.*ltv 9,800/,
      ],
      "a cap on supply": [() => configurator.send("setSupplyCap", weth, 9_000_000n), /SupplyCapChanged.*9,000,000/],
      "a cap on loans": [() => configurator.send("setBorrowCap", weth, 8_000_000n), /BorrowCapChanged.*8,000,000/],
      "a new reserve": [
        () => configurator.send("initReserves", [aave.listingOf(junk, "JUNK", 18)]),
        /ReserveInitialized/,
      ],
      "a new collateral": [
        () => configurator.send("configureReserveAsCollateral", junk, 9_000n, 9_100n, 10_100n),
        /CollateralConfigurationChanged.*ltv 9,000/,
      ],
      "the rates": [
        () => configurator.send("setReserveInterestRateStrategyAddress", weth, rates),
        /ReserveInterestRateStrategyChanged/,
      ],
      "unbacked minting": [
        () => configurator.send("setUnbackedMintCap", weth, 7_000_000n),
        /UnbackedMintCapChanged.*7,000,000/,
      ],
      "a freeze": [() => configurator.send("setReserveFreeze", weth, true), /ReserveFrozen/],
      "a pause of all three reserves": [() => configurator.send("setPoolPause", true), /ReservePaused/],
      "the oracle": [() => provider.send("setPriceOracle", otherOracle), /PriceOracleUpdated/],
    })
  }),
)

it.live("Aave's ACL manager and provider are found as controllers, and a new ACL manager pages once", () =>
  Effect.gen(function* () {
    const { aave, watch, controllersOf, messagesOf } = yield* startAave
    const { provider, aclManager, pool, configurator, oracle, weth, usdc } = aave
    for (const contract of [pool, configurator, oracle, weth.aToken, usdc.aToken])
      assert.sameMembers(yield* controllersOf(contract), [provider.address, aclManager.address])
    const other = yield* wait(() => aave.deploy("ACLManager", provider.address))
    yield* watch(aave.watched)

    const messages = yield* messagesOf(() => provider.send("setACLManager", other.address))
    assert.sameMembers(
      messages.map(({ severity }) => severity),
      ["critical", "warning"],
    )
    for (const { text } of messages) assert.match(text, /ACLManagerUpdated.*0xf39F…2266/)
  }),
)

it.live("at most one in twenty acts of Aave's users is reported as a setting", () =>
  Effect.gen(function* () {
    const { aave, watch, falseWarnings, expectWarnings } = yield* startAave
    const { provider, pool, configurator, weth, usdc, supply, borrow } = aave
    const [WETH, USDC] = [weth.token.address, usdc.token.address]
    const simpleBorrower = yield* wait(() => aave.deploy("MockFlashLoanSimpleReceiver", provider.address))
    const borrower = yield* wait(() => aave.deploy("MockFlashLoanReceiver", provider.address))
    yield* watch(aave.watched)

    const liquidate = (whole: number, wantsATokens: boolean) =>
      pool.sendAs(LENDER, "liquidationCall", WETH, USDC, LONG, usdc.units(whole), wantsATokens)
    const acts: Record<string, Act> = {
      "supplies WETH": () => supply(LENDER, weth, 10),
      "supplies USDC as a new collateral": () => supply(LONG, usdc, 500),
      "supplies for another": () => pool.sendAs(LENDER, "supply", WETH, weth.units(1), THIEF, 0),
      "uses the older name of supply": () => pool.sendAs(SHORT, "deposit", USDC, usdc.units(900), SHORT, 7),
      "borrows USDC": () => borrow(LONG, usdc, 5_000),
      "borrows WETH": () => borrow(SHORT, weth, 2),
      "repays a part": () => pool.sendAs(LONG, "repay", USDC, usdc.units(1_000), VARIABLE_RATE, LONG),
      "repays for another": () => pool.sendAs(LENDER, "repay", WETH, weth.units(1), VARIABLE_RATE, SHORT),
      "repays with aTokens": () => pool.sendAs(LONG, "repayWithATokens", USDC, usdc.units(100), VARIABLE_RATE),
      "withdraws a part": () => pool.sendAs(LENDER, "withdraw", USDC, usdc.units(20_000), LENDER),
      "switches a collateral off": () => pool.sendAs(LONG, "setUserUseReserveAsCollateral", USDC, false),
      "switches a collateral on": () => pool.sendAs(LONG, "setUserUseReserveAsCollateral", USDC, true),
      "withdraws all": () => pool.sendAs(LONG, "withdraw", USDC, maxUint256, LONG),
      "enters e-mode": () => pool.sendAs(SHORT, "setUserEMode", 1),
      "leaves e-mode": () => pool.sendAs(SHORT, "setUserEMode", 0),
      "transfers aTokens": () => weth.aToken.sendAs(LENDER, "transfer", SHORT, weth.units(3)),
      "approves aTokens": () => usdc.aToken.sendAs(LENDER, "approve", SHORT, usdc.units(100)),
      "spends an approval": () => usdc.aToken.sendAs(SHORT, "transferFrom", LENDER, THIEF, usdc.units(100)),
      "delegates credit": () => usdc.variableDebtToken.sendAs(LENDER, "approveDelegation", SHORT, usdc.units(700)),
      "borrows on that credit": () => pool.sendAs(SHORT, "borrow", USDC, usdc.units(700), VARIABLE_RATE, 0, LENDER),
      "takes a flash loan": () =>
        pool.sendAs(SHORT, "flashLoanSimple", simpleBorrower.address, USDC, usdc.units(1_000_000), "0x", 0),
      "takes a flash loan of two tokens": () =>
        pool.sendAs(LONG, "flashLoan", borrower.address, [WETH, USDC], [500n, 500n], [0n, 0n], LONG, "0x", 0),
      "liquidates after a fall of the price": () => weth.setPrice(1_200).then(() => liquidate(2_000, false)),
      "liquidates for aTokens": () => liquidate(2_000, true),
      "repays all": () => pool.sendAs(SHORT, "repay", WETH, maxUint256, VARIABLE_RATE, SHORT),
      "pays the treasury its share": () => pool.sendAs(SHORT, "mintToTreasury", [WETH, USDC]),
    }
    assertRare(yield* falseWarnings(acts), acts)
    yield* expectWarnings({
      "a setting after all that": [() => configurator.send("setReserveFactor", USDC, 9_000n), /ReserveFactorChanged/],
    })
  }),
)

it.live("a timelock's call of Aave's oracle shows its function and arguments, and a role shows its name", () =>
  Effect.gen(function* () {
    const { aave, deployer, watch, messagesOf } = yield* startAave
    const { aclManager, oracle, weth } = aave
    const timelock = yield* wait(() => deployer.contracts.timelock())
    yield* wait(() => aclManager.send("addPoolAdmin", timelock))
    yield* watch({ ...aave.watched, Timelock: { address: timelock }, WETH: weth.token })

    const call = oracle.encode("setAssetSources", [weth.token.address], [THIEF])
    const schedule = "schedule(address,uint256,bytes,bytes32,bytes32,uint256)"
    const scheduled = yield* messagesOf(() =>
      deployer.contracts.send(timelock, schedule, oracle.address, 0n, call, zeroHash, zeroHash, 3_600n),
    )
    assert.lengthOf(scheduled, 1)
    for (const part of ["setAssetSources", "Oracle", "WETH", THIEF.slice(0, 6)])
      assert.include(scheduled[0]!.text, part)

    const granted = yield* messagesOf(() => aclManager.send("addPoolAdmin", THIEF))
    assert.deepStrictEqual(
      granted.map(({ severity }) => severity),
      ["critical"],
    )
    assert.include(granted[0]!.text, "POOL_ADMIN")
  }),
)
