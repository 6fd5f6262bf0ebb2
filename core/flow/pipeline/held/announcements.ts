/* Decides who still needs the announcement of a firing alert when its silence ends. */
import { Effect } from "effect"
import { gateFieldsOf } from "../../../model/sink-event.ts"
import type { NewMatch } from "../../../rules/gates/emission.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"
import { opensIncidents } from "../../sinks/sink-handle.ts"
import { readHeld } from "./read.ts"

/**
 * Whether a sink still needs the announcement of an alert. A pager is not woken for what somebody has acknowledged. Nor
 * does it get the start of an alert whose update is about to follow, or has taken its place, because each would open an
 * incident.
 * @param isReopened whether a reorg has taken back the alert's resolution
 */
const isNeeded = Effect.fnUntraced(function* ({ id, cursor, payload }: NewMatch, sink: string, isReopened: boolean) {
  const { network, storage, sinkHandle } = yield* OwnedNetwork
  const alert = gateFieldsOf(payload).alert!
  const isLoss = alert.incident !== undefined
  const isPager = opensIncidents(sinkHandle(sink))
  if (!isPager && !(isLoss && isReopened)) return true
  const notes = yield* readHeld(sink, alert.id)
  if (notes.superseded.some((match) => match.id === id && !match.isRetracted)) return false
  const held = notes.held.filter(({ isRetracted }) => !isRetracted)
  const newest = held.at(-1)
  if (newest === undefined) {
    if (!isLoss || !isReopened) return true
    // If the silence ended while the loss was resolved, the sink got its newest state then.
    const [deliveries = []] = yield* storage.matchDeliveries([{ network, cursor, id }])
    return !deliveries.some((delivery) => delivery.sink === sink)
  }
  if (!isPager) return true
  const isAcknowledged = held.some((match) => match.isAcknowledged && (match.id === id || match === newest))
  const isUpdated = newest.id !== id && newest.alert!.escalation === alert.escalation
  return !isAcknowledged && !isUpdated
})

/**
 * Takes out of announcements the sinks that do not need them. Such a sink counts as told, and so gets what follows.
 * @param reopened the ids of the alerts whose resolution a reorg has taken back
 */
export const withoutNeedless = Effect.fnUntraced(function* (
  announcements: ReadonlyArray<NewMatch>,
  reopened: ReadonlySet<string>,
) {
  const needed: Array<NewMatch> = []
  for (const match of announcements) {
    const isReopened = reopened.size > 0 && reopened.has(gateFieldsOf(match.payload).alert!.id)
    const sinks = yield* Effect.filter(match.sinks, (sink) => isNeeded(match, sink, isReopened))
    if (sinks.length > 0) needed.push({ ...match, sinks })
  }
  return needed
})
