/*
 * Lets a process without actions store the matches of the sink `actions` for the processes that have them. That is safe only
 * while an announced action subscribes to each monitor of that sink, because no action would get the others' matches.
 * Otherwise the sink is FAILED, and its networks wait.
 */
import { Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { SinkRegistry } from "../../definitions/sinks/sink-registry.ts"
import type { StandIn } from "../../storage/operations/outbox.ts"
import type { Storage } from "../../storage/storage.ts"
import type { StoredSink } from "../../storage/stored.ts"
import type { Supervisors } from "../network/supervisors.ts"

interface Parts {
  readonly storage: Storage["Service"]
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly supervisors: Supervisors
}

/** The stand-in of a process without actions, if another process has stored the built-in sink. */
const standInOf = ({ storage, sinks }: Parts) => {
  const standIn = storage.outbox?.standIn
  const stored = sinks.get(OUTBOX_SINK)
  return stored !== undefined && standIn?.serves(stored.definition) ? { standIn, stored } : undefined
}

/** Lets the outbox know whether the process stands in. The deliveries of a paused sink become dead letters instead. */
export const connectStandIn = (parts: Parts): void => {
  const standIn = parts.storage.outbox?.standIn
  if (standIn === undefined) return
  standIn.isActive = () =>
    standInOf(parts) !== undefined && standIn.obstacle === null && parts.sinks.handle(OUTBOX_SINK).paused === null
}

/** Why the process cannot stand in, by the announcements that it has read last, or null if it can. */
const findObstacle = ({ catalog }: Parts, { mayPass }: StandIn): string | null => {
  const unheard = catalog
    .networksOfSink(OUTBOX_SINK)
    .flatMap((network) => catalog.enabledMonitorsOf(network))
    .map(({ stored }) => stored.definition)
    .filter((monitor) => !mayPass(monitor.id) && catalog.effectiveSinks(monitor).includes(OUTBOX_SINK))
  if (unheard.length === 0) return null
  const monitors = firstFew(
    unheard.map(({ id }) => `monitor ${id}`),
    5,
  )
  return `this process has no actions, and no other has announced one for ${monitors}; start the program that has the action, or delete the monitor`
}

/** Reads which monitors have a subscriber. Call it before new monitors are applied, because their process announces first. */
export const readSubscribers = (parts: Parts, newSinks: ReadonlyArray<StoredSink> = []) => {
  const standIn = parts.storage.outbox?.standIn
  const isNeeded =
    newSinks.some(({ definition }) => definition.module === OUTBOX_SINK) || standInOf(parts) !== undefined
  return standIn !== undefined && isNeeded ? standIn.refresh : Effect.void
}

/** Fails the sink if a monitor lacks a subscriber, and returns the affected networks. It takes effect before it yields. */
export const endStandIn = Effect.fnUntraced(function* (parts: Parts) {
  const found = standInOf(parts)
  if (found === undefined || found.standIn.obstacle !== null) return []
  found.standIn.obstacle = findObstacle(parts, found.standIn)
  if (found.standIn.obstacle === null) return []
  yield* Effect.flatten(parts.sinks.build(found.stored))
  return parts.catalog.networksOfSink(OUTBOX_SINK)
})

/** Follows the announcements, which change without a change of definitions. Call it under the writer lock. */
export const reviewStandIn = Effect.fnUntraced(function* (parts: Parts) {
  const { supervisors, sinks, catalog } = parts
  const found = standInOf(parts)
  if (found === undefined) return
  const { standIn, stored } = found
  if (standIn.obstacle === null) return yield* supervisors.refresh(yield* endStandIn(parts))
  if (findObstacle(parts, standIn) !== null) return
  // A pipeline that opens first turns the deliveries that have waited into events.
  const resume = Effect.suspend(() => {
    standIn.obstacle = null
    return Effect.flatten(sinks.build(stored))
  })
  yield* supervisors.withoutPipeline(supervisors.networks(), resume)
  yield* supervisors.refresh(catalog.networksOfSink(OUTBOX_SINK))
  yield* Effect.logInfo(`sink ${OUTBOX_SINK} has started, because another process has announced its actions`)
})
