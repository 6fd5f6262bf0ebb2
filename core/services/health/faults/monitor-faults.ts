import { knownRow } from "../../../model/causes.ts"
import type { AllConditions } from "../conditions.ts"
import type { RereadView } from "../../resources/reread-view.ts"
import { type Fault, faultOf, reportedFault } from "./fault.ts"

/**
 * The faults of monitors: their problems and their failed backfills. A normal wait, a silence and a disabled monitor
 * are no faults.
 */
export const monitorFaults = (
  { monitorProblems, networkOf, sinksOf, ledgersOf, watchOf }: AllConditions,
  backfills: ReadonlyArray<RereadView>,
): ReadonlyArray<Fault> => [
  ...monitorProblems.map(({ monitor, code, ...details }) => {
    const network = networkOf(monitor)
    const watch = watchOf(monitor)
    const known = knownRow(code) === undefined ? "monitor_error" : code
    return reportedFault(known, {
      kind: "monitor",
      resource: monitor,
      // A chat needs no news of the payments that were missed on purpose.
      sinks: code === "disabled_unread" ? ledgersOf(monitor) : sinksOf(monitor),
      ...(network && { network }),
      ...(watch && { watch }),
      ...details,
    })
  }),
  ...backfills
    .filter(({ state }) => state === "FAILED")
    .map(({ id, error, from, to, sinks, again, fromTime }) =>
      faultOf("backfill_failed", {
        kind: "monitor",
        resource: id,
        text: `its backfill failed: ${error}`,
        blocks: { from, ...(to !== null && { to }) },
        sinks,
        ...(again && { again, isByPeriod: fromTime !== undefined }),
      }),
    ),
]
