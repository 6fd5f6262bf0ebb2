import { Effect } from "effect"
import type { MonitorEntry } from "../../../../definitions/catalog/catalog.ts"
import { trackedOf } from "../../../../definitions/catalog/monitor-table.ts"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { wasNeverRead } from "../../../../flow/pipeline/gaps.ts"
import { nextOf } from "../../../../model/cursor.ts"
import type { PositionNoun } from "../../../../model/position-noun.ts"
import type { PrimaryRange } from "../../../../model/ranges.ts"
import type { FeedState } from "../../../../storage/feed-item.ts"

/** How far back a monitor can be rechecked without delivering anything twice. */
export interface Reach {
  readonly monitor: string
  /** The first primary that the monitor watched. */
  readonly watchedFrom: number
  /** The first primary that can be checked. */
  readonly from: number
  /** Why the primaries from `watchedFrom` up to `from` cannot be checked. */
  readonly reason: string
}

const BY_BACKTEST = "a backtest shows its matches, so that you can enter the missing ones at the receiver"

const BY_RECONCILE = "reconcile shows what a ledger lacks, and prints the command that sends it"

const prunedText = (noun: PositionNoun, hasGate: boolean): string =>
  `the stored matches of these ${noun}s may have been pruned, so a missed match cannot be told from a delivered one; ` +
  `${hasGate ? BY_BACKTEST : BY_RECONCILE}; a larger journal depth keeps them longer`

const PRUNED_WINDOWS = `earlier windows of its max_once gate may have been pruned, so a missed match cannot be told from one that the gate discarded; ${BY_BACKTEST}`

/** The first primary that a monitor has watched since it was last changed or enabled. */
export const watchedFromOf = ({ effectiveFrom }: MonitorEntry): number =>
  effectiveFrom === null ? Infinity : nextOf(effectiveFrom)

/**
 * The last primary in which a monitor may have had a match that is no longer stored. A plugin is often corrected long
 * after its skipped events have left the journal, so this is looked up for a monitor that has some, unless it has a gate.
 * For any other it is Infinity.
 */
export const lastPrunedOf = Effect.fnUntraced(function* (entry: MonitorEntry) {
  const { id, gate } = entry.stored.definition
  if (gate != null || !trackedOf(entry)?.skipped.undecodable.length) return Infinity
  const { network, storage } = yield* OwnedNetwork
  const { matches, restored, deleted } = yield* storage.prunedHistory(network, id)
  return Math.max(-Infinity, ...[...matches, ...restored, ...deleted].map(({ to }) => to))
})

/**
 * Works out how far back a monitor can be rechecked. A match's row stays while the journal or the feed holds it. What a
 * gate held or discarded is known only within the journal.
 *
 * @param journalFrom nothing was pruned from this primary on
 */
export const reachOf = (
  entry: MonitorEntry,
  range: PrimaryRange,
  journalFrom: number,
  trims: FeedState["trims"],
): Reach => {
  const { id: monitor, gate } = entry.stored.definition
  const watchedFrom = watchedFromOf(entry)
  const isInFeed = gate == null && !trims.some((trim) => trim.monitor === monitor && trim.kind === "match")
  const tracked = trackedOf(entry)
  const reason = prunedText(tracked?.skipped.noun ?? "block", gate != null)
  const isUnread = tracked !== undefined && wasNeverRead(tracked, range.from, range.to)
  if (isInFeed || isUnread || watchedFrom >= journalFrom) return { monitor, watchedFrom, from: watchedFrom, reason }
  return gate?.type !== "max_once"
    ? { monitor, watchedFrom, from: journalFrom, reason }
    : { monitor, watchedFrom, from: Infinity, reason: PRUNED_WINDOWS }
}
