import { isAfter } from "../model/cursor.ts"
import type { Skipped, SourceEvent } from "../plugin/source.ts"
import type { CompiledMonitor } from "./matcher.ts"
import type { NetworkMonitors } from "./monitors.ts"

/**
 * Limits late events to the monitors that are unchanged, and were in effect at their cursor.
 *
 * @param reason if set, the other monitors get one `skipped` for each primary
 */
export const limitToEffective = (
  late: ReadonlyArray<SourceEvent>,
  monitors: ReadonlyMap<string, CompiledMonitor>,
  effectiveFrom: NetworkMonitors["Service"]["effectiveFrom"],
  reason: string | undefined,
) => {
  const skipped = new Map<string, Skipped>()
  const events = late.map((event): SourceEvent => {
    const { cursor, index, time } = event
    const { primary } = cursor
    const interests = event.interests.filter((interest) => {
      const monitor = monitors.get(interest)
      const from = monitor === undefined ? null : effectiveFrom(monitor)
      if (from !== null && isAfter(cursor, from)) return true
      if (reason !== undefined)
        skipped.set(`${primary} ${interest}`, { interest, from: primary, to: primary, count: 1, reason })
      return false
    })
    return { cursor, index, time, interests, fields: () => event.fields() }
  })
  return { events, skipped: [...skipped.values()] }
}
