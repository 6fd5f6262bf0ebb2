import { Effect } from "effect"
import { bisectEffect } from "../base/bisect.ts"

/** A primary with its hash and time. Times never decrease from one primary to the next. */
export interface BlockTime {
  readonly primary: number
  readonly hash: string
  /** The block's time in ms since 1970, or null if the source cannot tell. */
  readonly time: number | null
  /** The block's own timestamp, if `time` trails it as a median does. It may decrease. Only `blockAt` need give it. */
  readonly minedAt?: number
}

/**
 * Finds the first block from `from` to `to` whose time is greater than `time`, by binary search. Null if there is none.
 *
 * @internal
 */
export const firstBlockAfter = Effect.fnUntraced(function* <E>(
  blockAt: (primary: number) => Effect.Effect<BlockTime, E>,
  time: number,
  { from, to }: { readonly from: number; readonly to: number },
) {
  const later = new Map<number, BlockTime & { readonly time: number }>()
  const isLater = Effect.fnUntraced(function* (primary: number) {
    const block = yield* blockAt(primary)
    if (block.time !== null && block.time > time) later.set(primary, { ...block, time: block.time })
    return later.has(primary)
  })
  return later.get(yield* bisectEffect(from - 1, to + 1, isLater)) ?? null
})

/** Finds the first block that can be from `since` or later. It searches from the newest, since nodes may have dropped old ones. */
export const firstRecentBlock = Effect.fnUntraced(function* <E>(
  blockAt: (primary: number) => Effect.Effect<BlockTime, E>,
  since: number,
  { from, to }: { readonly from: number; readonly to: number },
) {
  // Block times are whole seconds, so a block of the same second may be later than `since`.
  const time = Math.floor(since / 1000) * 1000 - 1
  let back = 1
  while (to - back > from && ((yield* blockAt(to - back)).time ?? Infinity) > time) back *= 2
  return yield* firstBlockAfter(blockAt, time, { from: Math.max(from, to - back), to })
})

/** How far a block without a time looks for one. */
const UNTIMED_RUN = 32

/** Gives a block without a time that of the next one. A search would take it for old, and pass the blocks before it. */
export const withTime = Effect.fnUntraced(function* <E>(
  blockAt: (primary: number) => Effect.Effect<BlockTime, E>,
  block: BlockTime,
  to: number,
) {
  let { time } = block
  const last = Math.min(to, block.primary + UNTIMED_RUN)
  for (let primary = block.primary + 1; time === null && primary <= last; primary++)
    time = (yield* blockAt(primary)).time
  return { ...block, time }
})

/** @internal What the age of a chain's newest block means. */
export const HEAD_AGE = {
  /** The age that the head of a chain with a correct clock often has. */
  usualMs: 30_000,
  /** How old a current head may be. This leaves room for a wrong clock. */
  oldestMs: 600_000,
  /** The greatest age that is believed without evidence. An older time is usually made up. */
  credibleMs: 365 * 86_400_000,
}
