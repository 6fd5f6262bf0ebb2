import type { MonitorDefinition } from "../../model/resource.ts"
import { matchesAlike } from "../presets/offers/existing.ts"
import type { DerivedMonitor } from "./state.ts"
import type { Version } from "./versions.ts"

/**
 * Chooses the inspection that a derived monitor follows from now on. It prefers the newest inspection that gives the
 * stored monitor, then the monitor's own inspection, then the newest. A newer inspection is not trusted by default,
 * because it may have missed something. Returns undefined if no stored inspection generates the monitor.
 *
 * @param versions the newest first
 */
export const versionToFollow = (
  derived: DerivedMonitor | undefined,
  stored: MonitorDefinition,
  versions: ReadonlyArray<Version>,
): Version | undefined =>
  versions.find(({ monitor }) => !derived?.isStale && matchesAlike(stored, monitor.definition)) ??
  versions.find(({ inspectionTime }) => inspectionTime === derived?.from) ??
  versions[0]
