/* What a new inspection changes about the monitors that an address has. It never changes a limit. */
import { Struct } from "effect"
import type { MonitorDefinition } from "../../../model/resource.ts"
import type { Inspection, Upkeep } from "../../../plugin/contract/preset.ts"
import { matchesAlike } from "../../presets/offers/existing.ts"
import type { DerivedMonitor } from "../state.ts"
import type { Version } from "../versions.ts"
import { leavesOf } from "../vouched.ts"
import { RETIRE_AFTER_MS } from "./pace.ts"

/**
 * Whether a partial inspection may replace a monitor: it loses nothing, or finds something new at the address itself.
 * Every inspection of an address with too many controllers is partial, and its monitors must still follow an upgrade.
 */
const isImprovedBy = (stored: MonitorDefinition, { monitor: { definition, upkeep } }: Version): boolean => {
  const before = new Set(leavesOf(stored.selector))
  const after = new Set(leavesOf(definition.selector))
  return after.isSupersetOf(before) || (!upkeep?.isOfController && !after.isSubsetOf(before))
}

/** Whether a monitor watches code, control or a controller's plans. Such a monitor has no limits that a replacement could change. */
export const isOfControl = ({ reveals }: Pick<Upkeep, "reveals">): boolean =>
  reveals === "control" || reveals === "plan"

/**
 * Decides what a new inspection means for one derived monitor: it stays, is marked for replacement, or is retired (null).
 *
 * @param fresh the monitor as the new inspection generates it, if it does
 */
export const revise = (
  made: DerivedMonitor,
  stored: MonitorDefinition,
  fresh: Version | undefined,
  [now, { isPartial = false, undoneFrom = Infinity, displaced = [] }]: readonly [number, Inspection],
): DerivedMonitor | null => {
  if (fresh !== undefined) {
    // Release 0.5.0 did not mark the monitor of a watched timelock or governor as one of plans.
    const isReplaced =
      isOfControl(made) || fresh.monitor.upkeep?.reveals === "plan"
        ? !matchesAlike(stored, fresh.monitor.definition) && (!isPartial || isImprovedBy(stored, fresh))
        : made.warnsOnly === true && fresh.monitor.upkeep?.warnsOnly !== true
    return { ...Struct.omit(made, ["goneAt"]), ...(isReplaced && { from: fresh.inspectionTime, isStale: true }) }
  }
  // A holding has `goneAt` if an open alert has kept it from being retired.
  if (!isOfControl(made) && (made.goneAt !== undefined || made.covers?.some((one) => displaced.includes(one))))
    return null
  if (isPartial) return made
  // A reorg has undone the block in which the monitor's subject was found.
  if ((made.added?.primary ?? -1) >= undoneFrom) return null
  if (!isOfControl(made)) return made
  const { goneAt = now } = made
  return now - goneAt >= RETIRE_AFTER_MS ? null : { ...made, goneAt }
}
