import { Effect } from "effect"
import type { ChainDepth, Confirmations } from "../../../../../../core/model/confirmations.ts"
import type { SourcePoll } from "../../../../../../core/plugin/contract/run.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick } from "../../driver.ts"

/** A node whose chain ends with the block `head`. */
export const nodeAt = Effect.fnUntraced(function* (head: number, finalized: number | null = null) {
  const chain = new SimulatedChain().mine(head)
  chain.finalized = finalized
  const node = yield* simulatedNode(chain)
  return { chain, node, url: node.url }
})

interface Options {
  /** What the sinks wait for. */
  readonly waits?: ReadonlyArray<Confirmations>
  readonly resume?: Parameters<typeof drive>[1]
  /** Is called with the last block of each batch, before the run goes on. */
  readonly onEmit?: (block: number) => void
}

/** Starts a run, records its polls and depths, and lets a test change the chain exactly between two polls. */
export const pollByPoll = Effect.fnUntraced(function* (config: object, { waits = [], resume, onEmit }: Options = {}) {
  const source = yield* makeSource({ ...quick, ...config })
  const depths: Array<ChainDepth> = []
  const polls: Array<SourcePoll> = []
  const changes: Array<() => unknown> = []
  const run: typeof source.run = (given) =>
    source.run({
      ...given,
      waits: () => {
        changes.shift()?.()
        return waits
      },
      emit: (batch) => Effect.map(given.emit(batch), () => onEmit?.(batch.upTo.primary)),
      polled: (poll) => Effect.sync(() => void polls.push(poll)),
      confirm: (depth) => Effect.sync(() => void depths.push(depth)),
    })
  const { driven, stop } = yield* drive({ ...source, run }, resume)

  /** Makes one change before each of the next polls, and waits until the run has acted on the last of those. */
  const pollAfter = (...next: ReadonlyArray<() => unknown>) =>
    Effect.suspend(() => {
      changes.push(...next, () => {})
      return waitUntil("the polls are over", () => changes.length === 0 || driven.exit !== undefined)
    })
  const poll = (times: number) => pollAfter(...Array.from({ length: times }, () => () => {}))
  /** Waits until a block is emitted, and then for two polls that could emit more. */
  const reach = (block: number) =>
    Effect.andThen(
      waitUntil(`block ${block} is emitted`, () => driven.upTo >= block),
      poll(2),
    )
  return { driven, stop, depths, polls, pollAfter, poll, reach }
})
