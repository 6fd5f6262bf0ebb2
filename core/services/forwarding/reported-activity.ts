/* Converts a network's activity to and from the form in which its owner reports it to the other servers. */
import { because, type Condition, conditionCodes, errorFrom } from "../../model/condition.ts"
import { isIdle, type NetworkActivity } from "../../runtime/network/network-condition.ts"
import type { NetworkReport } from "./operations.ts"

type ReportedActivity = typeof NetworkReport.Type.activity

const isKnown = (condition: { readonly code: string }): condition is Condition =>
  conditionCodes.some((code) => code === condition.code)

/** Adds `error` and `idle`, which stand in for the conditions at a server that does not know one of their codes. */
export const writeActivity = (activity: NetworkActivity): ReportedActivity => ({
  ...activity,
  error: errorFrom(activity.conditions),
  idle: isIdle(activity),
})

/** Reads a reported activity. If a newer release has sent an unknown code, a general code with its text replaces it. */
export const readActivity = ({ error, idle, conditions, ...rest }: ReportedActivity): NetworkActivity => {
  if (conditions.every(isKnown)) return { ...rest, conditions }
  if (idle) return { ...rest, conditions: [{ code: "network_idle" }] }
  return { ...rest, conditions: because(rest.state === "FAILED" ? "network_failed" : "network_error", error) }
}
