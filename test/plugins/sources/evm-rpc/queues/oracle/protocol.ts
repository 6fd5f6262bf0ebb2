/* A protocol in which anybody may do anything, and random calls of it on both sides of its watch's limits. */
import { type Address, pad, parseEther, toHex, zeroHash } from "viem"
import { ACCOUNT, type Anvil } from "../../../../../support/anvil.ts"
import { THIEF, usd, WALLET } from "../../../../../support/constants.ts"
import control from "../../../../../support/contracts/Control.json" with { type: "json" }
import settings from "../../../../../support/contracts/Settings.json" with { type: "json" }
import type { Choices } from "../../../../../support/seed.ts"
import { callData, openZeppelin, StandardContracts } from "../../../../../support/standard-contracts.ts"
import type { Watched } from "../../../../../support/watch-harness.ts"
import { EXCHANGE, SETTINGS_ABI } from "../judged-watch.ts"
import type { Call } from "../queues.ts"

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"

/** A call, with the words by which a failure shows it. */
export interface Act extends Call {
  readonly text: string
  /** Whether the call depends on who makes it. */
  readonly isOwn: boolean
}

/** A call of a function. */
export const act = (to: Address, signature: string, ...args: ReadonlyArray<unknown>): Act => ({
  to,
  data: callData(signature, ...args),
  text: `${to.slice(0, 6)}.${signature.split("(")[0]}(${args.join(", ")})`,
  isOwn: /^(?:transfer|grantRole|upgradeAndCall)\(/.test(signature),
})

/** Deploys the protocol. Each of the `executors` holds `cash` and coin, may grant the roles of `stock`, and owns a proxy. */
export const deployOpenProtocol = async (chain: Anvil, executors: ReadonlyArray<Address>) => {
  const contracts = new StandardContracts(chain)
  const cash = await contracts.token("CASH")
  const stock = await contracts.token("STOCK")
  const fund = await contracts.deploy("Vault", "address", cash)
  const feed = await contracts.deploy("Feed")
  const silent = await contracts.deploy("Silent")
  const owned = await contracts.deploy(control.OwnedWriter)
  const market = await contracts.deploy(settings.Settings)
  const code = await contracts.deploy(control.Writer)
  const silentProxy = await contracts.deploy("Eip1822Proxy", "address", code)
  const foreignProxy = await contracts.deploy("Eip1822Proxy", "address", code)
  const proxies = new Map<Address, Address>()
  for (const executor of executors) {
    const args = [code, executor, callData("write(bytes32,bytes32)", zeroHash, zeroHash)]
    const transparent = openZeppelin("TransparentUpgradeableProxy")
    proxies.set(executor, await contracts.deploy(transparent, "address, address, bytes", ...args))
    await contracts.transact({ to: executor, value: parseEther("1000") })
  }
  for (const holder of [...executors, ACCOUNT]) await contracts.send(cash, "mint(address,uint256)", holder, usd(1e9))
  for (const executor of executors) await contracts.send(stock, "grantRole(bytes32,address)", zeroHash, executor)
  await contracts.send(stock, "mint(address,uint256)", WALLET, usd(1e6))
  await contracts.send(cash, "approve(address,uint256)", fund, usd(1e6))
  await contracts.send(fund, "deposit(uint256,address)", usd(1e6), ACCOUNT)
  await contracts.send(feed, "update(int256)", 2000n * 10n ** 8n)
  await contracts.send(silent, "set(address,bool)", ACCOUNT, false)

  const funds = { "funds-leaving": { tokens: cash, trusted: EXCHANGE } }
  const watched: ReadonlyArray<Watched> = [
    ...executors.map((address) => ({ address, presets: funds })),
    ...[stock, fund, feed, silent, owned, silentProxy, ...proxies.values()].map((address) => ({ address })),
    { address: cash, presets: { "large-mint": { amount: "500000" }, "supply-changed": false, paused: false } },
    { address: market, abi: SETTINGS_ABI, presets: { "setting-changed": { page: "FeeSet" } } },
  ]

  const wordOf = async (to: Address, index: number, signature: string, ...args: ReadonlyArray<unknown>) => {
    const { data } = await chain.client.call({ to, data: callData(signature, ...args) })
    return BigInt(`0x${data!.slice(2 + 64 * index, 66 + 64 * index)}`)
  }
  const read = (to: Address, signature: string, ...args: ReadonlyArray<unknown>) => wordOf(to, 0, signature, ...args)
  let roles = 0

  /** Draws one to four calls that can all be run, in any order. */
  const drawBatch = async (random: Choices, executor: Address): Promise<ReadonlyArray<Act>> => {
    const pick = <A>(...all: ReadonlyArray<A>) => all[random.between(0, all.length - 1)]!
    const share = async (whole: Promise<bigint>, least: number, most: number) =>
      ((await whole) * BigInt(random.between(least * 10, most * 10))) / 1000n
    const cashOf = (holder: Address) => read(cash, "balanceOf(address)", holder)
    const pay = async (to: Address, most: number) =>
      act(cash, "transfer(address,uint256)", to, await share(cashOf(executor), 1, most))
    const payCoin = async (to: Address, most: number): Promise<Act> => {
      const value = await share(chain.client.getBalance({ address: executor }), 1, most)
      return { to, data: "0x", value, text: `${value} wei to ${to.slice(0, 6)}`, isOwn: true }
    }
    const newCode = () => contracts.deploy(control.Writer)
    const upgrade = async (proxy: Address) =>
      act(
        await contracts.addressIn(proxy, ADMIN_SLOT),
        "upgradeAndCall(address,address,bytes)",
        proxy,
        await newCode(),
        "0x",
      )
    const mint = async (to: Address) => act(cash, "mint(address,uint256)", to, usd(random.between(2e5, 7e5)))
    const supply = () => read(stock, "totalSupply()")
    const others = executors.filter((other) => other !== executor)
    const draws: Array<() => Promise<Act>> = [
      () => pay(THIEF, 65),
      () => pay(pick(WALLET, EXCHANGE, pick(...others)), 34),
      () => payCoin(THIEF, 65),
      () => payCoin(pick(WALLET, EXCHANGE, pick(...others)), 34),
      () => upgrade(proxies.get(executor)!),
      async () => act(pick(silentProxy, foreignProxy), "upgradeTo(address)", await newCode()),
      () => mint(THIEF),
      () => mint(WALLET),
      async () => act(stock, "mint(address,uint256)", WALLET, await share(supply(), 1, 20)),
      async () => act(stock, "burn(address,uint256)", WALLET, await share(supply(), 1, 20)),
      async () => act(stock, (await read(stock, "paused()")) === 0n ? "pause()" : "unpause()"),
      async () => act(stock, "grantRole(bytes32,address)", pad(toHex(++roles)), THIEF),
      async () => act(cash, "mint(address,uint256)", fund, await share(cashOf(fund), 1, 20)),
      async () => act(cash, "burn(address,uint256)", fund, await share(cashOf(fund), 0, pick(0, 30))),
      async () => act(feed, "update(int256)", await share(wordOf(feed, 1, "latestRoundData()"), 82, 120)),
      async () => act(silent, "set(address,bool)", ACCOUNT, random.chance(0.5)),
      async () => act(owned, "write(bytes32,bytes32)", pad(toHex(pick(0, 7))), pad(pick(ACCOUNT, THIEF))),
      async () => act(market, "setMood(uint256)", BigInt(random.between(1, 99))),
      async () => act(market, "setMoodAndFee(uint256,uint256)", 1n, BigInt(random.between(1, 99))),
    ]
    const batch: Array<Act> = []
    for (let left = random.between(1, 4); left > 0; left--)
      batch.push(await draws.splice(random.between(0, draws.length - 1), 1)[0]!())
    return batch
  }
  return { watched, drawBatch }
}
