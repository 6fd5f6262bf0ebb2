import { compareCursors, type Cursor, endOf } from "../model/cursor.ts"

/** About how many matches are minted in one transaction, which keeps it to about 5 ms. */
export const MINT = 100

/**
 * Splits matches into transactions, never between those of one cursor. Where it can, a chunk ends with a
 * primary: after a restart inside a block, a node that numbers its logs differently would repeat or skip some.
 * `upTo` is null for the last chunk.
 */
export function* chunks<M extends { readonly cursor: Cursor }>(
  matches: ReadonlyArray<M>,
  size = MINT,
): Iterable<{ readonly matches: ReadonlyArray<M>; readonly upTo: Cursor | null }> {
  for (let start = 0; start < matches.length;) {
    const next = matches[start + size]?.cursor
    if (next === undefined) return yield { matches: matches.slice(start), upTo: null }
    const whole = matches.slice(start, start + size).findLast(({ cursor }) => cursor.primary < next.primary)
    const upTo = whole === undefined ? matches[start + size - 1]!.cursor : endOf(whole.cursor.primary)
    let end = start
    while (end < matches.length && compareCursors(matches[end]!.cursor, upTo) <= 0) end++
    yield { matches: matches.slice(start, end), upTo: end === matches.length ? null : upTo }
    start = end
  }
}
