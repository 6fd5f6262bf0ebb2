/*
 * The blocks that a ledger's monitor misses while it is disabled. They are a skipped range, which is *open* until the
 * monitor takes effect again, because only then is its end known.
 *
 * 1. Disabling opens an empty range at the first block that the network has not read.
 * 2. A rollback before that block moves the range's start back, because the new blocks are read without the monitor too.
 * 3. Enabling extends the range to what the network has read. From then on it is a fault, unless it is still empty.
 * 4. The monitor's first batch closes it. It then lasts until a backfill has read it, or the operator dismisses it.
 *
 * For example, a monitor is disabled after block 100, and a reorg replaces the blocks after 98. It is enabled after block
 * 120, while the source is already reading 121 without it. The fault names the blocks 99 to 120, and then 99 to 121.
 */
import { Struct } from "effect"
import { type Cursor, nextOf } from "../../model/cursor.ts"
import type { SkippedRange } from "../../storage/stored.ts"

export const isWhileDisabled = ({ code }: SkippedRange): boolean => code === "disabled_unread"

export const isOpen = (range: SkippedRange): boolean => range.isOpen === true

/** An open range that has no blocks yet. `since` is in ms. */
export const openAt = (from: number, since: number): SkippedRange => ({
  from,
  to: from - 1,
  count: 0,
  code: "disabled_unread",
  reason: "the monitor was disabled",
  since,
  isOpen: true,
})

/** An open range once its network has read up to a cursor, which after a rollback may be before the range's start. */
export const endingAt = (range: SkippedRange, cursor: Cursor): SkippedRange => {
  const from = Math.min(range.from, nextOf(cursor))
  return { ...range, from, to: cursor.primary, count: cursor.primary - from + 1 }
}

/** Closes an open range at the blocks that it has. Returns null if it has none. */
export const closed = (range: SkippedRange): SkippedRange | null =>
  range.count > 0 ? Struct.omit(range, ["isOpen"]) : null

/** What is left of a range that the operator gives up. An open one goes on, because its monitor may miss further blocks. */
export const dismissed = (range: SkippedRange, now: number): SkippedRange | null =>
  isOpen(range) ? openAt(range.to + 1, now) : null
