/*
 * Polls a node for the head of the chain, and decides which blocks are read next. Providers charge for each request, so it
 * polls as rarely as the chain allows, and asks for the blocks that it expects in the same request as for the head.
 *
 * Four block numbers recur:
 *
 *   next     the first block that has not been emitted yet
 *   latest   the head of the chain
 *   target   the newest block that has the network's confirmations
 *   last     the last block to read now. It is `target`, unless it is cheaper to leave a few blocks for the next poll
 *
 * A poll has three steps:
 *
 * 1. Predict which blocks will be confirmed by now, from the chain's pace or from a head that the WebSocket has announced.
 * 2. Fetch the head, and prefetch the headers and logs of those blocks. After a wrong prediction they are read as usual.
 * 3. Work out `target` and `last`.
 *
 * For example, a fast chain needs 10 confirmations. The previous poll found head 110, and all blocks up to 100 were emitted.
 * Three more blocks are expected by now, so the poll prefetches blocks 101 to 103. It finds head 114, so `target` is 104.
 * Block 104 would need a request of its own, and the next poll follows in a moment, so `last` is 103.
 */
import { Clock, Effect } from "effect"
import type { SourcePoll, SourceRefused } from "../../../../../core/plugin/index.ts"
import { stalenessOf } from "../../../../shared/json-rpc/old-head.ts"
import { knownChain } from "../../chains/table.ts"
import { type Config, NEAR_BATCH } from "../../config.ts"
import { blockTimeOf } from "../../reading/block-times.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Expected, Head } from "../../reading/head-read.ts"
import { isTrusted } from "../../reading/trusted-range.ts"
import type { Routing } from "../../routing/routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Header } from "../../wire/header.ts"
import type { HeadAnnouncements } from "./announcements.ts"
import type { Confirmations } from "./confirmations.ts"
import type { DepthReports } from "./depth-reports.ts"
import { nodeHeadOf } from "./local-or-public.ts"
import { LONGEST, PollSchedule } from "./poll-schedule.ts"
import { RECENT_BLOCKS, type RecentHeaders } from "./recent-headers.ts"
import { HALT_MS } from "./regular-blocks.ts"
import { lastInRanges, type Poll } from "./stride.ts"

export type { Poll }

/** The most confirmed blocks after the prefetched ones that are left for the next poll. */
const MAX_DEFERRED_BLOCKS = 4

/** How many block timestamps give the chain's pace at the start of a run. */
const PACE_BLOCKS = 6

/** The longest wait before repeating a request whose answer may have been a one-time error. */
const ASK_AGAIN_MS = 500

/** The head and the newest confirmed block that a poll found. */
type Heights = Pick<Poll, "latest" | "target">

/** Polls the head as rarely as the chain allows, and prefetches the expected new blocks in the same request. */
export class HeadPoller {
  readonly #chain: Chain
  readonly #config: Config
  /** The new heads that the node announces over a WebSocket, if it has one. */
  readonly #announcements: HeadAnnouncements
  /** The network's own confirmations: a number of blocks, or a tag such as `finalized`. */
  readonly #confirmations: Confirmations
  /** The blocks of the tags that sinks with their own confirmations wait for. */
  readonly #depths: DepthReports
  readonly #schedule: PollSchedule
  readonly #recent: RecentHeaders
  #previousPoll: Heights | null = null
  /**
   * Whether confirmed blocks advance with the head, so that they can be predicted. `finalized` does on some chains, and
   * jumps on others.
   */
  #targetFollowsHead = false
  #hasAskedForPace = false

  constructor(
    chain: Chain,
    recent: RecentHeaders,
    config: Config,
    announcements: HeadAnnouncements,
    confirmations: Confirmations,
    depths: DepthReports,
  ) {
    this.#depths = depths
    this.#chain = chain
    this.#recent = recent
    this.#config = config
    this.#announcements = announcements
    this.#confirmations = confirmations
    this.#schedule = new PollSchedule(config.poll_interval_ms, config.trust_logs)
  }

  /**
   * Polls the head once, and works out up to which block to read.
   *
   * @param routing what the monitors need of each block
   */
  readonly poll = Effect.fnUntraced(function* (
    this: HeadPoller,
    next: number,
    routing: Routing,
  ): Effect.fn.Return<Poll, RpcFailure | SourceRefused> {
    const now = yield* Clock.currentTimeMillis
    this.#announcements.polling()
    const tags = [...new Set([...this.#confirmations.tags, ...this.#depths.tagsToAsk()])]
    const expected = this.#whatToPrefetch(next, routing, now)
    const head = yield* this.#chain.tagged(tags, expected)
    this.#depths.polled((tag) => head.others[tags.indexOf(tag)] ?? null)
    const { latest } = head
    const target = yield* this.#confirmations.newest(head)

    const previous = this.#previousPoll
    this.#learnWhetherTargetFollowsHead(previous, { latest, target })
    this.#previousPoll = { latest, target }
    this.#recent.polled(latest, head.prefetched.headers)
    this.#announcements.polled(latest)
    this.#schedule.polled(latest.number, now)

    const poll: Poll = { ...head, target, last: target, perWait: this.#schedule.perInterval }
    const lastPrefetched = head.prefetched.headers.at(-1)?.number ?? next
    if (this.#stopsAtPrefetched(head, target - lastPrefetched, now))
      return { ...poll, last: Math.min(target, lastPrefetched) }
    // The blocks that fill no whole range of `eth_getLogs` may wait, but only if the next poll is likely to add to them.
    const hasTargetAdvanced = previous !== null && target > previous.target
    const isPolledSteadily = !this.#announcements.isWorking && this.#targetFollowsHead && hasTargetAdvanced
    if (isPolledSteadily) return { ...poll, last: lastInRanges(this.#config, poll, next, routing) }
    return poll
  })

  /** A number of confirmations always follows the head. A tag does if it has advanced, and at most twice as far as the head. */
  #learnWhetherTargetFollowsHead(previous: Heights | null, current: Heights): void {
    if (typeof this.#config.confirmations === "number") {
      this.#targetFollowsHead = true
      return
    }
    if (previous === null) return
    const headAdvance = current.latest.number - previous.latest.number
    const targetAdvance = current.target - previous.target
    if (headAdvance > 0) this.#targetFollowsHead = targetAdvance > 0 && targetAdvance <= 2 * headAdvance
  }

  /**
   * Whether to read only the prefetched blocks, which need no further request. That is worth it if their logs have come,
   * few confirmed blocks remain, and the chain is so fast that the next poll follows in a moment.
   */
  #stopsAtPrefetched({ prefetched }: Head, remainingBlocks: number, now: number): boolean {
    if (prefetched.logs === null || remainingBlocks > MAX_DEFERRED_BLOCKS) return false
    return this.#schedule.isBusy(now, this.#announcements.isWorking)
  }

  /** Predicts what will be read after this poll, so that the poll can ask for it too. Undefined if nothing is likely. */
  #whatToPrefetch(next: number, routing: Routing, now: number): Expected | undefined {
    if (this.#previousPoll === null || !this.#targetFollowsHead) return undefined
    const { latest, target } = this.#previousPoll
    const announced = this.#announcements.awaited
    const newBlocks = announced === null ? this.#schedule.expectedBlocks(now) : announced.number - latest.number
    const expectedTarget = target + newBlocks
    const blocksToRead = expectedTarget - next + 1

    // With `trust_logs`, several blocks are read without their headers, which is cheaper than prefetching them.
    if (isTrusted(this.#config, routing, Math.max(blocksToRead, this.#schedule.perInterval))) return undefined

    const hasNextHeader = this.#recent.below(latest, next, next)?.length === 1
    // Several blocks are expected only if the previous poll found a new one. Otherwise a WebSocket that announces blocks
    // which no poll finds would cost a call for each.
    const areNewBlocksLikely = newBlocks === 1 || (newBlocks > 1 && this.#schedule.isMoving)
    const fitsOneBatch = blocksToRead >= 1 && blocksToRead <= NEAR_BATCH
    if (!areNewBlocksLikely || !fitsOneBatch) {
      // If the next block already exists and only waits for confirmations, its header can be fetched now.
      const awaitsConfirmations = next === target + 1 && next < latest.number
      return awaitsConfirmations && !hasNextHeader ? { _tag: "Header", number: next } : undefined
    }

    if (blocksToRead === 1) {
      // The logs of a single block can be asked for by its hash, if that is known.
      if (announced?.number === next) return { _tag: "Block", number: next, hash: announced.hash, routing }
      const header = hasNextHeader ? this.#recent.at(next) : undefined
      if (header !== undefined) return { _tag: "Block", number: next, hash: header.hash, routing }
    }

    const linkedHeaders = this.#recent.below(latest, next, expectedTarget - 1) ?? []
    const known = linkedHeaders.filter(({ number }) => number >= next)
    return { _tag: "Range", from: next, to: expectedTarget, known, endsAtHead: target === latest.number, routing }
  }

  /**
   * What the runtime is told about a poll, from which it judges lag and halts. It gets `last` as the confirmed block, so
   * that the blocks which wait for the next poll do not count as a backlog.
   */
  factsOf({ latest, last, by }: Poll, rhythm: SourcePoll["rhythm"]): SourcePoll {
    return {
      latest: latest.number,
      confirmed: last,
      time: blockTimeOf(latest).time,
      intervalMs: LONGEST * this.#config.poll_interval_ms,
      clock: "exact",
      staleness: stalenessOf(nodeHeadOf(this.#config.chain_id, by, latest)),
      finality: this.#finality(last),
      isAssumed: this.#confirmations.isAssumed,
      standstillMs: HALT_MS,
      rhythm,
    }
  }

  /** How old the block of the tag that lags most is, whether the network waits for that tag or a sink does. */
  #finality(last: number): SourcePoll["finality"] {
    const { lowestTagged } = this.#depths
    const doesSinkLagMost = lowestTagged !== null && lowestTagged.number < last
    const time = doesSinkLagMost ? blockTimeOf(lowestTagged).time : this.#confirmations.taggedTime
    if (time === null) return undefined
    const usualMs = knownChain(this.#config.chain_id)?.usualFinalityMs
    return { time, usualMs, primary: doesSinkLagMost ? lowestTagged.number : undefined }
  }

  /** Returns the headers `from` to `to`, and reuses those that were fetched before as far as possible. */
  headers(
    { latest, target, prefetched }: Poll,
    from: number,
    to: number,
  ): Effect.Effect<ReadonlyArray<Header>, RpcFailure | SourceRefused> {
    const count = to - from + 1
    const fromPoll = prefetched.headers.slice(0, count)
    const hasPollBroughtAll = fromPoll[0]?.number === from && fromPoll.at(-1)!.number === to
    if (hasPollBroughtAll) return Effect.succeed(fromPoll)

    // A cached header may be of an orphaned fork. So the cache is used only by following parent hashes down from a later
    // block that is known to lead to the head.
    const canonicalChildOf = (block: number) => this.#recent.below(latest, block + 1, block + 1)?.[0]
    // Starting above the target also caches the headers for the next reads, unless `trust_logs` lets them do without.
    const readsAhead = this.#config.trust_logs !== true && latest.number - from < RECENT_BLOCKS
    const descendant = canonicalChildOf(to) ?? (readsAhead ? canonicalChildOf(target) : undefined)
    if (descendant === undefined) return this.#chain.headers(from, to)
    return Effect.map(this.#recent.upTo(from, descendant), (headers) => headers.slice(0, count))
  }

  /**
   * Waits until the next poll is due, or the WebSocket announces a block.
   *
   * @param isCaughtUp false if something other than a new block may change the answer
   * @param dueAt the wait ends at this time at the latest
   */
  readonly wait = Effect.fnUntraced(function* (this: HeadPoller, isCaughtUp: boolean, dueAt: number) {
    yield* this.#learnPace(dueAt)
    const now = yield* Clock.currentTimeMillis
    const pollMs = this.#config.poll_interval_ms
    const untilDueMs = Math.max(0, dueAt - now)
    const scheduledMs = this.#schedule.waitMs(now, this.#announcements.isWorking)
    let waitMs = Math.min(untilDueMs, scheduledMs)
    if (!isCaughtUp) waitMs = Math.min(waitMs, pollMs)
    // The node gave no block for the tag, and it is too early to know whether it ever will.
    if (this.#confirmations.isUndecided) waitMs = Math.min(waitMs, pollMs, ASK_AGAIN_MS)
    yield* this.#announcements.wait(waitMs, this.#schedule.holdMs(now))
  })

  /** Waits before a reorg is read a second time to confirm it. There is no wait if the WebSocket has reported it too. */
  readonly pause: Effect.Effect<void> = Effect.suspend(() =>
    this.#announcements.hasCausedPoll
      ? Effect.void
      : Effect.sleep(Math.min(this.#config.poll_interval_ms, ASK_AGAIN_MS)),
  )

  /** Once in a run, takes the time between blocks from the newest timestamps, so that it need not be measured first. */
  readonly #learnPace = Effect.fnUntraced(function* (this: HeadPoller, dueAt: number) {
    const latest = this.#previousPoll?.latest
    if (this.#hasAskedForPace || latest === undefined || latest.number < PACE_BLOCKS) return
    this.#hasAskedForPace = true
    const now = yield* Clock.currentTimeMillis
    if (!this.#schedule.canLearnFrom(latest, now)) return
    const headers = yield* this.#recent.upTo(latest.number - PACE_BLOCKS + 1, latest).pipe(
      Effect.timeout(dueAt - now),
      // Without these headers, the pace is measured over the next blocks.
      Effect.orElseSucceed(() => []),
    )
    this.#schedule.learnFrom(headers)
  })
}
