import { Effect } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"
import { NO_INSPECTIONS, pack, type StoredInspections, unpack } from "./packing.ts"

/**
 * A hash of what today's presets make of some inspections. Their facts have no version, so this shows whether they
 * still fit.
 */
const fingerprintOf = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  { inspections, values }: StoredInspections,
) {
  const subjects = yield* Effect.forEach(inspections.values(), (found) => generator.subjectOf(found, values, new Map()))
  const suggestions = subjects.flatMap(({ inspection }) => inspection.suggestions)
  return revisionOf(suggestions.map(({ preset, monitors }) => [preset.name, monitors.map((one) => one.definition)]))
})

/** Turns inspections into text for storage, with their fingerprint. Returns null if they hold more than data. */
export const packInspections = Effect.fnUntraced(function* (generator: MonitorGenerator, stored: StoredInspections) {
  return pack([yield* fingerprintOf(generator, stored), stored])
})

/**
 * Reads packed inspections. It returns none if they cannot be read, as on an older Node.js, or if a changed plugin
 * reads them otherwise. The address is then inspected again.
 */
export const unpackInspections = Effect.fnUntraced(function* (generator: MonitorGenerator, packed: string | null) {
  const [fingerprint, stored] = unpack(packed)
  return fingerprint === (yield* fingerprintOf(generator, stored)) ? stored : NO_INSPECTIONS
})
