import { type Existing, matchesAlike, withFreeId } from "../presets/offers/existing.ts"
import { isDoubledBy } from "../presets/offers/overlaps.ts"
import type { GeneratedMonitor, PresetView, Suggestion } from "../presets/presets.ts"
import { textsWatchedBy } from "../../definitions/catalog/monitor-search.ts"
import type { Watched } from "./watched.ts"

export interface MissingPreset {
  readonly preset: PresetView
  /** Why the preset counts as missing: none of its monitors exists, some do not, or all do but one is disabled. */
  readonly reason: "ABSENT" | "PARTIAL" | "DISABLED"
}

/**
 * The ids of the monitors that stand in for a generated one. Such a monitor watches the same addresses, and has its id
 * or matches the same events.
 */
const standInsFor = (generated: GeneratedMonitor, { plugin, byMonitor }: Watched, existing: Existing) => {
  const { definition, overlaps } = withFreeId(generated, existing)
  const addresses = textsWatchedBy(plugin, definition.selector).flatMap((text) => plugin.address.parse(text) ?? [])
  const found: Array<string> = []
  for (const [id, own] of byMonitor) {
    const other = existing.get(id)?.definition
    if (other === undefined || !addresses.every((address) => own.has(address))) continue
    const isAlike = (other["predicate"] ?? undefined) === definition.predicate && matchesAlike(other, definition)
    if (id === definition.id || isAlike || (id === overlaps?.id && isDoubledBy(generated, other))) found.push(id)
  }
  return found
}

/** The presets that fit an address, and whose monitors do not all run. */
export const missingPresets = (
  canonical: string,
  suggestions: ReadonlyArray<Suggestion>,
  watched: Watched,
  existing: Existing,
): ReadonlyArray<MissingPreset> => {
  const own = watched.ordered.find((one) => one.canonical === canonical)?.monitors ?? []
  const isEnabled = (id: string) => existing.get(id)?.definition["enabled"] === true
  return suggestions.flatMap(({ preset, missing, monitors }): ReadonlyArray<MissingPreset> => {
    // Without a required value nothing is generated, so only the ids tell.
    const parts =
      missing.length > 0
        ? [own.filter((id) => `-${id}-`.includes(`-${preset.name}-`))]
        : monitors.map((monitor) => standInsFor(monitor, watched, existing))
    if (parts.every((ids) => ids.some(isEnabled))) return []
    const present = parts.filter((ids) => ids.length > 0).length
    if (present === 0) return [{ preset, reason: "ABSENT" }]
    return [{ preset, reason: present < parts.length ? "PARTIAL" : "DISABLED" }]
  })
}
