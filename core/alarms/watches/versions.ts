/*
 * Generates the monitors that an address could have. derive.ts then chooses among them.
 *
 * The newest inspection is not enough for that. It may have missed something, or have seen what a thief has left, so an
 * edit of the watch must be able to give a monitor new values without giving it the newest findings. That is why an
 * address keeps each inspection from which one of its monitors is made. A *version* is a monitor as one of these
 * inspections generates it with today's choices.
 *
 * For each stored inspection, the newest first:
 * 1. Tell the presets what addresses are called, and which stored monitors are about to get other values.
 * 2. Run the chosen presets on the inspection.
 * 3. Add each generated monitor to the versions of its id.
 *
 * For example, Monday's inspection of a wallet found USDC and DAI, and Tuesday's found only USDC, because a call failed.
 * On Wednesday, the user changes the limit of `funds-leaving` from 20 % to 30 %. The monitor of USDC has two versions,
 * Tuesday's and Monday's, and that of DAI has only Monday's. All three have 30 %, so DAI gets the new limit too.
 */
import { Effect } from "effect"
import { namesOf } from "../../flow/message/words.ts"
import { canonicalJson } from "../../model/canonical.ts"
import type { PresetValues } from "../../plugin/contract/preset.ts"
import type { Existing, PlacedMonitor } from "../presets/offers/existing.ts"
import type { Candidate } from "../presets/offers/offers.ts"
import type { InspectionView } from "../presets/presets.ts"
import { candidatesOf, usualSuggestions, valuesFor } from "./candidates.ts"
import type { Choices } from "./choices.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"
import type { StoredInspections } from "./packing.ts"
import type { State } from "./state.ts"
import type { WatchTarget } from "./targets.ts"

/** A monitor as one inspection and the current choices generate it. */
export interface Version {
  readonly monitor: PlacedMonitor
  /** The preset that has generated it, with its values. */
  readonly candidate: Candidate
  /** The time of that inspection, in ms since 1970. It tells the inspections of an address apart. */
  readonly inspectionTime: number
}

export const areSameValues = (a: PresetValues, b: PresetValues): boolean => canonicalJson(a) === canonicalJson(b)

/**
 * The stored monitors, where each that is about to get other values has an `origin` with the values that it has now.
 * The generator takes a monitor without an origin for one that stays, and fits the new monitors to it.
 */
const withOriginsOfChanging = (
  storedMonitors: Existing,
  address: string,
  choices: Choices,
  { monitors: entries, widened }: State,
): Existing => {
  const existing = new Map(storedMonitors)
  for (const [id, { preset, values }] of Object.entries(entries)) {
    const stored = storedMonitors.get(id)
    if (stored === undefined || areSameValues(values, valuesFor(preset, choices, widened))) continue
    existing.set(id, { ...stored, origin: { preset, address, values, revision: "", isEdited: false } })
  }
  return existing
}

/**
 * Generates the versions of an address's monitors.
 *
 * @param inspected has at least one inspection of the address
 * @param before the state of its previous derivation
 * @param storedMonitors all monitors of its network
 */
export const generateVersions = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  { choices, labels: namesInWatches }: WatchTarget,
  inspected: StoredInspections,
  before: State,
  storedMonitors: Existing,
) {
  const namesInNetwork = Object.fromEntries(namesOf(generator.plugin, generator.network.names) ?? [])
  const labels = { ...namesInNetwork, ...namesInWatches }
  /** By the monitor's id, the newest first. */
  const versions = new Map<string, Array<Version>>()
  /** By preset, why it has refused its values. The reason of the newest inspection counts. */
  const refusals = new Map<string, string>()
  const views: Array<InspectionView> = []

  for (const [inspectionTime, inspection] of inspected.inspections) {
    const existing = withOriginsOfChanging(storedMonitors, inspection.address, choices, before)
    const subject = yield* generator.subjectOf({ ...inspection, labels }, inspected.values, existing)
    views.push(subject.inspection)

    const generated = yield* candidatesOf(subject, generator.presets, choices, before.widened)
    for (const [preset, reason] of generated.refusals) refusals.getOrInsert(preset, reason)

    for (const candidate of generated.candidates) {
      for (const monitor of candidate.monitors)
        versions.getOrInsert(monitor.definition.id, []).push({ monitor, candidate, inspectionTime })
    }
  }

  const newestView = views[0]!
  const usualPresets = usualSuggestions(newestView).map(({ preset }) => preset.name)
  return { versions, refusals, newestView, usualPresets }
})
