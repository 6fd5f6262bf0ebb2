import type { SourceEvent } from "../../../../core/plugin/index.ts"
import { addressOfScript } from "../address.ts"
import type { Chain } from "../chains.ts"
import type { BitcoinSpend } from "../monitors.ts"
import { hashText, outputsOf } from "../raw-block.ts"
import type { WholeBlock } from "../reader.ts"
import { type Coin, txidOfOutpoint } from "./coin.ts"
import type { Spender } from "./watched.ts"

/** An input whose coin is known. */
export interface Spend {
  /** The position of the transaction in its block. */
  readonly position: number
  readonly index: number
  readonly coin: Coin
}

export interface SpendEvent extends SourceEvent {
  readonly coin: Coin
}

const total = (all: ReadonlyArray<{ readonly value: bigint }>) => all.reduce((sum, { value }) => sum + value, 0n)

/** Makes the events of a block's spends, in cursor order. Monitors share no event, because each has its own change. */
export const spendEvents = (
  chain: Chain,
  { primary, hash, time, raw }: WholeBlock,
  spends: ReadonlyArray<Spend>,
  spenders: ReadonlyArray<Spender>,
): ReadonlyArray<SpendEvent> =>
  [...Map.groupBy(spends, ({ position }) => position)].flatMap(([position, inputs]) =>
    spenders.flatMap(({ interest, watches }) => {
      const own = inputs.filter(({ coin }) => watches(coin.address, primary))
      if (own.length === 0) return []
      const spending = raw!.transactions[position]!
      const outputs = outputsOf(spending).map(({ script, value }, index) => {
        const to = addressOfScript(chain, script)
        return { index, to, value, change: to !== null && watches(to, primary) }
      })
      const change = total(outputs.filter((output) => output.change))
      const sums = { spent: total(own.map(({ coin }) => coin)), change, sent: total(outputs) - change }
      const transaction = { hash: hashText(spending.id), index: position, ...sums }
      const block = { number: primary, hash, timestamp: raw!.timestamp }
      const place = { cursor: { primary, secondary: 1 + position }, interests: [interest.id], time }
      return own.map(({ index, coin }, i) => {
        const fields = {
          kind: "spend",
          from: coin.address,
          value: coin.value,
          outpoint: { hash: txidOfOutpoint(coin.outpoint), index: Number(coin.outpoint.split(":")[1]) },
          input: { index, first: i === 0 },
          outputs,
          transaction,
          block,
        } satisfies BitcoinSpend
        return { ...place, index, coin, fields: () => fields }
      })
    }),
  )
