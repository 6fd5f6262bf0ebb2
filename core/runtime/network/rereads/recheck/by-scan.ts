import { Stream } from "effect"
import { nextOf } from "../../../../model/cursor.ts"
import { holds } from "../../../../model/ranges.ts"
import type { LateBatch, RecheckedPiece, Source, SourceBatch } from "../../../../plugin/contract/source.ts"
import { eventAnchorsOf, scanOnFork } from "../../past-blocks/read.ts"

const changedText = (primary: number): string =>
  `not read: position ${primary} has changed since the network read it; run the recheck again once the network has followed`

/** The `recheck` of a source that has none of its own. It reads with `scan`. */
export const recheckByScan =
  (source: Source<unknown>): NonNullable<Source<unknown>["recheck"]> =>
  ({ from, to, interests, records, answers, anchors: stored }) => {
    const { fingerprint } = source
    const pieceOf = (batch: SourceBatch): RecheckedPiece => {
      const { events, upTo, pending, skipped } = batch
      const anchors = eventAnchorsOf(batch)
      const tellsAllHashes = anchors.length === new Set(events.map(({ cursor }) => cursor.primary)).size
      const late: LateBatch = {
        events: events.filter(({ cursor }) => holds({ from, to }, cursor.primary)),
        resume: tellsAllHashes ? anchors : [],
        interests: interests.version,
        ...(fingerprint && { fingerprint }),
      }
      const end = Math.min(to, nextOf(upTo) - 1)
      return { to: end, batch: late, problem: null, ...(pending && { pending }), ...(skipped && { skipped }) }
    }
    const rest = (problem: string | null) => Stream.succeed<RecheckedPiece>({ to, batch: null, problem })
    return scanOnFork(source, stored, {
      from,
      to,
      interests,
      records,
      thorough: true,
      ...(answers && { answers }),
    }).pipe(
      Stream.map(pieceOf),
      // A scan need not emit a batch for primaries without events.
      Stream.concat(rest(null)),
      Stream.catchTag("OtherFork", ({ primary }) => rest(changedText(primary))),
    )
  }
