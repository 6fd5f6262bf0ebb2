import { Effect, Predicate } from "effect"
import type { PresetValues } from "../../../plugin/contract/preset.ts"
import type { Resources } from "../../../services/resources.ts"
import type { GeneratedMonitor, InspectionView } from "../presets.ts"
import { type Existing, withFreeId } from "./existing.ts"

interface Subject {
  readonly resources: Pick<Resources["Service"], "generateMonitors">
  readonly inspection: InspectionView
  readonly existing: Existing
}

export const hasLevels = ({ gate }: { readonly gate?: unknown }): boolean =>
  Predicate.hasProperty(gate, "criticalWhen") && gate.criticalWhen != null

/**
 * Generates a preset's monitors. One that exists with a single level by default keeps that, although new ones get two.
 * A blank value for the limit, or the removal of one that was given, asks for today's defaults.
 */
export const withFormerLimits = Effect.fnUntraced(function* (
  { resources, inspection, existing }: Subject,
  preset: string,
  written: PresetValues,
) {
  const monitors = yield* resources.generateMonitors(inspection, preset, written)
  const { parameters = [] } = inspection.suggestions.find((one) => one.preset.name === preset)?.preset ?? {}
  const limit = parameters.find(({ name, formerDefault }) => formerDefault !== undefined && !(name in written))
  if (limit === undefined) return monitors
  const keepsLimit = (monitor: GeneratedMonitor) => {
    const old = existing.get(withFreeId(monitor, existing).definition.id)
    const isFormer = old?.definition["severity"] === "critical" && !hasLevels(old.definition)
    return isFormer && old.origin?.values[limit.name] === undefined
  }
  if (!monitors.some(keepsLimit)) return monitors
  const former = yield* resources.generateMonitors(inspection, preset, {
    ...written,
    [limit.name]: limit.formerDefault!,
  })
  // Where further monitors make the second level, the set stays whole.
  const further = monitors.filter(({ definition }) => former.every((one) => one.definition.id !== definition.id))
  if (further.length > 0)
    return further.some((monitor) => existing.has(withFreeId(monitor, existing).definition.id)) ? monitors : former
  const byId = new Map(former.map((monitor) => [monitor.definition.id, monitor]))
  return monitors.map((monitor) => (keepsLimit(monitor) && byId.get(monitor.definition.id)) || monitor)
})
