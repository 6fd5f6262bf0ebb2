import { BigInt as BigInts, Effect } from "effect"
import { harmless, type Upkeep } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { slotDecoder } from "../../selectors/reads/values.ts"
import { type Question, type Reader, view } from "../../reading/questions.ts"
import type { Recognised } from "../recognise.ts"

/* Asks a holder and tokens about themselves, and judges the answers. */

export interface Token extends Pick<Recognised, "symbol" | "decimals" | "totalSupply"> {
  /** The token's address as it is shown. */
  readonly address: string
  /** The block of the refresh that found it; absent if the first inspection did. */
  readonly foundAt?: number
  /** The time since which refreshes have found at most dust of it, in ms since 1970. */
  readonly emptyAt?: number | undefined
  /** Set if a stranger may have sent it to raise false alarms. Its loss must never page. */
  readonly warnsOnly?: boolean
  /** Set while nothing vouches for it, so that its symbol may be forged. */
  readonly isUnverified?: boolean
  /** The block with whose balance its monitor begins, if this inspection has found the token or lets it page. */
  readonly since?: number | undefined
}

/** Names a token in a sentence: `the token DAI (0x…)`. */
export const describeToken = ({ address, symbol }: Pick<Token, "address" | "symbol">): string =>
  `the token ${symbol === null ? address : `${symbol} (${address})`}`

/** Tells a watch how to keep the monitor of a token's balance current. */
export const upkeepOf = (token: Token): Upkeep => {
  const { warnsOnly, isUnverified, since } = token
  return { covers: [describeToken(token)], warnsOnly, isUnverified, since }
}

/** How vaults, pools, markets and staking contracts name what they hold. */
const GETTERS = [
  "asset",
  "token",
  "token0",
  "token1",
  "underlying",
  "UNDERLYING_ASSET_ADDRESS",
  "baseToken",
  "want",
  "stakingToken",
  "rewardsToken",
  "collateralToken",
  "gem",
]

/** An address to which nobody has a reason to send anything. */
const NOBODY = "0x5f0c7a1e93b64d28c1a7e40b9d3f6825ac71e0b4"

/**
 * The largest amount that is not worth an alarm. No price is known, but a billionth of the supply is a few dollars' worth of
 * a large token. It is kept between 0.001 and 10 tokens.
 */
export const dustOf = ({ decimals, totalSupply }: Token): bigint => {
  const one = 10n ** BigInt(decimals ?? 0)
  return BigInts.clamp((totalSupply ?? 0n) / 10n ** 9n, { minimum: one / 1000n, maximum: one * 10n })
}

/** A token as it has just answered. */
export interface Candidate extends Token {
  readonly canonical: string
  readonly balance: bigint
  /** Whether it claims balances that cannot be. */
  readonly lies: boolean
}

const questionsTo = (token: string, holder: string) => ({
  balance: view(token, "balanceOf(address)", "uint256", [holder]),
  ofNobody: view(token, "balanceOf(address)", "uint256", [NOBODY]),
  totalSupply: view(token, "totalSupply()", "uint256"),
  symbol: view(token, "symbol()", "string"),
  decimals: view(token, "decimals()", "uint8"),
})

/**
 * The debt tokens of Aave 2 and 3 and their forks delegate credit, and refuse even to tell an allowance. A token that can be
 * moved by approval is thus never taken for one, whatever it says of itself.
 */
const debtQuestionsTo = (token: string, holder: string) => ({
  credit: view(token, "borrowAllowance(address,address)", "uint256", [holder, NOBODY]),
  allowance: view(token, "allowance(address,address)", "uint256", [holder, NOBODY]),
})

/**
 * Asks tokens about themselves and the holder's balance. A contract that tells no balance is left out.
 *
 * @param vouched the tokens that are assets whatever they answer, so that no upgrade can hide them
 */
export const askTokens = Effect.fnUntraced(function* (
  reader: Reader,
  holder: string,
  vouched: ReadonlySet<string>,
  others: ReadonlyArray<string>,
) {
  const addresses = [...new Set([...vouched, ...others])]
  const questions = addresses.flatMap((token) =>
    Object.entries({ ...questionsTo(token, holder), ...(!vouched.has(token) && debtQuestionsTo(token, holder)) }).map(
      ([name, question]) => [token + name, question] as const,
    ),
  )
  const answers = yield* reader.ask(Object.fromEntries(questions))
  const all = addresses.flatMap((canonical): ReadonlyArray<Candidate> => {
    const integer = (name: keyof ReturnType<typeof questionsTo>) => answers[canonical + name] as bigint | null
    const balance = integer("balance")
    const totalSupply = integer("totalSupply")
    const decimals = integer("decimals")
    if (balance === null) return []
    return [
      {
        canonical,
        address: evmAddress.format(canonical),
        symbol: harmless((answers[`${canonical}symbol`] as string | null) ?? "", 40) || null,
        decimals: decimals === null ? null : Number(decimals),
        totalSupply,
        balance,
        lies: Boolean(integer("ofNobody")) || balance > (totalSupply || balance),
      },
    ]
  })
  const { assets = [], debts = [] } = Object.groupBy(all, ({ canonical }) =>
    answers[`${canonical}credit`] != null && answers[`${canonical}allowance`] === null ? "debts" : "assets",
  )
  return { assets, debts }
})

/** Reads a holder's balance of the coin, and the addresses that its getters name. */
export const askHolder = Effect.fnUntraced(function* (reader: Reader, holder: string) {
  const getters = [
    ...GETTERS.map((name) => view(holder, `${name}()`, "address")),
    ...[0n, 1n, 2n, 3n].map((i) => view(holder, "coins(uint256)", "address", [i])),
  ]
  const balance: Question = { request: stateRequest("balance", holder, ""), decode: slotDecoder("uint256") }
  const { coin, ...named } = yield* reader.ask<string>({ ...Object.fromEntries(getters.entries()), coin: balance })
  return { coin: coin as bigint, named: Object.values(named).filter((value) => typeof value === "string") }
})

/**
 * Matches a symbol with letters of other alphabets, which imitate another, or with a link or a slogan, which advertise.
 */
const SUSPECT_SYMBOL = /[^ -~₮]|\[\.\]|:\/\/|\b(?:claim|visit|airdrop)\b/i

/** Whether a token's symbol holds a link, a slogan or letters of another alphabet. */
export const advertises = ({ symbol }: Token): boolean => symbol !== null && SUSPECT_SYMBOL.test(symbol)

/** Whether a token has the symbol of another one. */
export const copiesSymbol = (token: Token, other: Token): boolean =>
  token.symbol !== null && other.address !== token.address && other.symbol?.toUpperCase() === token.symbol.toUpperCase()
