import { Effect } from "effect"
import { encodePayload } from "../../model/sink-event.ts"
import type { Anchor } from "../../plugin/contract/source.ts"
import type { Observation } from "../../rules/gates/observation.ts"
import type { JudgedEvent } from "../../storage/operations/judged-events.ts"
import type { LateCommitInput, NewMatch } from "../../storage/storage.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import type { makeAlerts } from "./alerts/alerts.ts"
import type { CompiledMonitor } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"

/** What a monitor makes of an event that it had failed on. */
export interface Reevaluation extends JudgedEvent {
  readonly monitor: CompiledMonitor
  /** Takes the place of `match` if the monitor's gate has alerts. */
  readonly observation: Observation | undefined
  /** Whether the event is older than the monitor's definition, and so than the state of its alerts. */
  readonly isEdited: boolean
  readonly anchors: ReadonlyArray<Anchor>
}

const plainMatch = (network: string, { matchRevision }: CompiledMonitor, observation: Observation): NewMatch | null => {
  const { monitor, cursor, time, signal, show } = observation
  const shown = signal === "fire" ? show() : null
  if (shown === null) return null
  const payload = encodePayload({ ...shown, monitor, network })
  return { ...shown, monitor, revision: matchRevision, cursor, time, payload, sinks: [] }
}

/**
 * Stores what a monitor makes of an event that it had failed on, and removes the dead letters of that event. An `edge`
 * gate cannot go back, so a hit that comes too late for it is sent as a plain match, and no alarm is hidden.
 */
export const commitReevaluation = Effect.fnUntraced(function* (
  { monitor, observation, isEdited, anchors, ...judged }: Reevaluation,
  alerts: Effect.Success<ReturnType<typeof makeAlerts>>,
  commitLate: (input: LateCommitInput) => Effect.Effect<boolean, NetworkFault>,
) {
  const { network } = yield* OwnedNetwork
  const { interests } = yield* NetworkMonitors
  const monitors = interests.peek(interests.current.version)
  let { match } = judged
  if (observation !== undefined) {
    let isTooLate = isEdited || monitors.get(monitor.id) !== monitor
    if (!isTooLate) {
      const overtaken = yield* alerts.commitLate(monitors, [observation], anchors, undefined, judged)
      isTooLate = overtaken.length > 0
    }
    if (isTooLate) match = plainMatch(network, monitor, observation)
  }
  return yield* commitLate({ anchors: [], matches: [], judged: { ...judged, match } })
})
