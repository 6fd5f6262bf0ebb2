import { CAUSES } from "../../model/causes.ts"
import { addressKey } from "../../model/watch.ts"
import type { Custody } from "../../plugin/contract/run.ts"
import type { Catalog, MonitorEntry } from "../catalog.ts"
import { problemsOf } from "../monitor-errors.ts"

/** Whether a monitor is enabled and has no problem above a warning. So a gap in the past does not count. */
const isWorking = (entry: MonitorEntry | undefined): boolean =>
  entry?.stored.definition.enabled === true &&
  problemsOf(entry).every(({ code }) => CAUSES[code].severity === "warning")

/**
 * Tells a source which watch a monitor belongs to, and whether it is a keeper. Undefined outside a watch. Custody is no
 * part of a definition, so a change of the watch's addresses restarts no monitor.
 */
export const custodyOf = ({ watches, monitors }: Catalog, monitor: string): Custody | undefined => {
  const [owner] = watches.ownersOf(monitor)
  if (owner === undefined) return undefined
  const { keepers = [] } = watches.derivations.get(addressKey(owner))!
  return { watch: owner.watch, isKeeper: keepers.includes(monitor) && isWorking(monitors.get(monitor)) }
}
