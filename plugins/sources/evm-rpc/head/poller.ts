import { Clock, Effect } from "effect"
import type { SourcePoll, SourceRefused } from "../../../../core/plugin/index.ts"
import { type Config, NEAR_BATCH } from "../config.ts"
import { blockTimeOf } from "../reading/block-times.ts"
import type { Chain } from "../reading/chain.ts"
import type { Expected, Head } from "../reading/head-read.ts"
import type { Routing } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { Header } from "../wire/header.ts"
import type { HeadAnnouncements } from "./announcements.ts"
import type { Confirmations } from "./confirmations.ts"
import { usualFinalityMs } from "./known-chains.ts"
import { LONGEST, PollSchedule } from "./poll-schedule.ts"

const KEPT = 256

/** Caches the headers that polls returned, so that they need not be fetched again. */
class RecentHeaders {
  readonly #byNumber = new Map<number, Header>()

  put(header: Header): void {
    this.#byNumber.delete(header.number)
    this.#byNumber.set(header.number, header)
    if (this.#byNumber.size > KEPT) this.#byNumber.delete(this.#byNumber.keys().next().value!)
  }

  at(number: number): Header | undefined {
    return this.#byNumber.get(number)
  }

  /** The blocks `from` to `to` on the chain that ends in `latest`, if each is known to be the parent of the next. */
  below(latest: Header, from: number, to: number): ReadonlyArray<Header> | null {
    const found: Array<Header> = []
    let at: Header | undefined = latest
    for (;;) {
      if (at.number <= to) found.push(at)
      if (at.number <= from) return found.toReversed()
      const parent = this.#byNumber.get(at.number - 1)
      if (parent?.hash !== at.parentHash) return null
      at = parent
    }
  }
}

/** The most confirmed blocks that are left for the next poll. */
const DEFERRED = 4

/** How many block timestamps give the chain's pace at the start of a run. */
const PACE_BLOCKS = 6

/** The longest wait before repeating a request whose answer may have been a one-time error. */
const ASK_AGAIN_MS = 500

/** What a poll found. */
export interface Poll extends Head {
  /** The newest confirmed block. */
  readonly target: number
  /** The block up to which to read now. On a fast chain, the few after those that were expected wait for the next poll. */
  readonly last: number
}

/** Polls the head as rarely as the chain allows, and prefetches the expected new blocks in the same request. */
export class HeadPoller {
  readonly #chain: Chain
  readonly #config: Config
  readonly #announcements: HeadAnnouncements
  readonly #confirmations: Confirmations
  readonly #schedule: PollSchedule
  readonly #recent = new RecentHeaders()
  #last: Pick<Poll, "latest" | "target"> | null = null
  /** Whether confirmed blocks advance with the head. `finalized` does on some chains, and jumps on others. */
  #targetFollowsHead = false
  #hasAskedForPace = false

  constructor(chain: Chain, config: Config, announcements: HeadAnnouncements, confirmations: Confirmations) {
    this.#chain = chain
    this.#config = config
    this.#announcements = announcements
    this.#confirmations = confirmations
    this.#schedule = new PollSchedule(config.poll_interval_ms)
  }

  /** @param next the first block that was not emitted */
  readonly poll = Effect.fnUntraced(function* (
    this: HeadPoller,
    next: number,
    routing: Routing,
  ): Effect.fn.Return<Poll, RpcFailure | SourceRefused> {
    const now = yield* Clock.currentTimeMillis
    this.#announcements.polling()
    const head = yield* this.#chain.tagged(this.#confirmations.tags, this.#expected(next, routing, now))
    const { latest } = head
    const target = yield* this.#confirmations.newest(head)
    const last = this.#last
    if (typeof this.#config.confirmations === "number") this.#targetFollowsHead = true
    else if (last !== null && latest.number > last.latest.number)
      this.#targetFollowsHead = target > last.target && target - last.target <= 2 * (latest.number - last.latest.number)
    this.#last = { latest, target }
    this.#recent.put(latest)
    this.#announcements.polled(latest)
    this.#schedule.polled(latest.number, now)
    const fetched = head.prefetched.headers.at(-1)?.number ?? next
    const defers =
      head.prefetched.logs !== null &&
      target - fetched <= DEFERRED &&
      this.#schedule.isBusy(now, this.#announcements.isWorking)
    return { ...head, target, last: defers ? Math.min(target, fetched) : target }
  })

  /** What the runtime is told about a poll. */
  factsOf({ latest, target }: Poll): SourcePoll {
    const time = this.#confirmations.taggedTime
    return {
      latest: latest.number,
      confirmed: target,
      time: blockTimeOf(latest).time,
      intervalMs: LONGEST * this.#config.poll_interval_ms,
      clock: "exact",
      finality: time === null ? undefined : { time, usualMs: usualFinalityMs(this.#config.chain_id) },
    }
  }

  /** The headers `from` to `to`, from polls if they brought all of them. */
  headers(
    { latest, prefetched }: Head,
    from: number,
    to: number,
  ): Effect.Effect<ReadonlyArray<Header>, RpcFailure | SourceRefused> {
    const fetched = prefetched.headers.slice(0, to - from + 1)
    if (fetched[0]?.number === from && fetched.at(-1)!.number === to) return Effect.succeed(fetched)
    const recent = this.#recent.below(latest, from, to)
    return recent === null ? this.#chain.headers(from, to) : Effect.succeed(recent)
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
    const headers = this.#chain.headers(latest.number - PACE_BLOCKS + 1, latest.number)
    // Without them the pace is measured over the next blocks.
    this.#schedule.learnFrom(yield* Effect.orElseSucceed(Effect.timeout(headers, dueAt - now), () => []))
  })

  #expected(next: number, routing: Routing, now: number): Expected | undefined {
    if (this.#last === null || !this.#targetFollowsHead) return undefined
    const { latest, target } = this.#last
    const { awaited } = this.#announcements
    const blocks = awaited === null ? this.#schedule.expectedBlocks(now) : awaited.number - latest.number
    const to = target + blocks
    const isSeen = this.#recent.below(latest, next, next)?.length === 1
    // A socket that announces blocks which no poll finds must not cost a call for each.
    const isLikely = blocks === 1 || (blocks > 1 && this.#schedule.isMoving)
    if (!isLikely || to < next || to - next >= NEAR_BATCH) {
      const needsHeader = next === target + 1 && next < latest.number && !isSeen
      return needsHeader ? { _tag: "Header", number: next } : undefined
    }
    const block = awaited?.number === next ? awaited : isSeen ? this.#recent.at(next) : undefined
    return to === next && block?.number === next
      ? { _tag: "Block", number: next, hash: block.hash, routing }
      : { _tag: "Range", from: next, to, routing }
  }
}
