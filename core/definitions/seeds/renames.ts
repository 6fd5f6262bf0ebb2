import type { Catalog } from "../catalog.ts"
import type { CheckedSet } from "../check-definitions.ts"

/** Warns of each new monitor of a folder that matches the same as one that the folder lacks, and that stays. */
export const renameWarnings = (
  catalog: Catalog,
  { monitors }: CheckedSet,
  isLeftOver: (id: string) => boolean,
): ReadonlyArray<string> => {
  const leftovers = new Map<string, string>()
  for (const [id, { stored }] of catalog.monitors) {
    if (stored.definition.enabled && isLeftOver(id)) leftovers.set(stored.matchRevision, id)
  }
  return monitors.flatMap(({ stored: { definition, matchRevision } }) => {
    const old = leftovers.get(matchRevision)
    if (old === undefined || !definition.enabled || catalog.monitors.has(definition.id)) return []
    return (
      `the new monitor "${definition.id}" matches the same events as monitor "${old}", which keeps running, so each ` +
      `event matches twice; if it was renamed, keep the old id, or delete the old monitor in the same step with --prune`
    )
  })
}
