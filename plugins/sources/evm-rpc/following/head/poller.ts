import { Clock, Effect } from "effect"
import type { SourcePoll, SourceRefused } from "../../../../../core/plugin/index.ts"
import { stalenessOf } from "../../../../shared/json-rpc/old-head.ts"
import { knownChain } from "../../chains/table.ts"
import { type Config, NEAR_BATCH } from "../../config.ts"
import { blockTimeOf } from "../../reading/block-times.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Expected } from "../../reading/head-read.ts"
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

/** The most confirmed blocks that are left for the next poll. */
const DEFERRED = 4

/** How many block timestamps give the chain's pace at the start of a run. */
const PACE_BLOCKS = 6

/** The longest wait before repeating a request whose answer may have been a one-time error. */
const ASK_AGAIN_MS = 500

/** Polls the head as rarely as the chain allows, and prefetches the expected new blocks in the same request. */
export class HeadPoller {
  readonly #chain: Chain
  readonly #config: Config
  readonly #announcements: HeadAnnouncements
  readonly #confirmations: Confirmations
  readonly #depths: DepthReports
  readonly #schedule: PollSchedule
  readonly #recent: RecentHeaders
  #last: Pick<Poll, "latest" | "target"> | null = null
  /** Whether confirmed blocks advance with the head. `finalized` does on some chains, and jumps on others. */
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

  /** Polls the head once, and works out the newest confirmed block. `next` is the first block that was not emitted. */
  readonly poll = Effect.fnUntraced(function* (
    this: HeadPoller,
    next: number,
    routing: Routing,
  ): Effect.fn.Return<Poll, RpcFailure | SourceRefused> {
    const now = yield* Clock.currentTimeMillis
    this.#announcements.polling()
    const tags = [...new Set([...this.#confirmations.tags, ...this.#depths.tagsToAsk()])]
    const head = yield* this.#chain.tagged(tags, this.#expected(next, routing, now))
    this.#depths.polled((tag) => head.others[tags.indexOf(tag)] ?? null)
    const { latest } = head
    const target = yield* this.#confirmations.newest(head)
    const before = this.#last
    if (typeof this.#config.confirmations === "number") this.#targetFollowsHead = true
    else if (before !== null && latest.number > before.latest.number)
      this.#targetFollowsHead =
        target > before.target && target - before.target <= 2 * (latest.number - before.latest.number)
    this.#last = { latest, target }
    this.#recent.polled(latest, head.prefetched.headers)
    this.#announcements.polled(latest)
    this.#schedule.polled(latest.number, now)
    const fetched = head.prefetched.headers.at(-1)?.number ?? next
    const defers =
      head.prefetched.logs !== null &&
      target - fetched <= DEFERRED &&
      this.#schedule.isBusy(now, this.#announcements.isWorking)
    const poll = { ...head, target, last: target, perWait: this.#schedule.perInterval }
    if (defers) return { ...poll, last: Math.min(target, fetched) }
    // Blocks may wait only if the next poll is likely to add to them.
    const isPaced = !this.#announcements.isWorking && this.#targetFollowsHead && target > (before?.target ?? target)
    return isPaced ? { ...poll, last: lastInRanges(this.#config, poll, next, routing) } : poll
  })

  /** What the runtime is told about a poll. Blocks that wait for the next one are no backlog. */
  factsOf({ latest, last, by }: Poll, rhythm: SourcePoll["rhythm"]): SourcePoll {
    // Finality is judged by the tag that lags most, whether the network waits for it or a sink.
    const { lowestTagged } = this.#depths
    const ofSink = lowestTagged !== null && lowestTagged.number < last ? lowestTagged : undefined
    const time = ofSink === undefined ? this.#confirmations.taggedTime : blockTimeOf(ofSink).time
    const usualMs = knownChain(this.#config.chain_id)?.usualFinalityMs
    return {
      latest: latest.number,
      confirmed: last,
      time: blockTimeOf(latest).time,
      intervalMs: LONGEST * this.#config.poll_interval_ms,
      clock: "exact",
      staleness: stalenessOf(nodeHeadOf(this.#config.chain_id, by, latest)),
      finality: time === null ? undefined : { time, usualMs, primary: ofSink?.number },
      standstillMs: HALT_MS,
      rhythm,
    }
  }

  /** The headers `from` to `to`, as far as possible from those that were fetched before. */
  headers(
    { latest, target, prefetched }: Poll,
    from: number,
    to: number,
  ): Effect.Effect<ReadonlyArray<Header>, RpcFailure | SourceRefused> {
    const fetched = prefetched.headers.slice(0, to - from + 1)
    if (fetched[0]?.number === from && fetched.at(-1)!.number === to) return Effect.succeed(fetched)
    // Known headers count only below a block that is known to lead to the head.
    const above = (block: number) => this.#recent.below(latest, block + 1, block + 1)?.[0]
    // The headers up to the target are fetched ahead, unless `trust_logs` lets the next reads do without them.
    const readsAhead = this.#config.trust_logs !== true && latest.number - from < RECENT_BLOCKS
    const last = above(to) ?? (readsAhead ? above(target) : undefined)
    return last === undefined
      ? this.#chain.headers(from, to)
      : Effect.map(this.#recent.upTo(from, last), (headers) => headers.slice(0, to - from + 1))
  }

  /**
   * Waits until the next poll is due.
   *
   * @param isCaughtUp false if something other than a new block may change the answer
   * @param dueAt the wait ends at this time at the latest
   */
  readonly wait = Effect.fnUntraced(function* (this: HeadPoller, isCaughtUp: boolean, dueAt: number) {
    yield* this.#learnPace(dueAt)
    const now = yield* Clock.currentTimeMillis
    const pollMs = this.#config.poll_interval_ms
    const ms = Math.min(
      Math.max(0, dueAt - now),
      this.#schedule.waitMs(now, this.#announcements.isWorking),
      isCaughtUp ? Number.POSITIVE_INFINITY : pollMs,
      this.#confirmations.isUndecided ? Math.min(pollMs, ASK_AGAIN_MS) : Number.POSITIVE_INFINITY,
    )
    yield* this.#announcements.wait(ms, this.#schedule.holdMs(now))
  })

  /** The wait before a reorganisation is read a second time. None if the WebSocket has reported it too. */
  readonly pause: Effect.Effect<void> = Effect.suspend(() =>
    this.#announcements.hasCausedPoll
      ? Effect.void
      : Effect.sleep(Math.min(this.#config.poll_interval_ms, ASK_AGAIN_MS)),
  )

  readonly #learnPace = Effect.fnUntraced(function* (this: HeadPoller, dueAt: number) {
    const latest = this.#last?.latest
    if (this.#hasAskedForPace || latest === undefined || latest.number < PACE_BLOCKS) return
    this.#hasAskedForPace = true
    const now = yield* Clock.currentTimeMillis
    if (!this.#schedule.canLearnFrom(latest, now)) return
    const headers = this.#recent.upTo(latest.number - PACE_BLOCKS + 1, latest)
    // Without them the pace is measured over the next blocks.
    this.#schedule.learnFrom(yield* Effect.orElseSucceed(Effect.timeout(headers, dueAt - now), () => []))
  })

  #expected(next: number, routing: Routing, now: number): Expected | undefined {
    if (this.#last === null || !this.#targetFollowsHead) return undefined
    const { latest, target } = this.#last
    const { awaited } = this.#announcements
    const blocks = awaited === null ? this.#schedule.expectedBlocks(now) : awaited.number - latest.number
    const to = target + blocks
    if (isTrusted(this.#config, routing, Math.max(to - next + 1, this.#schedule.perInterval))) return undefined
    const isSeen = this.#recent.below(latest, next, next)?.length === 1
    // A socket that announces blocks which no poll finds must not cost a call for each.
    const isLikely = blocks === 1 || (blocks > 1 && this.#schedule.isMoving)
    if (!isLikely || to < next || to - next >= NEAR_BATCH) {
      const needsHeader = next === target + 1 && next < latest.number && !isSeen
      return needsHeader ? { _tag: "Header", number: next } : undefined
    }
    const block = awaited?.number === next ? awaited : isSeen ? this.#recent.at(next) : undefined
    if (to === next && block?.number === next) return { _tag: "Block", number: next, hash: block.hash, routing }
    const known = this.#recent.below(latest, next, to - 1)?.filter(({ number }) => number >= next) ?? []
    return { _tag: "Range", from: next, to, known, endsAtHead: target === latest.number, routing }
  }
}
