import { compareCursors, type Cursor, endOf } from "../model/cursor.ts"
import type { NewMatch } from "../storage/storage.ts"

/** About how many matches are minted in one transaction, which keeps it to about 5 ms. */
const MINT = 100

/**
 * Splits matches into transactions, never between those of one cursor. A chunk grows up to twice its size to end with a
 * primary: after a restart inside a block, a node that numbers its logs differently would repeat or skip some.
 * `upTo` is null for the last chunk.
 */
export function* chunks<M extends NewMatch>(
  matches: ReadonlyArray<M>,
): Iterable<{ readonly matches: ReadonlyArray<M>; readonly upTo: Cursor | null }> {
  for (let start = 0; start < matches.length;) {
    let end = Math.min(start + MINT, matches.length)
    const { cursor } = matches[end - 1]!
    const upTo = matches[start + 2 * MINT]?.cursor.primary === cursor.primary ? cursor : endOf(cursor.primary)
    while (end < matches.length && compareCursors(matches[end]!.cursor, upTo) <= 0) end++
    yield { matches: matches.slice(start, end), upTo: end === matches.length ? null : upTo }
    start = end
  }
}
