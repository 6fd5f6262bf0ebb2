import { graphql, type ResultOf } from "../../api/graphql.ts"
import { groupsOf, type Incidents, unseenIn, useKnownIncidents } from "../../api/incidents.ts"
import type { Tone } from "../../ui/badge.tsx"
import { counted, formatAge, useNow } from "../../ui/values.tsx"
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
      id: silence
      until
      sinks
    }
  }
`)

type Monitor = ResultOf<typeof MonitorState>
type States = ReadonlyArray<readonly [Tone, string]>

/** The open alerts and the unacknowledged matches of some monitors, each added up. */
export const alarmStates = (
  monitors: ReadonlyArray<Monitor>,
  incidents: Incidents | undefined,
  now: number,
): States => {
  const firing = monitors.filter((monitor) => monitor.firing !== null)
  const [since] = firing.map((monitor) => monitor.firing!.since).toSorted()
  const open = groupsOf(firing, incidents?.firing).flatMap(({ alerts }) => alerts.map(({ message }) => message))
  const tone = [...firing, ...open].some(({ severity }) => severity === "CRITICAL") ? "bad" : "warning"
  const count = firing.reduce((sum, monitor) => sum + monitor.firing!.count, 0)
  const unseen = unseenIn(groupsOf(monitors, incidents?.unacknowledged))
  const states: Array<readonly [Tone, string]> = []
  if (since !== undefined) states.push([tone, `Firing for ${formatAge(since, now)}`])
  if (monitors.length > 1 && count > 1) states.push([tone, counted(count, "open alert")])
  if (unseen !== undefined) states.push(["bad", `${unseen} unacknowledged`])
  return states
}

/** What keeps a monitor from working as usual, the most important first. */
export const healthStates = ({ enabled, error, isWaiting, warning, network, silences }: Monitor): States => {
  if (!enabled) return [["neutral", "Disabled"]]
  const states: Array<readonly [Tone, string]> = []
  if (error !== null) states.push(isWaiting ? ["warning", "Waiting"] : ["bad", "Error"])
  const { tone, children: name } = networkState(network)
  if (tone !== "good") states.push([tone, `Network ${name.toLowerCase()}`])
  if (warning !== null) states.push(["warning", "Warning"])
  if (silences.length > 0) states.push(["warning", "Silenced"])
  return states
}

/** What is the matter with a monitor, the most important first. Empty if it is just enabled. */
export const notableStates = (monitor: Monitor, incidents: Incidents | undefined, now: number): States =>
  alarmStates([monitor], incidents, now).concat(healthStates(monitor))

/** The states to show for a monitor, or else "Enabled". That is no sign of health, so it is not green. */
export const useMonitorStates = (monitor: Monitor): States => {
  const states = notableStates(monitor, useKnownIncidents(), useNow())
  return states.length > 0 ? states : [["neutral", "Enabled"]]
}
