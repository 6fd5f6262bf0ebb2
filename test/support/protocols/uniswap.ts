import { join } from "node:path"
import { type Address, encodeAbiParameters, maxUint256, parseAbi, parseAbiParameters, parseEther } from "viem"
import { zeroAddress, zeroHash } from "viem"
import { ACCOUNT } from "../anvil.ts"
import own from "../contracts/Trader.json" with { type: "json" }
import { programPath } from "../programs.ts"
import { type Contract, type Deployer, readArtifact, USERS } from "./deployer.ts"

/** The price of one token for one, in the pools' format. */
export const EVEN_PRICE = 2n ** 96n

/** A limit of the price that no swap of the tests reaches. */
const priceLimit = (zeroForOne: boolean): bigint => (zeroForOne ? EVEN_PRICE / 2n : EVEN_PRICE * 2n)

const units = (whole: number): bigint => parseEther(`${whole}`)

const v3Artifact = (name: string) =>
  readArtifact(join(programPath("uniswap-v3"), `artifacts/contracts/${name}.sol/${name}.json`))

const v4Artifact = (name: string) => readArtifact(join(programPath("uniswap-v4"), `out/${name}.sol/${name}.json`))

/** Deploys two tokens that anybody can mint, in the order of their addresses, which is their order in a pool. */
const deployPair = async (deployer: Deployer): Promise<readonly [Contract, Contract]> => {
  const artifact = readArtifact(join(programPath("uniswap-v4"), "out/mocks/MockERC20.sol/MockERC20.json"))
  const dai = await deployer.deploy(artifact, "DAI", "DAI", 18)
  const lusd = await deployer.deploy(artifact, "LUSD", "LUSD", 18)
  return BigInt(dai.address) < BigInt(lusd.address) ? [dai, lusd] : [lusd, dai]
}

/** Deploys Uniswap v3's factory, which `ACCOUNT` owns, and a pool with about 260,000 of each of two tokens. */
export const deployUniswapV3 = async (deployer: Deployer) => {
  const tokens = await deployPair(deployer)
  const pair = tokens.map(({ address }) => address)
  const factory = await deployer.deploy(v3Artifact("UniswapV3Factory"))
  /** Returns the pair's pool with this fee, which must exist. */
  const poolOf = async (fee: number) =>
    deployer.at(await factory.read("getPool", ...pair, fee), v3Artifact("UniswapV3Pool").abi)
  await factory.sendAs(USERS[0], "createPool", ...pair, 3_000)
  const pool = await poolOf(3_000)
  await pool.sendAs(USERS[0], "initialize", EVEN_PRICE)

  const trader = await deployer.deploy({ ...own.Trader, abi: parseAbi(["function run(address pool, bytes data)"]) })
  for (const token of tokens) await token.send("mint", trader.address, units(10_000_000))
  const trade = (user: Address, name: string, ...args: ReadonlyArray<unknown>) =>
    trader.sendAs(user, "run", pool.address, pool.encode(name, ...args))
  /** Gives the user a position between the ticks `-width` and `width`. */
  const addLiquidity = (user: Address, width: number, liquidity: number) =>
    trade(user, "mint", user, -width, width, units(liquidity), "0x")
  /** A positive amount is what the user pays, and a negative one is what the user gets. */
  const swap = (user: Address, zeroForOne: boolean, whole: number) =>
    trade(user, "swap", user, zeroForOne, units(whole), priceLimit(zeroForOne), "0x")
  const flashLoan = (user: Address, whole: number) => {
    const amounts = [units(whole), 0n] as const
    return trade(
      user,
      "flash",
      trader.address,
      ...amounts,
      encodeAbiParameters(parseAbiParameters("uint, uint"), amounts),
    )
  }
  await addLiquidity(USERS[0], 6_000, 1_000_000)
  await swap(USERS[1], true, 1_000)

  const watched = { Factory: factory, "DAI/LUSD pool": pool }
  return { factory, pool, pair, watched, poolOf, addLiquidity, swap, flashLoan }
}

/** Deploys Uniswap v4's manager, which `ACCOUNT` owns, with a pool that has about 260,000 of each of two tokens. */
export const deployUniswapV4 = async (deployer: Deployer) => {
  const tokens = await deployPair(deployer)
  const manager = await deployer.deploy(v4Artifact("PoolManager"), ACCOUNT)
  // Only contracts can trade with the manager, so the makers' routers for tests do it for the users.
  const swapRouter = await deployer.deploy(v4Artifact("PoolSwapTest"), manager.address)
  const liquidityRouter = await deployer.deploy(v4Artifact("PoolModifyLiquidityTest"), manager.address)
  const donationRouter = await deployer.deploy(v4Artifact("PoolDonateTest"), manager.address)
  for (const token of tokens)
    for (const user of USERS) {
      await token.send("mint", user, units(1_000_000))
      for (const { address } of [swapRouter, liquidityRouter, donationRouter])
        await token.sendAs(user, "approve", address, maxUint256)
    }

  const [{ address: currency0 }, { address: currency1 }] = tokens
  const key = { currency0, currency1, fee: 3_000, tickSpacing: 60, hooks: zeroAddress }
  /** Adds liquidity between the ticks `-width` and `width`, or removes it if the amount is negative. */
  const changeLiquidity = (user: Address, width: number, liquidity: number) => {
    const change = { tickLower: -width, tickUpper: width, liquidityDelta: units(liquidity), salt: zeroHash }
    return liquidityRouter.sendAs(user, "modifyLiquidity", key, change, "0x")
  }
  /** A negative amount is what the user pays. With `takeClaims`, the user gets the manager's receipts for the tokens. */
  const swap = (user: Address, zeroForOne: boolean, whole: number, takeClaims = false) => {
    const order = { zeroForOne, amountSpecified: units(whole), sqrtPriceLimitX96: priceLimit(zeroForOne) }
    return swapRouter.sendAs(user, "swap", key, order, { takeClaims, settleUsingBurn: false }, "0x")
  }
  const donate = (user: Address, whole: number) =>
    donationRouter.sendAs(user, "donate", key, units(whole), units(whole), "0x")
  await manager.sendAs(USERS[0], "initialize", key, EVEN_PRICE)
  await changeLiquidity(USERS[0], 6_000, 1_000_000)
  await swap(USERS[1], true, -1_000)

  return { manager, key, watched: { "Pool manager": manager }, changeLiquidity, swap, donate }
}
