import { counted } from "../../base/format.ts"
import { withoutSilences } from "../../definitions/rule-warnings.ts"
import type { MonitorView } from "../../definitions/views.ts"
import type { Health } from "../health.ts"
import type { RereadView } from "../reread-view.ts"
import type { Fault } from "./fault.ts"

/** How many monitors are named for one cause. The others are counted. */
const NAMED = 20

type Kind = Pick<Fault, "cause" | "severity" | "remedy">

const faultsOf = (kind: Kind, texts: ReadonlyArray<readonly [id: string, text: string]>): ReadonlyArray<Fault> => {
  const fault = (resource: string | null, text: string): Fault => ({
    kind: "monitor",
    resource,
    text,
    since: null,
    ...kind,
  })
  const named = texts.slice(0, NAMED).map(([id, text]) => fault(id, text))
  if (texts.length <= NAMED) return named
  const rest = fault(null, `the same holds for ${counted(texts.length - NAMED, "more monitor")}`)
  return [...named, { ...rest, remedy: "List them with the query searchMonitors(withProblems: true)." }]
}

/** A normal wait, a silence and a disabled monitor are no faults. */
export const monitorFaults = (
  health: Health,
  withProblems: ReadonlyArray<MonitorView>,
  backfills: ReadonlyArray<RereadView>,
): ReadonlyArray<Fault> => [
  ...faultsOf(
    {
      cause: "monitor_error",
      severity: "critical",
      remedy:
        "It misses events. Correct its definition, or what the error names. `blockwatcher backtest` tries a change.",
    },
    health.networks.flatMap(({ monitorErrors = [] }) =>
      monitorErrors.map(({ monitor, error }) => [monitor, error] as const),
    ),
  ),
  ...faultsOf(
    {
      cause: "monitor_warning",
      severity: "warning",
      remedy: "This is probably a mistake: correct its definition, or disable it.",
    },
    withProblems.flatMap(({ id, enabled, warning }) => {
      const text = enabled ? withoutSilences(warning) : null
      return text === null ? [] : [[id, text] as const]
    }),
  ),
  ...faultsOf(
    {
      cause: "backfill_failed",
      severity: "warning",
      remedy: "Remove the cause, then run `blockwatcher backfill` again.",
    },
    backfills.flatMap(({ id, state, error }) =>
      state === "FAILED" ? [[id, `its backfill failed: ${error}`] as const] : [],
    ),
  ),
]
