import { canonicalCalls, canonicalTransfers } from "../../../server/devnet/simulated/calls.ts"
import { stateAt } from "../../../server/devnet/simulated/state.ts"
import type { ChainView, SimulatedBlock } from "../../../server/devnet/simulated/view.ts"
import { hitsOf } from "../oracle.ts"
import { WITHDRAW } from "./traffic.ts"

/* The events of the canonical chain. Their `text` is what `matches.ts` makes of the delivered event. */

export interface Event {
  readonly block: SimulatedBlock
  readonly text: string
}

export const tokenTransfers = (chain: ChainView, token: number) =>
  hitsOf({ id: "", tokens: [token], above: null }, chain.canonicalLogs(1), () => 0).map((hit) => ({
    ...hit,
    block: chain.at(hit.block)!,
    text: `log ${hit.index} of ${hit.value}`,
  }))

export const payments = (chain: ChainView) =>
  canonicalTransfers(chain, 1).map(({ block, transaction, from, to, value, path }) => ({
    block: chain.at(block)!,
    text: `${from} pays ${value} to ${to} in ${transaction}`,
    from,
    to,
    value,
    isInner: path.length > 0,
  }))

export const withdrawCalls = (chain: ChainView) =>
  canonicalCalls(chain, 1)
    .filter(({ type, input }) => type === "CALL" && input.startsWith(WITHDRAW))
    .map(({ block, transaction, index, from, to, input }) => ({
      block: chain.at(block)!,
      text: `${from} withdraws ${BigInt(`0x${input.slice(WITHDRAW.length)}`)} from ${to} in ${transaction}`,
      to,
      index,
    }))

export const blocksOf = (chain: ChainView) => chain.fromGenesis.slice(1).filter(({ isSkipped }) => !isSkipped)

export const everyBlocks = (chain: ChainView, blocks: number) =>
  blocksOf(chain).filter(({ number }) => number % blocks === 0)

export const everySeconds = (chain: ChainView, seconds: number) => {
  const period = ({ timestamp }: SimulatedBlock) => Math.floor(timestamp / seconds)
  return blocksOf(chain).filter((block) => period(block) > period(chain.byHash(block.parentHash)!))
}

/** The selector of `totalSupply()`. */
const TOTAL_SUPPLY = "0x18160ddd"

/** Null if the call reverts. */
export const supplyAt = (block: SimulatedBlock, address: string) =>
  stateAt(block, { kind: "call", address, data: TOTAL_SUPPLY }) as bigint | null

export const accountAt = (block: SimulatedBlock, kind: "balance" | "code" | "nonce", address: string) =>
  stateAt(block, { kind, address, data: "" }) as bigint

export const balanceAt = (block: SimulatedBlock, address: string) => accountAt(block, "balance", address)
