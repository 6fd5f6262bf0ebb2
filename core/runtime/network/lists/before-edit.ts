/* A list's `since` can lie before the block from which a monitor's current definition applies. */
import { Effect } from "effect"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import { matchEvents } from "../../../flow/pipeline/matcher.ts"
import type { Match } from "../../../model/sink-event.ts"
import { covers } from "../../../model/ranges.ts"
import type { Skipped, SourceEvent } from "../../../plugin/contract/source.ts"
import type { ActiveMonitor } from "../../../flow/pipeline/interest-versions.ts"

const UNSENT =
  "a list's 'since' found matches from before the monitor's current definition, which a sink may have under another id or monitor"

/**
 * Chooses those of a monitor's earlier events that no sink can have had. The others that match are reported, because only a
 * backfill can tell which sinks lack them.
 *
 * @param isNew whether an event has become a hit only through the backdated values
 */
export const siftEarlier = Effect.fnUntraced(function* (
  { compiled }: ActiveMonitor,
  events: ReadonlyArray<SourceEvent>,
  isNew: (event: SourceEvent) => boolean,
) {
  const { network, storage } = yield* OwnedNetwork
  const { id: interest, gate } = compiled
  const from = events[0]!.cursor.primary
  const to = events.at(-1)!.cursor.primary
  const pruned = yield* storage.prunedHistory(network, interest)
  const stored = (yield* storage.payloads(network, from, to, [interest])).map((text): Match => JSON.parse(text))
  const ids = new Set(stored.map(({ id }) => id))
  const kinds = new Set(stored.map(({ event }) => event["kind"]))
  const monitors = new Map([[interest, compiled]])
  const safe = new Set<SourceEvent>()
  const doubtful = new Set<number>()
  for (const event of events) {
    const { primary } = event.cursor
    const [match] = matchEvents(network, monitors, () => [], [event], null).matches
    if (match === undefined || ids.has(match.id)) continue
    // Had an earlier definition matched it, it would be stored. But a gate forgets, and another kind gives another id.
    const isUnknown =
      gate !== null ||
      [pruned.matches, pruned.restored, pruned.deleted].some((ranges) => covers(ranges, primary)) ||
      kinds.values().some((kind) => kind !== (JSON.parse(match.payload) as Match).event["kind"])
    if (primary >= pruned.listsFrom && (isNew(event) || !isUnknown)) safe.add(event)
    else doubtful.add(primary)
  }
  const skipped = Array.from(doubtful, (primary): Skipped => ({
    interest,
    from: primary,
    to: primary,
    count: 1,
    reason: UNSENT,
    code: "past_unsent",
  }))
  return { safe, skipped }
})
