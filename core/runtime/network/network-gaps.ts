import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { isCurrent } from "../../flow/pipeline/gaps.ts"
import { skippedText } from "../../flow/pipeline/skipped.ts"
import { type NetworkGap, UNSAMPLED } from "../../model/network-gap.ts"
import { byStart } from "../../model/ranges.ts"
import type { SkippedRange } from "../../storage/stored.ts"

/** Gaps that end in the same hour of the chain share a fault, so that a network that keeps skipping floods no chat. */
const SHARED_MS = 3_600_000

const RECENT_MS = 300_000

const MOST_SHOWN = 3

/**
 * Joins the parts of one gap that several monitors lack into one range that covers them all. They can differ, because a
 * recheck may have read more for some monitors.
 */
const covering = (ranges: ReadonlyArray<SkippedRange>): SkippedRange =>
  ranges.reduce((a, b) => ({
    ...a,
    from: Math.min(a.from, b.from),
    to: Math.max(a.to, b.to),
    count: Math.max(a.count, b.count),
  }))

const unsampledGap = (ranges: ReadonlyArray<SkippedRange>): NetworkGap => {
  const whole = covering(ranges)
  const distinct = [...new Map(ranges.map((range) => [range.from, range])).values()]
  const blocks = (distinct.length > MOST_SHOWN ? [whole] : distinct).map(({ from, to }) => `${from} to ${to}`)
  const text = `balances and other values were not judged in ${distinct.length > MOST_SHOWN ? "parts of " : ""}blocks ${blocks.join(", ")}`
  return { id: UNSAMPLED, from: whole.from, to: whole.to, text, since: whole.since!, recent: 0 }
}

/** What the enabled monitors of a network lack of its gaps, oldest first. */
export const gapsOf = (catalog: Catalog, network: string, now: number): ReadonlyArray<NetworkGap> => {
  const statuses = catalog
    .monitorsOf(network)
    .flatMap((entry) => (entry.stored.definition.enabled && trackedOf(entry)?.skipped) || [])
  const ranges = statuses.flatMap(({ gaps }) => gaps).filter(({ count }) => count > 0)
  const gaps = Array.from(Map.groupBy(ranges, ({ at }) => at).values(), covering).toSorted(byStart)
  const idOf = (gap: SkippedRange) => (isCurrent(gap, now) ? `${Math.floor((gap.time || gap.at!) / SHARED_MS)}` : null)
  const unread = Array.from(Map.groupBy(gaps, idOf), ([id, all]) => {
    const { from, to } = covering(all)
    const count = all.reduce((sum, gap) => sum + gap.count, 0)
    const { reason } = all.at(-1)!
    const shown = id !== null && all.length <= MOST_SHOWN ? all : [{ from, to, count, reason }]
    const recent = all.filter(({ at }) => now - at! < RECENT_MS).length
    return {
      id,
      from,
      to,
      text: shown.map((range) => skippedText(range, "block")).join("; "),
      since: all[0]!.at!,
      recent,
    }
  })
  // The fault of an unread gap tells of its samples too.
  const read = statuses.flatMap(({ unsampled }) => unsampled).filter(({ at }) => !gaps.some((gap) => gap.at === at))
  return read.length === 0 ? unread : [...unread, unsampledGap(read)]
}
