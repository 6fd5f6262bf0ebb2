import { Effect } from "effect"
import { type FieldValue, harmless, type SourceError } from "../../../../core/plugin/index.ts"
import { erc4626 } from "../standards/erc4626.ts"
import { type Kind, KINDS, STANDARDS } from "../standards/index.ts"
import { priceFeed } from "../standards/price-feed.ts"
import { safe } from "../standards/safe.ts"
import { type Getter, getter } from "../standards/standard.ts"
import { hasFunction, type Route, worthAsking } from "./proxies.ts"
import { isSet, questionOf, type Reader, view } from "../reading/questions.ts"

/** What a token says of itself. */
export interface Unit {
  readonly symbol: string | null
  readonly decimals: number | null
}

/** The getters of a share's price: that of Yearn's first vaults, Harvest and Beefy; that of Yearn V2; and that of Compound V2's markets. */
const PRICE_GETTERS = ["getPricePerFullShare", "pricePerShare", "exchangeRateStored"] as const

/** How a vault or a lending market tells its total assets, of which it may hold only a part as cash. */
export interface Pooled {
  /** The canonical address of the token; null for the coin. */
  readonly asset: string | null
  /** The getter of the total. `totalBorrows` leaves out the cash. */
  readonly getter: "totalAssets" | "totalSupply" | "totalBorrows"
}

export interface Recognised extends Unit {
  readonly kinds: ReadonlyArray<Kind>
  /** A token's symbol, a governor's name or a feed's description. */
  readonly name: string | null
  /** The version of a Safe. */
  readonly version: string | null
  /** What a vault holds. */
  readonly asset: Unit | null
  /** The getter of the share price, for a vault without ERC-4626. */
  readonly priceGetter: (typeof PRICE_GETTERS)[number] | null
  readonly pooled: Pooled | null
  /** Whether its supply grows and shrinks with deposits, as that of a market or an exchange's pair does. */
  readonly isReceipt: boolean
  /** Whether it answers `balanceOf`, even if it is no standard token. */
  readonly hasBalances: boolean
  readonly totalSupply: bigint | null
  readonly answersEverything: boolean
}

const MAX_NAME_LENGTH = 40

/** The getters that tell a contract's name and what it holds. */
const DETAILS = {
  ...erc4626.probes,
  ...priceFeed.probes,
  version: safe.probes.version,
  symbol: getter("symbol()", "string"),
  name: getter("name()", "string"),
  getPricePerFullShare: getter("getPricePerFullShare()", "uint256"),
  pricePerShare: getter("pricePerShare()", "uint256"),
  exchangeRateStored: getter("exchangeRateStored()", "uint256"),
  totalAssets: getter("totalAssets()", "uint256"),
  token: getter("token()", "address"),
  aaveAsset: getter("UNDERLYING_ASSET_ADDRESS()", "address"),
  underlying: getter("underlying()", "address"),
  totalBorrows: getter("totalBorrows()", "uint256"),
  baseToken: getter("baseToken()", "address"),
  totalBorrow: getter("totalBorrow()", "uint256"),
  token0: getter("token0()", "address"),
  token1: getter("token1()", "address"),
}
type Name = keyof typeof DETAILS

const PROBES = [DETAILS, ...KINDS.map((kind) => STANDARDS[kind].probes)].flatMap((probes) => Object.values(probes))

const keyOf = ({ signature, returns, args }: Getter): string => [signature, returns, ...args].join()

/** Asks a contract each of these getters once, and whether it also answers a function that no contract has. */
const probe = Effect.fnUntraced(function* (reader: Reader, address: string, getters: ReadonlyArray<Getter>) {
  const answers = yield* reader.ask<string>({
    nonsense: {
      ...view(address, "noContractHasThis(uint256)", "bytes32", [0n]),
      decode: (answer) => answer !== null && answer !== "0x",
    },
    ...Object.fromEntries(getters.map((asked) => [keyOf(asked), questionOf(address, asked)])),
  })
  return { answersEverything: answers["nonsense"] === true, answerTo: (asked: Getter) => answers[keyOf(asked)] ?? null }
})

const textOf = (value: FieldValue): string | null =>
  (typeof value === "string" && harmless(value, MAX_NAME_LENGTH)) || null
const decimalsOf = (value: FieldValue): number | null => (value === null ? null : Number(value))

/** How ERC-4626, Yearn V2, Aave's aTokens, Compound V3 and Compound V2 show a pool: the getter of the asset, that of the total, and one that marks the kind. */
const POOLS: ReadonlyArray<readonly [asset: Name | null, total: Pooled["getter"], sign: Name]> = [
  ["asset", "totalAssets", "convertToAssets"],
  ["token", "totalAssets", "pricePerShare"],
  ["aaveAsset", "totalSupply", "balanceOf"],
  ["baseToken", "totalSupply", "totalBorrow"],
  ["underlying", "totalBorrows", "exchangeRateStored"],
  [null, "totalBorrows", "exchangeRateStored"],
]

const unitAt = Effect.fnUntraced(function* (reader: Reader, address: string) {
  const { symbol, decimals } = DETAILS
  const { answersEverything, answerTo } = yield* probe(reader, address, [symbol, decimals])
  return answersEverything ? null : { symbol: textOf(answerTo(symbol)), decimals: decimalsOf(answerTo(decimals)) }
})

/** Recognises a contract by its answers. If its fallback answers too, only functions that its code holds count. */
export const recognise = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  route: Route,
): Effect.fn.Return<Recognised, SourceError> {
  const { codes, proxies } = route
  const hasCode = codes.get(address)!.length > 0
  const probed = hasCode ? yield* probe(reader, address, worthAsking(route, PROBES)) : null
  const answersEverything = probed?.answersEverything === true
  const holds = (signature: string) => codes.values().some((code) => hasFunction(code, signature))
  const evidenceOf = <Probe extends string>(probes: Readonly<Record<Probe, Getter>>) => {
    const value = (name: Probe) =>
      probed === null || (answersEverything && !holds(probes[name].signature)) ? null : probed.answerTo(probes[name])
    const has = (...names: ReadonlyArray<Probe>) => names.every((name) => value(name) !== null)
    return { hasCode, proxies, value, has, holds }
  }
  const kinds = KINDS.filter((kind) => {
    const { probes, matches } = STANDARDS[kind]
    const evidence = evidenceOf(probes)
    return matches?.(evidence) ?? evidence.has(...Object.keys(probes))
  })
  const is = (kind: Kind) => kinds.includes(kind)
  const { value, has } = evidenceOf(DETAILS)
  const symbol = textOf(value("symbol"))
  const pool = POOLS.find(([asset, ...getters]) => has(...getters) && (asset === null || isSet(value(asset))))
  return {
    kinds,
    name: symbol ?? textOf(value(is("price-feed") ? "description" : "name")),
    symbol,
    decimals: decimalsOf(value("decimals")),
    version: is("safe") ? textOf(value("version")) : null,
    asset: is("erc4626") ? yield* unitAt(reader, value("asset") as string) : null,
    priceGetter: is("erc20") && !is("erc4626") ? (PRICE_GETTERS.find((name) => has(name)) ?? null) : null,
    pooled: pool ? { asset: pool[0] && (value(pool[0]) as string), getter: pool[1] } : null,
    isReceipt: pool !== undefined || has("token0", "token1"),
    hasBalances: has("balanceOf"),
    totalSupply: value("totalSupply") as bigint | null,
    answersEverything,
  }
})
