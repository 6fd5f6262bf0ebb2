/* Replays the balances of an address through the generated monitors, on a simulated chain with a block for each point. */
import { Effect, Stream } from "effect"
import { encodeAbiParameters, toFunctionSelector } from "viem/utils"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import type { StateOf } from "../../server/devnet/simulated/view.ts"
import { HOUR } from "./constants.ts"
import { resourcesOf, startRuntime } from "./runtime.ts"

/** In whole tokens, by symbol. `supply` is a market's total assets, or a pool's shares. With null, the read reverts. */
export type Amounts = Readonly<Record<string, number | null>>

export interface Series {
  /** A `market` answers as an aToken of Aave does, a `vault` by ERC-4626, and a `pool` as a pair of Uniswap V2. */
  readonly kind: "market" | "vault" | "cToken" | "Comet" | "pool" | "wallet"
  /** Oldest first. Times are in seconds. */
  readonly points: ReadonlyArray<readonly [time: number, amounts: Amounts]>
}

export const HOLDER = `0x${"a1".repeat(20)}`

const MAJOR: Readonly<Record<string, readonly [address: string, decimals: number]>> = {
  USDC: ["0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48", 6],
  USDT: ["0xdac17f958d2ee523a2206206994597c13d831ec7", 6],
  DAI: ["0x6b175474e89094c44da98b954eedeac495271d0f", 18],
  USDE: ["0x4c9edd5852cd905f086c759e8383e09bff1e68b3", 18],
  WETH: ["0xc02aaa39b223fe8d0a0e5c4f27ead9083c756cc2", 18],
  WBTC: ["0x2260fac5e5542a773aa44fbcfedf7c193bc2c599", 8],
}

const raw = (amount: number | null | undefined, decimals: number): bigint | null =>
  amount == null ? null : BigInt(Math.round(amount * 1e6)) * 10n ** BigInt(decimals - 6)

type Getters = Readonly<Record<string, (amounts: Amounts, data: string) => bigint | string | null>>

const contractOf = (getters: Getters) =>
  new Map(Object.entries(getters).map(([signature, get]) => [toFunctionSelector(signature) as string, get]))

const erc20 = (symbol: string, decimals: number): Getters => ({
  "symbol()": () => encodeAbiParameters([{ type: "string" }], [symbol]),
  "decimals()": () => BigInt(decimals),
  "allowance(address,address)": () => 0n,
  "balanceOf(address)": () => 0n,
})

/** The contracts that a series needs, by their addresses. */
const contractsOf = ({ kind, points }: Series) => {
  const symbols = Object.keys(points[0]![1]).filter((name) => name !== "supply" && name !== "ETH")
  const tokens = symbols.map((symbol, i) => {
    const [address, decimals] = MAJOR[symbol] ?? [`0x${`${i + 1}b`.repeat(20)}`, 18]
    const most = points.reduce((max, [, amounts]) => Math.max(max, amounts[symbol] ?? 0), 1)
    const getters = contractOf({
      ...erc20(symbol, decimals),
      "totalSupply()": () => raw(most * 100, decimals),
      "balanceOf(address)": (amounts, data) => (data.endsWith(HOLDER.slice(2)) ? raw(amounts[symbol], decimals) : 0n),
    })
    return { address, decimals, getters }
  })
  const contracts = new Map(tokens.map(({ address, getters }) => [address, getters]))
  if (kind === "wallet") return contracts
  const decimals = kind === "pool" ? 18 : (tokens[0]?.decimals ?? 18)
  const token = (i: number) => () => (tokens[i] ? BigInt(tokens[i].address) : null)
  const total = ({ supply }: Amounts) => raw(supply, decimals)
  const lent = (amounts: Amounts) =>
    raw(amounts["supply"] && amounts["supply"] - amounts[symbols[0] ?? "ETH"]!, decimals)
  const own: Readonly<Record<typeof kind, Getters>> = {
    market: { "UNDERLYING_ASSET_ADDRESS()": token(0), "totalSupply()": total },
    vault: { "asset()": token(0), "totalAssets()": total, "convertToAssets(uint256)": () => 1n },
    cToken: { "underlying()": token(0), "totalBorrows()": lent, "exchangeRateStored()": () => 1n },
    Comet: { "baseToken()": token(0), "totalSupply()": total, "totalBorrow()": lent },
    pool: { "token0()": token(0), "token1()": token(1), "totalSupply()": total },
  }
  return contracts.set(HOLDER, contractOf({ ...erc20("SHARE", decimals), "totalSupply()": () => 1n, ...own[kind] }))
}

/** A pause gets a block too, in which the alerts before it resolve. */
const blocksOf = ({ points }: Series): Series["points"] =>
  points.flatMap((point, i) => {
    const [time, amounts] = point
    return (points[i + 1]?.[0] ?? time) - time > 2 * HOUR ? [point, [time + HOUR + 60, amounts] as const] : [point]
  })

/** A node that has mined a series up to the block `mined`, and a runtime with its network `net`. */
export const startSeries = Effect.fnUntraced(function* (series: Series, mined = 0, path = ":memory:") {
  const [blocks, contracts] = [blocksOf(series), contractsOf(series)]
  const state: StateOf = ({ kind, address, data }, { number }) => {
    const [, amounts] = blocks[number]!
    if (kind === "call") return contracts.get(address)?.get(data.slice(0, 10))?.(amounts, data) ?? null
    return (kind === "balance" && address === HOLDER && raw(amounts["ETH"], 18)) || 0n
  }
  const chain = new SimulatedChain({ timestampOf: (number) => blocks[number]![0], state })
  const mineTo = (block: number) => chain.mine(Math.min(block, blocks.length - 1) - chain.head.number)
  const node = yield* simulatedNode(mineTo(mined))
  node.fault = (method, [address]) =>
    method === "eth_getCode" ? { result: contracts.has(address.toLowerCase()) ? "0x00" : "0x" } : undefined
  const config = { chain_id: 1, url: node.url, confirmations: 0, poll_interval_ms: 20, abi_services: false }
  const runtime = yield* startRuntime({
    path,
    plugins: [evmRpc],
    resources: { networks: [{ id: "net", module: "evm-rpc", config }] },
  })
  const resources = resourcesOf(runtime)
  const inspection = yield* resources.inspectAddress("net", HOLDER)
  const tokens = [...contracts.keys()].filter((address) => address !== HOLDER)
  const generate = (preset: string, values: object = {}) =>
    Effect.map(
      resources.generateMonitors(inspection, preset, { ...(preset === "funds-leaving" && { tokens }), ...values }),
      (all) => all.map(({ definition }) => definition),
    )
  return { mineTo, node, runtime, resources, inspection, generate }
})

/** A message that is no resolution. */
export interface Told {
  /** The position of its preset among those that were replayed. */
  readonly run: number
  /** In seconds. */
  readonly time: number
  readonly isPage: boolean
  readonly title: string
  readonly text: string
}

/** What the monitors of some presets would have said. They are generated at the series' first point. */
export const replay = Effect.fnUntraced(function* (
  series: Series,
  runs: ReadonlyArray<readonly [preset: string, values?: object]> = [["funds-leaving"]],
) {
  const { resources, generate, mineTo } = yield* startSeries(series)
  const generated = yield* Effect.forEach(runs, ([preset, values]) => generate(preset, values))
  mineTo(Infinity)
  const hasCoin = "ETH" in series.points[0]![1]
  const monitors = generated.flatMap((all, run) =>
    all.filter(({ id }) => hasCoin || !id.endsWith("-coin")).map((one) => ({ ...one, id: `${run}-${one.id}` })),
  )
  const told: Array<Told> = []
  yield* Stream.runForEach(
    resources.backtest(monitors, { from: 1 }),
    Effect.fnUntraced(function* (item) {
      if (item._tag === "BacktestSkipped") return yield* Effect.die(new Error(item.reason))
      if (item._tag === "BacktestProgress")
        return item.failures > 0 ? yield* Effect.die(new Error(item.problems.join("; "))) : undefined
      const { status, severity, title, text } = yield* resources.message(item.match)
      const { timestamp: time } = item.match.event["block"] as { readonly timestamp: number }
      const run = Number.parseInt(item.match.monitor)
      if (status !== "resolved") told.push({ run, time, isPage: severity === "critical", title, text })
    }),
  )
  return told
}, Effect.scoped)
