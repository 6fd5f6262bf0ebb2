import { Schema } from "effect"
import { DECIMALS } from "../chains.ts"

/** An output to an address. Its txid covers all of this, so it is the same on every fork. */
export const Coin = Schema.Struct({
  /** `txid:index` */
  outpoint: Schema.String,
  address: Schema.String,
  value: Schema.BigInt,
})
export type Coin = typeof Coin.Type

export const txidOfOutpoint = (outpoint: string): string => outpoint.slice(0, 64)

/** From this many coins on, a JSON number no longer tells the smallest units apart. */
const INEXACT = 2 ** 26

/** An amount of a node's JSON in the smallest unit; null if it may have been rounded. */
export const unitsOf = (coins: number): bigint | null =>
  coins >= 0 && coins < INEXACT ? BigInt(coins.toFixed(DECIMALS).replace(".", "")) : null
