import { Schema } from "effect"

/**
 * An event's position, ordered by `primary`, then `secondary`.
 *
 * On EVM chains `primary` is the block number; `secondary` 0 is the block itself, `1 + i` transaction `i`, and
 * `2^20 + i` log `i`. Both are safe integers, so that they compare without allocation.
 */
export interface Cursor {
  readonly primary: number
  readonly secondary: number
}

/** The largest secondary. A cursor with it comes after every event of its primary. */
export const MAX_SECONDARY = 2_147_483_647

/**
 * An event's position, ordered by `primary`, then `secondary`. On a chain, `primary` is the block number. As a value,
 * this is the Schema of a position.
 */
export const Cursor = Schema.Struct({
  primary: Schema.Int,
  secondary: Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: MAX_SECONDARY })),
})

/** Negative, zero or positive if `a` is before, equal to or after `b`. */
export const compareCursors = (a: Cursor, b: Cursor): number => a.primary - b.primary || a.secondary - b.secondary

/** Whether the position `a` comes after `b`. */
export const isAfter = (a: Cursor, b: Cursor): boolean => compareCursors(a, b) > 0

/** @internal */
export const minCursor = (a: Cursor, b: Cursor): Cursor => (compareCursors(a, b) <= 0 ? a : b)

export const maxCursor = (a: Cursor, b: Cursor): Cursor => (compareCursors(a, b) >= 0 ? a : b)

/** The cursor after every event of `primary`. */
export const endOf = (primary: number): Cursor => ({ primary, secondary: MAX_SECONDARY })

/** The cursor just before `primary`: the end of the previous primary, which is −1 for primary 0. */
export const startOf = (primary: number): Cursor => endOf(primary - 1)

/** The first primary that can have events after the cursor. */
export const nextOf = ({ primary, secondary }: Cursor): number => (secondary === MAX_SECONDARY ? primary + 1 : primary)

/** @internal */
export const formatCursor = (cursor: Cursor): string =>
  cursor.secondary === MAX_SECONDARY ? `${cursor.primary}` : `${cursor.primary}:${cursor.secondary}`
