/* Tells whether the feed has all the matches of a lane's monitors after its scanned blocks. */
import { isAfter } from "../model/cursor.ts"
import type { LateMatch } from "../storage/operations/streams.ts"
import type { SkippedRange } from "../storage/stored.ts"
import type { Lane, Snapshot } from "./lane.ts"

/** The stored monitors that a lane reads, each with whether it is the one that the lane wants. */
const monitorsOf = ({ network, options: { own } }: Lane, { monitors }: Snapshot) => {
  if (own === null)
    return monitors.flatMap((stored) => (stored.network === network ? { ...stored, isWanted: true } : []))
  const wanted = new Map(own.map(({ compiled }) => [compiled.id, compiled.matchRevision]))
  return monitors.flatMap((stored) =>
    wanted.has(stored.id) ? { ...stored, isWanted: wanted.get(stored.id) === stored.matchRevision } : [],
  )
}

/** The revision of each monitor whose items a lane takes from the feed, by its id. */
export const revisionsOf = (lane: Lane, snapshot: Snapshot): ReadonlyMap<string, string> => {
  const monitors = lane.options.own?.map(({ compiled }) => compiled) ?? monitorsOf(lane, snapshot)
  return new Map(monitors.map(({ id, matchRevision }) => [id, matchRevision]))
}

/** The blocks that the network has read without some events of a lane's monitors. */
export const skippedRanges = (lane: Lane, snapshot: Snapshot): ReadonlyArray<SkippedRange> =>
  monitorsOf(lane, snapshot)
    .flatMap(({ skipped = [] }) => skipped)
    .filter(({ subject, count }) => subject === undefined && count > 0)

/** Whether the network runs a lane's monitors now, so that its next blocks will be in the feed. */
export const runsMonitors = (lane: Lane, snapshot: Snapshot): boolean =>
  monitorsOf(lane, snapshot).every(({ id, isWanted, effectiveFrom }) => {
    // A lane that follows the stored monitors wants no matches of a disabled one.
    if (lane.options.own === null && lane.options.isDisabled(id)) return true
    return isWanted && effectiveFrom !== null
  })

/** Whether a match that the feed has got after the scan of its block, or before the first block, is news to the reader. */
export const addsToScan = (
  { options, place }: Lane,
  { cursor, revision, isRechecked }: Pick<LateMatch, "cursor" | "revision"> & { readonly isRechecked: boolean },
): boolean => {
  // A backfill can reach before the network's start.
  if (cursor.primary < place.first) return !options.isTable && typeof place.from === "string"
  // The node may have left out a match that a recheck finds.
  return isRechecked || (!options.isTable && !place.revisions.includes(revision))
}

/**
 * The first block after the scanned ones whose matches the feed may lack. It is Infinity if those are only blocks that the
 * reader has yet to get, and null if the feed has all.
 */
export const firstLacking = (lane: Lane, snapshot: Snapshot): number | null => {
  if (lane.trustsFeed) return null
  const { committed } = snapshot
  const { scanned } = lane.place
  const skipped = skippedRanges(lane, snapshot).filter(({ to }) => Math.min(to, committed.primary) > scanned.primary)
  if (skipped.length > 0) return Math.max(scanned.primary + 1, Math.min(...skipped.map(({ from }) => from)))
  const hasOthers = monitorsOf(lane, snapshot).some(
    ({ isWanted, effectiveFrom }) => !isWanted || isAfter(effectiveFrom ?? committed, scanned),
  )
  return hasOthers ? Infinity : null
}
