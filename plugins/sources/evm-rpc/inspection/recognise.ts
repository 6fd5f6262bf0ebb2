import { Effect } from "effect"
import { type FieldValue, harmless, type SourceError } from "../../../../core/plugin/index.ts"
import { holdsHash } from "../wire/code.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { hasFunction, type Route } from "./proxies.ts"
import { isSet, type Reader, view } from "./reader.ts"

export type Kind =
  | "account"
  | "erc20"
  | "erc721"
  | "erc4626"
  | "safe"
  | "smart-account"
  | "proxy-admin"
  | "beacon"
  | "access-manager"
  | "timelock"
  | "governor"
  | "zodiac-delay"
  | "price-feed"
  | "ownable"
  | "access-control"
  | "pausable"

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

const SOMEBODY = `0x${"1".repeat(40)}`
const ZERO_WORD = `0x${"0".repeat(64)}`
const MAX_NAME_LENGTH = 40

/** The signatures of a function that validates a user operation of ERC-4337, up to version 0.6 and since. */
export const validatorSignatures = (name: "validateUserOp" | "validatePaymasterUserOp"): ReadonlyArray<string> =>
  ["uint256,uint256,uint256,uint256,uint256", "bytes32,uint256,bytes32"].map(
    (gas) => `${name}((address,uint256,bytes,bytes,${gas},bytes,bytes),bytes32,uint256)`,
  )

/** The function that marks an ERC-4337 account. */
const VALIDATE_USER_OP = validatorSignatures("validateUserOp")

const questionsTo = (address: string) => ({
  nonsense: {
    ...view(address, "noContractHasThis(uint256)", "bytes32", [0n]),
    decode: (answer: string | null) => answer !== null && answer !== "0x",
  },
  symbol: view(address, "symbol()", "string"),
  name: view(address, "name()", "string"),
  decimals: view(address, "decimals()", "uint8"),
  totalSupply: view(address, "totalSupply()", "uint256"),
  balanceOf: view(address, "balanceOf(address)", "uint256", [SOMEBODY]),
  allowance: view(address, "allowance(address,address)", "uint256", [SOMEBODY, SOMEBODY]),
  isErc721: view(address, "supportsInterface(bytes4)", "bool", ["0x80ac58cd"]),
  isAnything: view(address, "supportsInterface(bytes4)", "bool", ["0xffffffff"]),
  asset: view(address, "asset()", "address"),
  convertToAssets: view(address, "convertToAssets(uint256)", "uint256", [1n]),
  getPricePerFullShare: view(address, "getPricePerFullShare()", "uint256"),
  pricePerShare: view(address, "pricePerShare()", "uint256"),
  exchangeRateStored: view(address, "exchangeRateStored()", "uint256"),
  totalAssets: view(address, "totalAssets()", "uint256"),
  token: view(address, "token()", "address"),
  aaveAsset: view(address, "UNDERLYING_ASSET_ADDRESS()", "address"),
  underlying: view(address, "underlying()", "address"),
  totalBorrows: view(address, "totalBorrows()", "uint256"),
  baseToken: view(address, "baseToken()", "address"),
  totalBorrow: view(address, "totalBorrow()", "uint256"),
  token0: view(address, "token0()", "address"),
  token1: view(address, "token1()", "address"),
  getThreshold: view(address, "getThreshold()", "uint256"),
  getOwners: view(address, "getOwners()", "address[]"),
  version: view(address, "VERSION()", "string"),
  getMinDelay: view(address, "getMinDelay()", "uint256"),
  isOperation: view(address, "isOperation(bytes32)", "bool", [ZERO_WORD]),
  delay: view(address, "delay()", "uint256"),
  queuedTransactions: view(address, "queuedTransactions(bytes32)", "bool", [ZERO_WORD]),
  votingDelay: view(address, "votingDelay()", "uint256"),
  votingPeriod: view(address, "votingPeriod()", "uint256"),
  txCooldown: view(address, "txCooldown()", "uint256"),
  queueNonce: view(address, "queueNonce()", "uint256"),
  latestRoundData: view(address, "latestRoundData()", "uint80, int256, uint256, uint256, uint80"),
  description: view(address, "description()", "string"),
  owner: view(address, "owner()", "address"),
  hasRole: view(address, "hasRole(bytes32,address)", "bool", [ZERO_WORD, SOMEBODY]),
  getRoleAdmin: view(address, "getRoleAdmin(bytes32)", "bytes32", [ZERO_WORD]),
  // Some contracts have a switch in each bit.
  paused: view(address, "paused()", "uint256"),
  entryPoint: view(address, "entryPoint()", "address"),
  implementation: view(address, "implementation()", "address"),
  isTargetClosed: view(address, "isTargetClosed(address)", "bool", [SOMEBODY]),
  getRoleGuardian: view(address, "getRoleGuardian(uint64)", "uint64", [0n]),
})
type Name = keyof ReturnType<typeof questionsTo>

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
  const { nonsense, symbol, decimals } = questionsTo(address)
  const found = yield* reader.ask({ nonsense, symbol, decimals })
  return found.nonsense === true ? null : { symbol: textOf(found.symbol), decimals: decimalsOf(found.decimals) }
})

/** Recognises a contract by its answers. If its fallback answers too, only functions that its code holds count. */
export const recognise = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  { codes, proxies }: Route,
): Effect.fn.Return<Recognised, SourceError> {
  const hasCode = codes.get(address)!.length > 0
  const questions = questionsTo(address)
  const answers = hasCode ? yield* reader.ask(questions) : null
  const answersEverything = answers?.nonsense === true
  const isInCode = (name: Name) =>
    codes.values().some((code) => holdsHash(code, questions[name].request.data.slice(0, 10)))
  const value = (name: Name) => (answers === null || (answersEverything && !isInCode(name)) ? null : answers[name])
  const has = (...names: ReadonlyArray<Name>) => names.every((name) => value(name) !== null)
  const holds = (signature: string) => codes.values().some((code) => hasFunction(code, signature))

  const erc721 = value("isErc721") === true && value("isAnything") !== true
  const erc20 = !erc721 && has("totalSupply", "balanceOf", "allowance")
  const is: Record<Kind, boolean> = {
    account: !hasCode || proxies[0]?.kind === "eip-7702",
    erc20,
    erc721,
    erc4626: erc20 && has("asset", "convertToAssets") && value("asset") !== ZERO_ADDRESS,
    safe: has("getThreshold", "getOwners", "version"),
    // The EntryPoint holds these selectors too, because it calls them.
    "smart-account": VALIDATE_USER_OP.some(holds) && (has("entryPoint") || proxies.length > 0),
    "proxy-admin": has("owner") && holds("upgradeAndCall(address,address,bytes)"),
    beacon: proxies.length === 0 && has("implementation") && holds("upgradeTo(address)"),
    "access-manager": has("isTargetClosed", "getRoleGuardian"),
    timelock: has("getMinDelay", "isOperation") || has("delay", "queuedTransactions"),
    governor: has("votingDelay", "votingPeriod"),
    "zodiac-delay": has("txCooldown", "queueNonce"),
    // A feed without an answer reverts.
    "price-feed": has("decimals") && (has("latestRoundData") || (has("description") && isInCode("latestRoundData"))),
    ownable: has("owner"),
    "access-control": has("hasRole", "getRoleAdmin"),
    pausable: has("paused"),
  }
  const symbol = textOf(value("symbol"))
  const pool = POOLS.find(([asset, ...getters]) => has(...getters) && (asset === null || isSet(value(asset))))
  return {
    kinds: (Object.keys(is) as Array<Kind>).filter((kind) => is[kind]),
    name: symbol ?? textOf(value(is["price-feed"] ? "description" : "name")),
    symbol,
    decimals: decimalsOf(value("decimals")),
    version: is.safe ? textOf(value("version")) : null,
    asset: is.erc4626 ? yield* unitAt(reader, value("asset") as string) : null,
    priceGetter: erc20 && !is.erc4626 ? (PRICE_GETTERS.find((name) => has(name)) ?? null) : null,
    pooled: pool ? { asset: pool[0] && (value(pool[0]) as string), getter: pool[1] } : null,
    isReceipt: pool !== undefined || has("token0", "token1"),
    hasBalances: has("balanceOf"),
    totalSupply: value("totalSupply") as bigint | null,
    answersEverything,
  }
})
