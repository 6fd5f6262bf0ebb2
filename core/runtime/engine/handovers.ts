/* What a change that ends a monitor's definition must do, so that no payment falls between the old and the new one. */
import { Effect } from "effect"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { waitingEventsOf } from "../../definitions/consequences/waiting-events.ts"
import { paymentLedgersOf, recipientListsOf } from "../../definitions/warnings/ledgers.ts"
import type { EndingDefinition, ResourceChanges } from "../../storage/stored.ts"
import type { EngineParts } from "./apply.ts"

/**
 * The definitions of payment monitors that a change deletes or edits. A move to another network reports the
 * blocks that it skips by itself. Call it before the change reaches the catalog.
 */
export const definitionsEndedBy = Effect.fnUntraced(function* (
  parts: EngineParts,
  { putMonitors = [], deleteMonitors = [] }: ResourceChanges,
) {
  const { monitors } = parts.catalog
  const edited = putMonitors.flatMap(({ definition: { id, network }, matchRevision }) => {
    const before = monitors.get(id)?.stored
    return before?.definition.network === network && before.matchRevision !== matchRevision ? id : []
  })
  const ending = [...edited, ...deleteMonitors].flatMap((id) => {
    const entry = monitors.get(id)
    if (entry === undefined) return []
    const { definition, matchRevision: revision } = entry.stored
    const ledgers = paymentLedgersOf(parts, entry)
    return ledgers.length === 0 ? [] : { definition, revision, ledgers, recipientLists: recipientListsOf(entry) }
  })
  const waiting = yield* waitingEventsOf(
    parts,
    ending.map(({ definition }) => definition.id),
  )
  return ending.map((one): EndingDefinition => ({ ...one, firstWaiting: waiting.get(one.definition.id)?.from }))
})

/**
 * The networks on which a change ends one monitor and begins or edits another, as a rename does. Their pipelines must be
 * closed meanwhile. A batch that is on its way was read for the old monitor, which no longer matches it, and the new one
 * would only begin after it. Call it before the change reaches the catalog.
 */
export const networksWithHandover = (
  { monitors: stored, watches }: Catalog,
  changed: ReadonlyArray<MonitorEntry>,
  deleted: Iterable<string>,
): ReadonlyArray<string> => {
  const running = (id: string) => {
    const monitor = stored.get(id)?.stored
    return monitor?.definition.enabled ? monitor : undefined
  }
  const after = changed.map((entry) => entry.stored)
  const disabled = after.flatMap(({ definition: { id, enabled } }) => (enabled ? [] : id))
  // The new monitor of a watch catches up by itself.
  const ending = [...deleted, ...disabled].flatMap((id) => (watches.isDerived(id) ? [] : (running(id) ?? [])))
  const beginning = after.filter(
    ({ definition: { id, enabled }, matchRevision }) => enabled && running(id)?.matchRevision !== matchRevision,
  )
  const networksOf = (monitors: typeof after) => new Set(monitors.map(({ definition }) => definition.network))
  return [...networksOf(ending).intersection(networksOf(beginning))]
}
