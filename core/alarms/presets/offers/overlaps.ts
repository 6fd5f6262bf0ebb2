import { Effect, Predicate } from "effect"
import { Refused } from "../../../definitions/error.ts"
import { canonicalJson } from "../../../model/canonical.ts"
import type { GeneratedMonitor } from "../presets.ts"
import { type Existing, matchesAlike, type PlacedMonitor } from "./existing.ts"

/**
 * Gives a monitor its `predicateAlone` if the sibling to which it leaves some events is disabled or matches otherwise
 * than generated. Those events might then be reported by neither.
 */
export const withoutGap = (
  monitor: GeneratedMonitor,
  sibling: PlacedMonitor | undefined,
  existing: Existing,
): GeneratedMonitor => {
  const { predicateAlone: predicate, definition } = monitor
  if (predicate === undefined || sibling === undefined || sibling.state === "improved") return monitor
  const kept = existing.get(sibling.definition.id)?.definition
  const isReliable = kept === undefined || (kept["enabled"] !== false && matchesAlike(kept, sibling.definition))
  return isReliable ? monitor : { ...monitor, definition: { ...definition, predicate } }
}

/**
 * Whether a second monitor has the selector with which it reports the same events as a generated one that `overlaps`
 * it.
 */
export const isDoubledBy = ({ overlaps }: GeneratedMonitor, { selector }: Readonly<Record<string, unknown>>): boolean =>
  overlaps !== undefined &&
  Predicate.isObject(selector) &&
  Object.entries(overlaps.selector).every(
    ([key, value]) => canonicalJson(selector[key] ?? null) === canonicalJson(value),
  )

/**
 * Keeps a preset's monitors from reporting an event twice. One is left out if a sibling, as the user keeps it, already
 * does its job. If the other monitor is left over from other values, only the user may remove it.
 */
export const withoutOverlaps = Effect.fnUntraced(function* (
  monitors: ReadonlyArray<PlacedMonitor>,
  existing: Existing,
) {
  const kept: Array<PlacedMonitor> = []
  for (const monitor of monitors) {
    const { overlaps, state, definition } = monitor
    const sibling = monitors.find((one) => one.definition.id === overlaps?.id)
    const other = overlaps && sibling?.state !== "improved" ? existing.get(overlaps.id)?.definition : undefined
    const doubles = other !== undefined && other["enabled"] !== false && isDoubledBy(monitor, other)
    if (!doubles || state === "exists") kept.push(monitor)
    else if (sibling === undefined) {
      const message = `would report the matches of ${overlaps!.id} a second time; delete that monitor first`
      return yield* new Refused({ resource: `monitor "${definition.id}"`, problems: [{ path: "selector", message }] })
    }
  }
  return kept
})
