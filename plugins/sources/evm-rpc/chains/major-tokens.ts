import stablecoins from "./stablecoins.json" with { type: "json" }
import { knownChain } from "./table.ts"

/**
 * The addresses of stablecoins by chain id, from `viem/tokens` 2.57. They are kept here, because a program may bring a
 * viem that lacks them.
 */
const STABLECOINS: Readonly<Record<number, ReadonlyArray<string>>> = stablecoins

const ANVIL = 31_337

/** The id of the chain whose tokens a chain has. A local chain is often a fork of Ethereum. */
const originOf = (chainId: number): number => (chainId === ANVIL ? 1 : chainId)

/** A chain's most used tokens, in lower case. */
export const majorTokensOf = (chainId: number): ReadonlyArray<string> => {
  const id = originOf(chainId)
  return [...(knownChain(id)?.tokens ?? []), ...(STABLECOINS[id] ?? [])]
}

/** The token that wraps a chain's coin. A symbol proves nothing, so it is undefined on a chain that is not listed. */
export const wrappedCoinOf = (chainId: number): string | undefined => knownChain(originOf(chainId))?.wrappedCoin
