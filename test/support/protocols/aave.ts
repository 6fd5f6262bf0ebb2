import { globSync } from "node:fs"
import { join } from "node:path"
import { type Address, maxUint256, pad, parseUnits, toHex, zeroAddress } from "viem"
import { ACCOUNT } from "../anvil.ts"
import { programPath } from "../programs.ts"
import { type Compiled, type Contract, type Deployer, readArtifact, USERS } from "./deployer.ts"

/** The mode of a loan whose interest rate varies. */
export const VARIABLE_RATE = 2n

const TREASURY = "0x000000000000000000000000000000000000fee5"

const artifactOf = (name: string): Compiled => {
  const [path] = globSync(join(programPath("aave-v3"), `artifacts/contracts/**/${name}.json`))
  return readArtifact(path!)
}

/** Returns a function that deploys a contract of Aave by its name, after the libraries that it needs. */
const linkingDeployer = (deployer: Deployer) => {
  const libraries = new Map<string, Address>()
  const deploy = async (name: string, ...args: ReadonlyArray<unknown>): Promise<Contract> => {
    const { abi, bytecode, linkReferences = {} } = artifactOf(name)
    let linked = bytecode
    for (const [library, places] of Object.values(linkReferences).flatMap((file) => Object.entries(file))) {
      const address = libraries.get(library) ?? (await deploy(library)).address
      libraries.set(library, address)
      for (const { start } of places)
        linked = linked.slice(0, 2 + 2 * start) + address.slice(2) + linked.slice(42 + 2 * start)
    }
    return deployer.deploy({ abi, bytecode: linked }, ...args)
  }
  return deploy
}

/** A token that can be lent. */
export interface Reserve {
  readonly token: Contract
  /** The receipt for deposits, which also holds the deposited tokens. */
  readonly aToken: Contract
  readonly variableDebtToken: Contract
  /** Converts whole tokens to the token's smallest unit. */
  readonly units: (whole: number) => bigint
  /** Moves the market: the price feed gives this answer from now on, without a transaction. */
  readonly setPrice: (dollars: number) => Promise<void>
}

/**
 * Deploys a market of Aave v3 whose only admin is `ACCOUNT`. It lends WETH at $2,000 and USDC. The first of `USERS` has
 * supplied 1,000 WETH and 2,000,000 USDC. The second owes 100,000 USDC against 100 WETH, and the third owes 20 WETH
 * against 200,000 USDC. All three hold more of both tokens, and have approved the pool.
 */
export const deployAave = async (deployer: Deployer) => {
  const deploy = linkingDeployer(deployer)
  const proxyAbi = artifactOf("InitializableImmutableAdminUpgradeabilityProxy").abi
  const proxyAt = (address: Address, name: string) => deployer.at(address, artifactOf(name).abi, proxyAbi)

  const provider = await deploy("PoolAddressesProvider", "Main market", ACCOUNT)
  await provider.send("setACLAdmin", ACCOUNT)
  const aclManager = await deploy("ACLManager", provider.address)
  await provider.send("setACLManager", aclManager.address)
  await aclManager.send("addPoolAdmin", ACCOUNT)
  await aclManager.send("addEmergencyAdmin", ACCOUNT)
  await provider.send("setPoolImpl", (await deploy("Pool", provider.address)).address)
  await provider.send("setPoolConfiguratorImpl", (await deploy("PoolConfigurator")).address)
  const pool = proxyAt(await provider.read("getPool"), "Pool")
  const configurator = proxyAt(await provider.read("getPoolConfigurator"), "PoolConfigurator")
  const oracle = await deploy("AaveOracle", provider.address, [], [], zeroAddress, zeroAddress, 10n ** 8n)
  await provider.send("setPriceOracle", oracle.address)
  await provider.send("setPoolDataProvider", (await deploy("AaveProtocolDataProvider", provider.address)).address)

  const deployFeed = (dollars: number) => deploy("MockAggregator", parseUnits(`${dollars}`, 8))
  /** Deploys a strategy for interest rates that start at this fraction a year. */
  const deployRates = (baseRate: number) => {
    const fractions = [0.8, baseRate, 0.04, 0.75, 0.005, 0.75, 0.01, 0.08, 0.2]
    const rays = fractions.map((fraction) => parseUnits(`${fraction}`, 27))
    return deploy("DefaultReserveInterestRateStrategy", provider.address, ...rays)
  }
  const shared = {
    aTokenImpl: (await deploy("AToken", pool.address)).address,
    stableDebtTokenImpl: (await deploy("StableDebtToken", pool.address)).address,
    variableDebtTokenImpl: (await deploy("VariableDebtToken", pool.address)).address,
    interestRateStrategyAddress: (await deployRates(0)).address,
    treasury: TREASURY,
    incentivesController: zeroAddress,
    params: "0x",
  }
  /** The argument of `initReserves` for a token. */
  const listingOf = (token: Address, symbol: string, decimals: number) => ({
    ...shared,
    underlyingAsset: token,
    underlyingAssetDecimals: decimals,
    aTokenName: `Aave ${symbol}`,
    aTokenSymbol: `a${symbol}`,
    variableDebtTokenName: `Aave Variable Debt ${symbol}`,
    variableDebtTokenSymbol: `variableDebt${symbol}`,
    stableDebtTokenName: `Aave Stable Debt ${symbol}`,
    stableDebtTokenSymbol: `stableDebt${symbol}`,
  })

  const addReserve = async (symbol: string, decimals: number, price: number): Promise<Reserve> => {
    const token = await deploy("MintableERC20", symbol, symbol, decimals)
    const feed = await deployFeed(price)
    const units = (whole: number) => parseUnits(`${whole}`, decimals)
    await oracle.send("setAssetSources", [token.address], [feed.address])
    await configurator.send("initReserves", [listingOf(token.address, symbol, decimals)])
    await configurator.send("configureReserveAsCollateral", token.address, 8_000n, 8_250n, 10_500n)
    await configurator.send("setReserveBorrowing", token.address, true)
    await configurator.send("setReserveFlashLoaning", token.address, true)
    await configurator.send("setReserveFactor", token.address, 1_000n)
    await configurator.send("setAssetEModeCategory", token.address, 1)
    for (const user of USERS) {
      await token.send("mint", user, units(10_000_000 / price))
      await token.sendAs(user, "approve", pool.address, maxUint256)
    }
    const data = await pool.read<Record<"aTokenAddress" | "variableDebtTokenAddress", Address>>(
      "getReserveData",
      token.address,
    )
    return {
      token,
      aToken: proxyAt(data.aTokenAddress, "AToken"),
      variableDebtToken: proxyAt(data.variableDebtTokenAddress, "VariableDebtToken"),
      units,
      setPrice: (dollars) =>
        deployer.chain.client.setStorageAt({
          address: feed.address,
          index: 0,
          value: pad(toHex(parseUnits(`${dollars}`, 8))),
        }),
    }
  }
  await configurator.send("setEModeCategory", 1, 9_000, 9_300, 10_200, zeroAddress, "Blue chips")
  const weth = await addReserve("WETH", 18, 2_000)
  const usdc = await addReserve("USDC", 6, 1)

  const supply = (user: Address, { token, units }: Reserve, whole: number) =>
    pool.sendAs(user, "supply", token.address, units(whole), user, 0)
  const borrow = (user: Address, { token, units }: Reserve, whole: number) =>
    pool.sendAs(user, "borrow", token.address, units(whole), VARIABLE_RATE, 0, user)
  const [lender, long, short] = USERS
  await supply(lender, weth, 1_000)
  await supply(lender, usdc, 2_000_000)
  await supply(long, weth, 100)
  await borrow(long, usdc, 100_000)
  await supply(short, usdc, 200_000)
  await borrow(short, weth, 20)

  /** The contracts that the market's operator would watch, by their names. */
  const watched = {
    Provider: provider,
    "ACL manager": aclManager,
    Pool: pool,
    Configurator: configurator,
    Oracle: oracle,
    aWETH: weth.aToken,
    aUSDC: usdc.aToken,
  }
  const helpers = { deploy, deployFeed, deployRates, listingOf, supply, borrow }
  return { provider, aclManager, pool, configurator, oracle, weth, usdc, watched, ...helpers }
}
