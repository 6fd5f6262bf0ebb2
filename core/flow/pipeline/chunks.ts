import { compareCursors, type Cursor, endOf } from "../../model/cursor.ts"
import type { SourceEvent } from "../../plugin/contract/source.ts"
import type { NewMatch } from "../../storage/storage.ts"

/** About how many matches are committed in one transaction, which keeps it to about 5 ms. */
export const COMMIT_SIZE = 100

/** The matches of one transaction. `upTo` is null for the last of a batch. */
export interface Part<M = NewMatch> {
  readonly matches: ReadonlyArray<M>
  readonly upTo: Cursor | null
}

/**
 * Splits matches into transactions, never between those of one cursor. Where it can, a chunk ends with a
 * primary: after a restart inside a block, a node that numbers its logs differently would repeat or skip some.
 */
export function* chunks<M extends { readonly cursor: Cursor }>(
  matches: ReadonlyArray<M>,
  size = COMMIT_SIZE,
): Iterable<Part<M>> {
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

/** The number of events from which a batch is large: a burst, or a range of a network that catches up. */
export const LARGE_BATCH = 1_000

/** The events that are matched at once, and the most matches per transaction if all are cheap to store. */
const STEP = 500

const isCheapToStore = ({ gate, sinks, payload }: NewMatch): boolean =>
  gate === undefined && sinks.length <= 2 && payload.length <= 2_000

/**
 * Matches a batch in steps, and yields its transactions as `chunks` does. A step is matched only when the caller asks for
 * it, so a large batch neither holds the event loop nor keeps all its matches in memory.
 */
export function* matchInSteps(
  events: ReadonlyArray<SourceEvent>,
  match: (events: ReadonlyArray<SourceEvent>) => ReadonlyArray<NewMatch>,
): Generator<Part, undefined> {
  if (events.length < LARGE_BATCH) return yield* chunks(match(events))
  let found: ReadonlyArray<NewMatch> = []
  for (const step of chunks(events, STEP)) {
    found = found.concat(match(step.matches))
    if (step.upTo !== null && found.length < STEP / 2) continue
    for (const { matches, upTo } of chunks(found, found.every(isCheapToStore) ? STEP : COMMIT_SIZE)) {
      yield { matches, upTo: upTo ?? step.upTo }
    }
    found = []
  }
}
