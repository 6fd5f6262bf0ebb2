import { DECIMALS } from "../chains.ts"

/** An output to an address. Its txid covers all of this, so it is the same on every fork. */
export interface Coin {
  /** `txid:index` */
  readonly outpoint: string
  readonly address: string
  readonly value: bigint
}

export const txidOfOutpoint = (outpoint: string): string => outpoint.slice(0, 64)

export const coinText = ({ outpoint, address, value }: Coin): string => `${outpoint} ${address} ${value}`

export const readCoin = (text: string): Coin => {
  const [outpoint, address, value] = text.split(" ")
  return { outpoint: outpoint!, address: address!, value: BigInt(value!) }
}

/** From this many coins on, a JSON number no longer tells the smallest units apart. */
const INEXACT = 2 ** 26

/** An amount of a node's JSON in the smallest unit; null if it may have been rounded. */
export const unitsOf = (coins: number): bigint | null =>
  coins >= 0 && coins < INEXACT ? BigInt(coins.toFixed(DECIMALS).replace(".", "")) : null
