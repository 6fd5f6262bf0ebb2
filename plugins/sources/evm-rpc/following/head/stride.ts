/*
 * Divides the confirmed blocks so that a longer time between polls never costs more calls. What a usual wait brings is no
 * backlog, and is read in one batch. If that takes several ranges, the blocks that fill no range wait for the next poll.
 *
 * The one exception is with `trust_logs`: a poll with more than `NEWEST_BLOCKS` blocks needs a second call for logs.
 */
import { type Config, NEAR_BATCH, NEAR_BLOCKS, nearBlocks } from "../../config.ts"
import type { Head } from "../../reading/head-read.ts"
import { rangeLimitOf } from "../../reading/logs/head-ranges.ts"
import { filtersAtHead, NEWEST_BLOCKS } from "../../reading/logs/near-head.ts"
import { isTrusted } from "../../reading/trusted-range.ts"
import type { Routing } from "../../routing/routing.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { RECENT_BLOCKS } from "./recent-headers.ts"

/** What a poll found. */
export interface Poll extends Head {
  /** The newest confirmed block. */
  readonly target: number
  /** The block up to which to read now. On a fast chain, the few after it wait for the next poll. */
  readonly last: number
  /** How many blocks usually come within `poll_interval_ms`. */
  readonly perWait: number
}

/** How a step reads the confirmed blocks. */
export interface Stride {
  /** The blocks up to this one are read as in catching up; null if there are none. */
  readonly deepEnd: number | null
  /** The last block of the batch, if `deepEnd` is null. */
  readonly to: number
  /** Whether the newest blocks are reached so soon that they need no early read. */
  readonly isPrompt: boolean
}

interface Progress {
  /** The first block that was not emitted. */
  readonly next: number
  /** Whether the headers of the newest blocks are fetched in any case. */
  readonly readsEarly: boolean
  /** Whether the last step has read all that was deep at its time. */
  readonly hasCaughtUp: boolean
}

const filtersOf = (config: Config, by: RpcNode, routing: Routing) =>
  isTrusted(config, routing, Infinity) ? routing.logs.filters : filtersAtHead(by, routing.logs)

/** How many blocks a call for logs covers near the head. */
const rangeSize = (config: Config, by: RpcNode, routing: Routing): number =>
  routing.logs.filters.length === 0 ? Infinity : rangeLimitOf(by, filtersOf(config, by, routing)).usual

/** The last confirmed block that fills a range from `next` on, if each wait brings enough blocks for one. */
export const lastInRanges = (config: Config, { by, target, perWait }: Poll, next: number, routing: Routing): number => {
  const size = rangeSize(config, by, routing)
  const trusts = isTrusted(config, routing, Infinity)
  // Beside a header for each block, the rest of a large range costs little.
  const largest = trusts ? RECENT_BLOCKS : NEAR_BATCH - 1
  // The newest blocks of a trusted read have a call of their own, so only those before them must fill ranges.
  const newest = trusts ? NEWEST_BLOCKS : 0
  const inRanges = target - next + 1 - newest
  return size <= Math.min(perWait - newest, largest) && inRanges > 0 ? target - (inRanges % size) : target
}

export const strideOf = (config: Config, poll: Poll, routing: Routing, progress: Progress): Stride => {
  const { latest, target, last, by, perWait } = poll
  const { next, readsEarly, hasCaughtUp } = progress
  const trusts = isTrusted(config, routing, Infinity)
  const size = rangeSize(config, by, routing)
  // Catching up needs few headers, but has further calls for each range.
  const isDeepCheaper =
    !trusts &&
    (latest.number - target >= NEAR_BLOCKS ||
      (size >= NEAR_BATCH && perWait > 2 * (readsEarly ? RECENT_BLOCKS : NEAR_BLOCKS)))
  const usual = isDeepCheaper ? 0 : Math.floor(1.5 * perWait)
  const isLight = routing.need !== "transactions"
  // A batch holds all its logs in memory, so it is shorter if they are unfiltered.
  const largest = filtersOf(config, by, routing) === routing.logs.filters ? RECENT_BLOCKS : NEAR_BLOCKS
  const most = trusts
    ? Math.max(largest, Math.min(2 * usual, config.max_block_range))
    : Math.max(NEAR_BATCH, isLight ? Math.min(largest, 2 * usual) : 0)
  const to = Math.min(last, next + (size < most ? most - (most % size) : most) + (trusts ? NEWEST_BLOCKS : 0) - 1)
  const deepEnd = Math.min(target, latest.number - nearBlocks(config) - usual)
  // A fast chain advances during each round of catching up, which would then never end.
  const slack = hasCaughtUp && deepEnd < target ? NEAR_BATCH : 0
  // Trusted ranges reach the head with fewer calls than an early read would take.
  const isShort = target - next < (trusts ? RECENT_BLOCKS : NEAR_BATCH)
  // With `head_first`, no catch-up lasts long enough to be worth reading the newest blocks early.
  return next + slack <= deepEnd && poll.prefetched.logs === null
    ? { deepEnd, to, isPrompt: config.head_first === true || isShort }
    : { deepEnd: null, to, isPrompt: to === last || (isLight && last - next < usual) }
}
