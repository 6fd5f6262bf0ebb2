import { Stream } from "effect"
import { nextOf } from "../../../../model/cursor.ts"
import { holds } from "../../../../model/ranges.ts"
import type { LateBatch, RecheckedPiece, Source, SourceBatch } from "../../../../plugin/contract/source.ts"

/** The anchors of the primaries in which a batch has events. Null unless the batch tells all of them. */
const anchorsOf = ({ events, resume, hashOf }: SourceBatch): LateBatch["resume"] | null => {
  const hashes = new Map(resume.map(({ primary, hash }) => [primary, hash]))
  const primaries = new Set(events.map(({ cursor }) => cursor.primary))
  const anchors = [...primaries].flatMap((primary) => {
    const hash = hashes.get(primary) ?? hashOf?.(primary)
    return hash === undefined ? [] : [{ primary, hash }]
  })
  return anchors.length === primaries.size ? anchors : null
}

/** The `recheck` of a source that has none of its own. It reads with `scan`. */
export const recheckByScan =
  ({ scan, fingerprint }: Source<unknown>): NonNullable<Source<unknown>["recheck"]> =>
  ({ from, to, interests, records, answers, anchors: emitted }) => {
    const hashes = new Map(emitted.map(({ primary, hash }) => [primary, hash]))
    const pieceOf = (batch: SourceBatch): RecheckedPiece => {
      const { events, upTo, pending, skipped } = batch
      const anchors = anchorsOf(batch)
      const end = Math.min(to, nextOf(upTo) - 1)
      const other = [...batch.resume, ...(anchors ?? [])].find(
        ({ primary, hash }) => (hashes.get(primary) ?? hash) !== hash,
      )
      if (other !== undefined) {
        const problem = `not read: position ${other.primary} has changed since the network read it; run the recheck again once the network has followed`
        return { to, batch: null, problem }
      }
      const late: LateBatch = {
        events: events.filter(({ cursor }) => holds({ from, to }, cursor.primary)),
        resume: anchors ?? [],
        interests: interests.version,
        ...(fingerprint && { fingerprint }),
      }
      return { to: end, batch: late, problem: null, ...(pending && { pending }), ...(skipped && { skipped }) }
    }
    // A scan need not emit a batch for primaries without events.
    const last: RecheckedPiece = { to, batch: null, problem: null }
    const batches = scan({ from, to, interests, records, thorough: true, ...(answers && { answers }) })
    return Stream.concat(Stream.map(batches, pieceOf), Stream.succeed(last))
  }
