/* All that `bitcoin-rpc` stores. */
import { Schema } from "effect"
import { BlockNumberText, format, textSchema } from "../../shared/stored.ts"
import { Coin } from "./spends/coin.ts"

const coinText = ({ outpoint, address, value }: Coin): string => `${outpoint} ${address} ${value}`

const readCoin = (text: string): Coin => {
  const [outpoint, address, value] = text.split(" ")
  return { outpoint: outpoint!, address: address!, value: BigInt(value!) }
}

const Coins = textSchema(/^\w+:\d+ \S+ \d+(,\w+:\d+ \S+ \d+)*$/, Schema.Array(Coin), {
  decode: (text) => text.split(",").map(readCoin),
  encode: (coins) => coins.map(coinText).join(","),
})

export const ANSWERS = {
  /** The coins that a block spends. Backtests and rewinds have no other record of them. */
  spentCoins: format("spent", Coins),
}

export const RECORDS = {
  /** A coin, at its block, or at −1 if it was looked up. */
  coin: format("coin", textSchema(/^\w+:\d+ \S+ \d+$/, Coin, { decode: readCoin, encode: coinText }), coinText),
  /** An outpoint, at the block that spends it. Its coin is kept only for forks. */
  spent: format("spent", Schema.String),
  /** An address, at the block after which all its coins are known. */
  scanned: format("scanned", Schema.String),
  /** The height up to which spent coins are gone, at −1. */
  dropped: format("dropped", BlockNumberText),
}
