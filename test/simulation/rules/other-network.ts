import { Effect } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { Random, shareOf } from "../../../server/devnet/simulated/random.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import type { SimulatedBlock, StateQuestion } from "../../../server/devnet/simulated/view.ts"

export const OTHER = "other"

const CONFIRMATIONS = 3

/** It begins after the first blocks of the watched chain, and two blocks share each time. */
const timestampOf = (number: number): number => 1_700_000_030 + 10 * Math.floor(number / 2)

const skips = (number: number): boolean => number % 11 === 7

/** A number below 100 that is the same on all confirmed forks. */
const valueOf = (number: number, { kind, address }: Pick<StateQuestion, "kind" | "address">): bigint =>
  BigInt(Math.floor(100 * shareOf(`${OTHER} ${kind} ${address} ${number}`)))

/** What a read on the other network must give in a block of the watched chain; null before its first block. */
export const otherValueAt = ({ timestamp }: SimulatedBlock, kind: StateQuestion["kind"], address: string) => {
  let last: number | null = null
  for (let number = 0; timestampOf(number) <= timestamp; number++) if (!skips(number)) last = number
  return last === null ? null : valueOf(last, { kind, address })
}

/** Marks an unconfirmed block. It is always orphaned, and its state is wrong. */
const DOOMED = [transfer(1, 1, 1, 1)]

export type OtherNetwork = Effect.Success<ReturnType<typeof makeOtherNetwork>>

/**
 * A second network, which monitors only read. It follows the time of the watched chain with a lag, and sometimes halts for longer
 * than the journal lasts. Each of its steps is a reorg, at times of confirmed blocks too.
 */
export const makeOtherNetwork = Effect.fnUntraced(function* (seed: number, watched: SimulatedChain) {
  const random = new Random(seed, OTHER)
  const chain = new SimulatedChain({
    chainId: 2,
    timestampOf,
    skips,
    state: (question, { number, logs }) => (logs.length > 0 ? 1000n : valueOf(number, question)),
  })
  const node = yield* simulatedNode(chain)
  let confirmed = 0
  let haltedUntil = 0
  let keepsUp = false

  /** Confirms a block after this time. */
  const passTime = (time: number): void => {
    if (timestampOf(confirmed) > time) return
    const kept = random.chance(0.2) ? Math.max(0, confirmed - random.between(1, 10)) : confirmed
    while (timestampOf(confirmed) <= time || skips(confirmed) || skips(confirmed + CONFIRMATIONS)) confirmed++
    chain.reorg(chain.head.number - kept, {
      length: confirmed + CONFIRMATIONS - kept,
      logs: (number) => (number > confirmed ? DOOMED : []),
    })
  }
  const catchUp = (): void => passTime(watched.head.timestamp)

  watched.watch(() => {
    const { number, timestamp } = watched.head
    if (keepsUp) return catchUp()
    if (random.chance(0.02)) haltedUntil = number + random.between(20, 90)
    if (number > haltedUntil && random.chance(0.6)) passTime(timestamp - random.pick([0, 0, 12, 60, 200]))
  })

  return {
    node,
    definition: {
      id: OTHER,
      module: "evm-rpc",
      config: { chain_id: chain.chainId, confirmations: CONFIRMATIONS, poll_interval_ms: 200, url: node.url },
    },
    catchUp,
    /** Ends the lag for good. */
    keepUp: (): void => {
      keepsUp = true
      catchUp()
    },
  }
})
