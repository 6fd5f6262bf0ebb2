import { Effect } from "effect"
import { namesOf } from "../../flow/message/words.ts"
import { canonicalJson } from "../../model/canonical.ts"
import type { PresetValues } from "../../plugin/contract/preset.ts"
import type { Existing, PlacedMonitor } from "../presets/offers/existing.ts"
import type { Candidate } from "../presets/offers/offers.ts"
import type { InspectionView } from "../presets/presets.ts"
import { candidatesOf, usualSuggestions, valuesFor, type Widened } from "./candidates.ts"
import type { StoredInspections } from "./packing.ts"
import type { State } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"

/** A monitor as one inspection and the current choices generate it. */
export interface Version {
  readonly monitor: PlacedMonitor
  readonly candidate: Candidate
  /** The time of that inspection. */
  readonly from: number
}

export const areSameValues = (a: PresetValues, b: PresetValues): boolean => canonicalJson(a) === canonicalJson(b)

/**
 * Generates the monitors of each stored inspection. The versions of an id are ordered by inspection, the newest first.
 */
export const generateVersions = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  { choices, labels }: WatchTarget,
  { inspections, values }: StoredInspections,
  { monitors: derived, widened }: { readonly monitors: State["monitors"]; readonly widened: Widened },
  stored: Existing,
) {
  const names = { ...Object.fromEntries(namesOf(generator.plugin, generator.network.names) ?? []), ...labels }
  const versions = new Map<string, Array<Version>>()
  const refusals = new Map<string, string>()
  const views: Array<InspectionView> = []
  for (const [from, found] of inspections) {
    // With an origin, the generator knows that a monitor is about to be replaced.
    const existing = new Map(stored)
    for (const [id, { preset, values: old }] of Object.entries(derived)) {
      if (!stored.has(id) || areSameValues(old, valuesFor(preset, choices, widened))) continue
      const origin = { preset, address: found.address, values: old, revision: "", isEdited: false }
      existing.set(id, { ...stored.get(id)!, origin })
    }
    const subject = yield* generator.subjectOf({ ...found, labels: names }, values, existing)
    views.push(subject.inspection)
    const generated = yield* candidatesOf(subject, generator.presets, choices, widened)
    for (const [preset, reason] of generated.refusals) if (!refusals.has(preset)) refusals.set(preset, reason)
    for (const candidate of generated.candidates) {
      for (const monitor of candidate.monitors) {
        const { id } = monitor.definition
        versions.set(id, [...(versions.get(id) ?? []), { monitor, candidate, from }])
      }
    }
  }
  const newestView = views[0]!
  return { versions, refusals, newestView, usual: usualSuggestions(newestView).map(({ preset }) => preset.name) }
})
