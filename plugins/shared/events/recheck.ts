/*
 * The recheck of a stream whose pages can be corrected. The network does not notice a correction of an old page, so a recheck
 * can meet another version than the one that was delivered. Delivering that too would leave both versions at the receiver.
 *
 * Within the journal, the anchors show that a page has changed. Beyond it, only the stored matches do: if one of them is no
 * longer among the page's events, nothing of that page is delivered, and its position is reported as unchecked.
 */
import { Effect, Predicate, Result, Stream } from "effect"
import type { JsonObject, LateBatch, RecheckedPiece, RecheckRequest, SourceError } from "../../../core/plugin/index.ts"
import type { BlockChain } from "../blocks/chain.ts"
import { recheckBlocks } from "../blocks/scan.ts"
import type { Selector } from "../blocks/written/selection.ts"
import type { RenderEvent } from "./event.ts"
import { NO_PAGE } from "./pages.ts"

/** The field `block`, which the kit adds to each event. */
const pageOf = (event: JsonObject) => event["block"] as { readonly number: number; readonly hash: string } | undefined

/**
 * Recognises an event whose id has changed, because an earlier event of its position was deleted or is now left out, or
 * because its page was corrected too late for a retraction. So it leaves out the page's hash.
 */
export const fingerprint = (event: JsonObject): string => {
  const { block: _, ...own } = event
  return JSON.stringify([pageOf(event)?.number, own])
}

const GONE =
  "not read: the recheck cannot verify pages that the stream no longer has, because it cannot tell whether they have expired or were removed; their matches stay"

const changedInJournal = (position: number): string =>
  `not read: position ${position} has changed since the network read it; unless the network follows by itself, rewind it to position ${position - 1}, which retracts the later matches and reads them again`

const changedBeyondJournal = (position: number): string =>
  `not read: position ${position} has changed, and the recheck cannot verify a page that is older than the journal; its earlier matches stay, and its new events are not delivered, so correct them at the receiver`

/** The pieces that report a range as unchecked, and the empty positions before it as checked. */
const unchecked = (from: number, to: number, problem: string): ReadonlyArray<RecheckedPiece> => [
  { to: from - 1, batch: null, problem: null },
  { to, batch: null, problem },
]

/** Whether each stored event is still among a batch's events, or was read from the same version of its page. */
const keepsAll = (batch: LateBatch, hash: string, stored: ReadonlyArray<JsonObject>, render: RenderEvent): boolean => {
  const ofOtherVersions = stored.filter((event) => pageOf(event)?.hash !== hash)
  if (ofOtherVersions.length === 0) return true
  // An event that does not fit the Schema throws, and has no stored match.
  const decoded = batch.events.map(({ fields }) => Result.try(() => render(fields()))).filter(Result.isSuccess)
  const current = new Set(decoded.map(({ success }) => fingerprint(success)))
  return ofOtherVersions.every((event) => current.has(fingerprint(event)))
}

/** Reads emitted positions again, as a source's `recheck`. */
export const recheckCorrectable = (
  chain: BlockChain<Selector>,
  render: RenderEvent,
  request: RecheckRequest<Selector>,
): Stream.Stream<RecheckedPiece, SourceError> => {
  const anchors = new Map(request.anchors.map(({ primary, hash }) => [primary, hash]))

  /** Why the page of a piece must not be delivered, or null. */
  const problemOf = ({ to, batch }: RecheckedPiece, stored: ReadonlyArray<JsonObject>): string | null => {
    const hash = batch?.resume[0]?.hash
    if (batch === null || hash === undefined) return null
    if (anchors.has(to)) return anchors.get(to) === hash ? null : changedInJournal(to)
    return keepsAll(batch, hash, stored, render) ? null : changedBeyondJournal(to)
  }

  /** Checks the pieces of one answer, which begins at `from`, against what the network has read there. */
  const verify = Effect.fnUntraced(function* (pieces: ReadonlyArray<RecheckedPiece>, from: number) {
    const to = pieces.at(-1)!.to
    const events = yield* request.storedEvents?.(from, to) ?? Effect.succeed([])
    const stored = Map.groupBy(events, (event) => pageOf(event)?.number)
    const anchored = request.anchors.filter(({ hash }) => hash !== NO_PAGE).map(({ primary }) => primary)
    const emitted = [...anchored, ...stored.keys().filter(Predicate.isNumber)]
      .filter((position) => position >= from && position <= to)
      .toSorted((a, b) => a - b)

    const verified: Array<RecheckedPiece> = []
    let next = from
    for (const piece of pieces) {
      const hasPage = piece.batch?.resume[0]?.hash !== NO_PAGE
      const lastWithoutPage = hasPage ? piece.to - 1 : piece.to
      const gone = emitted.filter((position) => position >= next && position <= lastWithoutPage)
      if (gone.length > 0) verified.push(...unchecked(gone[0]!, gone.at(-1)!, GONE))
      const problem = hasPage ? problemOf(piece, stored.get(piece.to) ?? []) : null
      verified.push(...(problem === null ? [piece] : unchecked(piece.to, piece.to, problem)))
      next = piece.to + 1
    }
    return verified
  })

  return recheckBlocks(chain, { ...request, anchors: [] }, fingerprint).pipe(
    Stream.chunks,
    Stream.mapAccumEffect(
      () => request.from,
      (from, pieces) => Effect.map(verify(pieces, from), (verified) => [pieces.at(-1)!.to + 1, verified] as const),
    ),
  )
}
