import type { MonitorDefinition } from "../../model/resource.ts"
import { matchesAlike } from "../presets/offers/existing.ts"
import type { DerivedMonitor } from "./state.ts"
import type { Version } from "./versions.ts"

/**
 * Chooses the inspection that a derived monitor follows from now on. A newer one may have missed something, so it is
 * followed only if it gives the same monitor, or is to replace it. Undefined if none that is kept generates it.
 *
 * @param versions the newest first
 */
export const versionToFollow = (
  made: DerivedMonitor | undefined,
  stored: MonitorDefinition,
  versions: ReadonlyArray<Version>,
): Version | undefined =>
  versions.find(({ monitor }) => !made?.isStale && matchesAlike(stored, monitor.definition)) ??
  versions.find(({ from }) => from === made?.from) ??
  versions[0]
