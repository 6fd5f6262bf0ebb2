import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useKnownIncidents } from "../../api/incidents.ts"
import type { Tone } from "../../ui/badge.tsx"
import { formatAge, useNow } from "../../ui/values.tsx"
import { networkState } from "../networks/state.tsx"

export const MonitorState = graphql(`
  fragment MonitorState on Monitor {
    id
    severity
    enabled
    firing {
      count
      since
    }
    error
    isWaiting
    warning(silences: false)
    network {
      id
      state
      error
      errorCode
      isLate
    }
    silences {
      id
      until
      sinks
    }
  }
`)

type Monitor = ResultOf<typeof MonitorState>
type States = ReadonlyArray<readonly [Tone, string]>

/** What is the matter with a monitor, the most important first. Empty if it is just enabled. */
export const notableStates = (
  monitor: Monitor,
  incidents: ReturnType<typeof useKnownIncidents>,
  now: number,
): States => {
  const { id, severity, enabled, firing, error, isWaiting, warning, network, silences } = monitor
  const unseen = incidents?.unacknowledged.groups.find((group) => group.monitor === id)
  const states: Array<readonly [Tone, string]> = []
  const open = incidents?.firing.groups.find((group) => group.monitor === id)?.alerts ?? []
  const isCritical = severity === "CRITICAL" || open.some(({ message }) => message.severity === "CRITICAL")
  if (firing !== null) states.push([isCritical ? "bad" : "warning", `Firing for ${formatAge(firing.since, now)}`])
  if (unseen !== undefined) states.push(["bad", `${unseen.count}${unseen.hasMore ? "+" : ""} unacknowledged`])
  if (!enabled) return [...states, ["neutral", "Disabled"]]
  if (error !== null) states.push(isWaiting ? ["warning", "Waiting"] : ["bad", "Error"])
  const { tone, children: name } = networkState(network)
  if (tone !== "good") states.push([tone, `Network ${name.toLowerCase()}`])
  if (warning !== null) states.push(["warning", "Warning"])
  if (silences.length > 0) states.push(["warning", "Silenced"])
  return states
}

/** The states to show for a monitor, or else "Enabled". That is no sign of health, so it is not green. */
export const useMonitorStates = (monitor: Monitor): States => {
  const states = notableStates(monitor, useKnownIncidents(), useNow())
  return states.length > 0 ? states : [["neutral", "Enabled"]]
}
