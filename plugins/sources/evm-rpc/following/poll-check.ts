import { Effect } from "effect"
import { endOf, type SourceRefused } from "../../../../core/plugin/index.ts"
import { NEAR_BATCH, NEAR_BLOCKS } from "../config.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { Header } from "../wire/header.ts"
import type { Poll } from "./head/poller.ts"
import { proveHead } from "./head/proven-head.ts"
import type { FollowerParts } from "./parts.ts"
import { advanced, idle, type Step } from "./step.ts"

/** Reports the head of each poll, and checks it against its node, the other nodes and the emitted blocks. */
export const makePollCheck = (parts: FollowerParts, next: () => number) => {
  const { chain, config, run, announcements, watch, poller, known, agreement, forks, sampler, audit } = parts
  let lastSeen: Header | undefined
  /** Whether blocks were emitted that the last poll did not confirm. */
  let wasAhead = false
  /** The highest head that was reported. */
  let highest = -1
  /** By how many blocks the head usually grows. It doubles at most, so that one jump after an outage does not become usual. */
  let usualGrowth = 1

  /**
   * By how many blocks a head may grow without a proof, which costs a request. A number of confirmations counts blocks that
   * are not read yet, so only the usual growth is believed there. With 10 confirmations at head 20, a false head 28 would
   * confirm block 18.
   */
  const believedGrowth = (): number =>
    typeof config.confirmations === "number" && config.confirmations > 0
      ? Math.min(2 * usualGrowth, NEAR_BLOCKS)
      : NEAR_BLOCKS

  /**
   * Whether a head suggests a reorg: it has a different hash at an emitted height, or in place of the last
   * head. A lower head alone does not. After the confirmations were raised, every new head does for a while, because no
   * block is read whose link would show a fork.
   */
  const isSuspect = (latest: Header, isAhead: boolean): boolean => {
    const ours = known.hashOf(latest.number)
    if (ours !== undefined) return ours !== latest.hash
    if (latest.hash === lastSeen?.hash) return false
    return latest.number <= (lastSeen?.number ?? -1) || (isAhead && latest.number >= next())
  }

  /** Checks a head whose blocks cannot be read. If the node is deprioritised for it, that head is discarded. */
  const prove = ({ by, latest }: Poll): Effect.Effect<void, RpcFailure> =>
    Effect.suspend(() => {
      const count = Math.max(0, Math.min(NEAR_BATCH, latest.number - next()))
      const below = Array.from({ length: count }, (_, i) => next() + i)
      return proveHead(chain, by, latest, below)
    }).pipe(
      Effect.ensuring(
        Effect.sync(() => {
          if (!by.health.benched) return
          highest = -1
          watch.pace.discardHead(latest.number)
        }),
      ),
    )

  const reportHead = (latest: Header): Effect.Effect<void> => {
    if (latest.number <= highest) return Effect.void
    if (highest >= 0) usualGrowth = Math.min(latest.number - highest, 2 * usualGrowth)
    highest = latest.number
    audit?.head(latest.number)
    return run.head(endOf(latest.number))
  }

  /** Returns the result with which the step must end, or null if the blocks of the poll may be read. */
  const check = Effect.fnUntraced(function* (poll: Poll): Effect.fn.Return<Step | null, RpcFailure | SourceRefused> {
    const { latest, by, target } = poll
    if (latest.number > highest + believedGrowth()) yield* proveHead(chain, by, latest)
    agreement.polled(by, latest)
    yield* reportHead(latest)
    sampler.queues.noteTarget({ number: target, headTime: latest.timestamp })
    yield* run.polled?.(poller.factsOf(poll, watch.rhythmOf(by, latest))) ?? Effect.void
    if (yield* watch.polled(by, latest, announcements.isOverdue)) return advanced // poll another node
    const isAhead = (known.newest?.primary ?? target) > target
    if (isSuspect(latest, isAhead || wasAhead)) {
      const invalidated = yield* forks.check
      if (invalidated !== null) return invalidated
      if (by.isForked) return idle
    }
    // No link ties the first blocks to the chain.
    if (known.newest === undefined && next() <= target) yield* chain.nodes.confirmChain(by)
    lastSeen = latest
    wasAhead = isAhead
    return null
  })

  return { check, prove, highest: (): number => highest }
}

export type PollCheck = ReturnType<typeof makePollCheck>
