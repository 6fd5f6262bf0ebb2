import { counted, formatDuration } from "../../base/format.ts"
import type { Trouble } from "../../plugin/trouble.ts"
import type { SinkActivity } from "../activity.ts"
import type { Health } from "../health.ts"
import { type Fault, sendResume, withDetail, wordingOf } from "./fault.ts"

/** A backlog of this age is a fault even if every attempt succeeds, in ms. */
const OLD_BACKLOG_MS = 3_600_000

/** A receiver that is slow is a fault once deliveries have waited this long, in ms. */
const SLOW_BACKLOG_MS = 60_000

/** The first reason why a sink does not deliver in time, if there is one. */
export const sinkFault = (
  { id, state, error }: Health["sinks"][number],
  activity: SinkActivity | undefined,
  trouble: Trouble | undefined,
  now: number,
): Fault | null => {
  const fault = (cause: string, text: string, remedy: string, rest?: Partial<Fault>): Fault => ({
    kind: "sink",
    resource: id,
    cause,
    severity: "critical",
    text,
    remedy,
    since: null,
    ...rest,
  })
  const resume = sendResume("Sink", id)
  if (state === "FAILED") {
    return fault(
      "sink_failed",
      `it cannot start: ${error}`,
      `Correct the definition, or correct its secret and ${resume}.`,
    )
  }
  if (state === "PAUSED") {
    return fault(
      "sink_paused",
      `it is paused (${error})`,
      `Once its receiver works, ${resume}. Then replay any dead letters.`,
    )
  }
  if (error !== null) {
    return fault("sink_blocked", error, "Correct the sink's definition or its service. Its deliveries wait for that.")
  }
  const since = activity?.oldestWaitingAt ?? null
  const waited = since === null ? 0 : now - since
  if (trouble !== undefined && (trouble.cause !== "sink_slow" || waited >= SLOW_BACKLOG_MS)) {
    const { text, remedy } = wordingOf(trouble)
    const isFailing = activity?.isFailing ?? false
    // Without a backlog, the next attempt may be weeks away.
    const ending = since === null ? ` The next delivery ends this fault; to end it now, ${resume}.` : ""
    return fault(trouble.cause, withDetail(text, isFailing ? activity?.lastFailure : null), remedy + ending, {
      since: trouble.since,
      severity: trouble.cause === "sink_slow" ? "warning" : "critical",
    })
  }
  if (activity === undefined || waited < OLD_BACKLOG_MS) return null
  return fault(
    "backlog_old",
    `it has a backlog of ${counted(activity.backlog, "delivery", "deliveries")}, the oldest from ${formatDuration(waited, 2)} ago`,
    "Raise its throttle or concurrency, or resume the network that the deliveries belong to.",
    { since, severity: "warning" },
  )
}
