import type { Cursor } from "../model/cursor.ts"
import type { SourceEvent } from "../plugin/source.ts"
import type { NewMatch } from "../storage/storage.ts"
import { chunks, MINT } from "./chunks.ts"

/** From this many events on, a batch is a range of a backfill or a burst. */
export const LARGE_BATCH = 1_000

/** The events that are matched at once, and the most matches per transaction if all are cheap to store. */
const STEP = 500

const isCheapToStore = ({ gate, sinks, payload }: NewMatch): boolean =>
  gate === undefined && sinks.length <= 2 && payload.length <= 2_000

/**
 * Matches a batch in steps, and yields its transactions as `chunks` does. The caller mints each before the next step is
 * matched, so a large batch neither holds the event loop nor keeps all its matches in memory.
 */
export function* matchInSteps(
  events: ReadonlyArray<SourceEvent>,
  match: (events: ReadonlyArray<SourceEvent>) => ReadonlyArray<NewMatch>,
): Iterable<{ readonly matches: ReadonlyArray<NewMatch>; readonly upTo: Cursor | null }> {
  if (events.length < LARGE_BATCH) return yield* chunks(match(events))
  let found: ReadonlyArray<NewMatch> = []
  for (const step of chunks(events, STEP)) {
    found = found.concat(match(step.matches))
    if (step.upTo !== null && found.length < STEP / 2) continue
    for (const { matches, upTo } of chunks(found, found.every(isCheapToStore) ? STEP : MINT)) {
      yield { matches, upTo: upTo ?? step.upTo }
    }
    found = []
  }
}
