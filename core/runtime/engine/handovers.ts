import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"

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
