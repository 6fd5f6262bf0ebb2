import { Effect } from "effect"
import { backfillRemedy } from "../../model/causes.ts"
import type { WaitsView } from "../../model/confirmations.ts"
import { type Cursor, isAfter, nextOf } from "../../model/cursor.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { covers } from "../../model/ranges.ts"
import type { CompiledMonitor } from "../../flow/pipeline/matcher.ts"
import type { SourceHead } from "../../plugin/contract/source.ts"
import { Storage, type StoredMatch } from "../../storage/storage.ts"
import { reasonText } from "./explanation.ts"

/** A stored monitor, compiled with the members that lists have now. */
export interface Explained {
  readonly definition: MonitorDefinition
  readonly compiled: CompiledMonitor
  /** The sinks of the monitor and of its routes. */
  readonly sinks: ReadonlyArray<string>
  /** The state of a sink that is not running, as `paused`; otherwise null. */
  readonly sinkTrouble: (sink: string) => string | null
  readonly waits?: WaitsView | undefined
  readonly journalDepth: number
}

/** Why a monitor has not seen an event. `reason` continues a sentence, and `advice` is one. */
export interface Unseen {
  readonly reason: string
  readonly advice?: string
}

/** What the database knows about a monitor in one primary. */
export interface History {
  /** The newest life of each match. */
  readonly matches: ReadonlyArray<StoredMatch>
  /** Returns why the monitor did not see a cursor, or null if it was in effect, as it is now, when that was read. */
  readonly unseenAt: (cursor: Cursor) => Unseen | null
  /** Set if the network may have skipped the primary for this monitor. */
  readonly skipped: Unseen | null
  /** Which kinds of rows may already be pruned for this primary. */
  readonly mayLack: Readonly<Record<"matches" | "deliveries" | "gateRows", boolean>>
}

export const recheckCommand = (network: string, primary: number): string =>
  `\`blockwatcher recheck --network ${network} --from ${primary} --to ${primary}\``

export const backfillCommand = (monitor: string, primary: number, sinks: ReadonlyArray<string> = []): string =>
  backfillRemedy({ resource: monitor, blocks: { from: primary }, sinks })

/**
 * Reads the `History` of a monitor in one primary. It reads the progress before the matches, so that a primary never
 * counts as read while its matches are missing.
 */
export const readHistory = Effect.fnUntraced(function* (
  { definition: { id, network, enabled }, compiled, sinks, journalDepth }: Explained,
  primary: number,
  head: SourceHead | null,
) {
  const storage = yield* Storage
  const progress = yield* storage.pipeline(network)
  const own = (yield* storage.monitorProgress([network])).find(
    (monitor) => monitor.id === id && monitor.matchRevision === compiled.matchRevision,
  )
  const lives = yield* storage.matchesAt(network, id, primary)
  const prunedBefore = (yield* storage.prunedBefore(network)) ?? -Infinity
  const pruned = yield* storage.prunedHistory(network, id)
  const [feed] = yield* storage.feedStates(network)
  const isOld = primary < Math.max(prunedBefore, (progress?.checkpoint?.primary ?? -Infinity) - journalDepth)

  const range = own?.skipped?.find(({ from, to, subject }) => subject === undefined && from <= primary && primary <= to)
  const skipped = range && {
    reason:
      range.count > range.to - range.from
        ? `the network skipped block ${primary} for this monitor (${reasonText(range.reason)})`
        : `the network skipped ${range.count} of the blocks ${range.from} to ${range.to} for this monitor, perhaps this one (${reasonText(range.reason)})`,
    advice: `Once a node serves it, run ${recheckCommand(network, primary)}.`,
  }

  const backfill = `To ${sinks.length === 0 ? "store" : "deliver"} its matches from this block on, run ${backfillCommand(id, primary, sinks)}.`
  const unread = (committed: Cursor | null): Unseen => {
    if (progress?.paused === true) return { reason: `network "${network}" is paused`, advice: "Call resumeNetwork." }
    if (head !== null && primary > head.confirmed) {
      const advice = `The newest confirmed block is ${Math.max(0, head.confirmed)}; wait, or lower the network's confirmations.`
      return { reason: `block ${primary} is not confirmed yet`, advice }
    }
    const advice = "If it does not advance, read its error and waitingFor."
    return committed === null
      ? { reason: `network "${network}" has not started`, advice }
      : { reason: `network "${network}" has not reached block ${primary}: it reads ${nextOf(committed)} next`, advice }
  }
  const unseenAt = (cursor: Cursor): Unseen | null => {
    const { committed = null, start = null } = progress ?? {}
    const isRead = committed !== null && !isAfter(cursor, committed)
    if (!enabled) return { reason: "the monitor is disabled", advice: `Enable it.${isRead ? ` ${backfill}` : ""}` }
    if (!isRead) return unread(committed)
    if (start !== null && !isAfter(cursor, start))
      return { reason: `network "${network}" started later, at block ${nextOf(start)}`, advice: backfill }
    const from = own?.effectiveFrom ?? null
    if (skipped !== undefined || (from !== null && isAfter(cursor, from))) return skipped ?? null
    const effect = from === null ? "has not taken effect since" : `took effect only at block ${nextOf(from)}, after`
    return { reason: `the monitor ${effect} it was created, edited or enabled`, advice: backfill }
  }

  return {
    matches: [...new Map(lives.map((match) => [match.id, match])).values()],
    unseenAt,
    skipped: skipped ?? null,
    mayLack: {
      // A match stays for as long as it is in the feed.
      matches: isOld && (feed?.trims.some(({ monitor }) => monitor === id) ?? false),
      deliveries: covers(pruned.earlierDeliveries, primary) || covers(pruned.matches, primary),
      gateRows: isOld,
    },
  } satisfies History
})
