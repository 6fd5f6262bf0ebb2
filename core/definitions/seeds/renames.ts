import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { COUNTING_ONCE, isCountedOnce } from "../warnings/counted-once.ts"
import { idOf } from "./check.ts"
import { fileOf } from "./origins.ts"
import type { Seed } from "./read.ts"

export interface Rename {
  readonly old: string
  /** Null if both monitors may run, because their actions count each payment once. */
  readonly warning: string | null
  /** Whether the old monitor is left over: a sink gets the matches of both, and no watch derives it. */
  readonly isReplaced: boolean
}

/** The monitors that a folder lacks and that stay, while a new one matches the same, or takes their place in a file. */
export const findRenames = (
  catalog: Catalog,
  { monitors }: CheckedSet,
  seeds: ReadonlyArray<Seed>,
  deleted: ReadonlySet<string>,
): ReadonlyArray<Rename> => {
  const files = new Map(seeds.filter(({ kind }) => kind === "monitor").map((seed) => [idOf(seed), fileOf(seed.path)]))
  const created = monitors.filter(
    ({ stored: { definition } }) => definition.enabled && !catalog.monitors.has(definition.id),
  )
  const byRevision = Map.groupBy(created, ({ stored }) => stored.matchRevision)
  const byFile = Map.groupBy(
    created,
    ({ stored: { definition } }) => `${definition.network} ${files.get(definition.id)}`,
  )
  const sinksOf = ({ stored }: MonitorEntry) => catalog.effectiveSinks(stored.definition)

  return [...catalog.monitors].flatMap(([old, entry]): ReadonlyArray<Rename> => {
    const { definition, matchRevision } = entry.stored
    if (!definition.enabled || files.has(old) || deleted.has(old)) return []
    const alike = byRevision.get(matchRevision)
    const successors = alike ?? byFile.get(`${definition.network} ${catalog.seeds.fileOf("monitor", old)}`)
    if (successors === undefined) return []
    const sharing = successors.find((one) => sinksOf(one).some((sink) => sinksOf(entry).includes(sink)))
    const { id } = (sharing ?? successors[0]!).stored.definition
    const [owner] = catalog.watches.ownersOf(old)
    if (owner !== undefined) {
      const warning = `the new monitor "${id}" matches the same events as monitor "${old}" of the watch "${owner.watch}", so each event matches twice`
      return [{ old, warning, isReplaced: false }]
    }
    if (isCountedOnce(catalog, [entry, ...successors])) return [{ old, warning: null, isReplaced: true }]
    const warning =
      `the new monitor "${id}" ${alike ? "matches the same events as" : "is in the file of"} monitor "${old}", which ` +
      `keeps running, so ${alike ? "each event matches" : "events may match"} twice; if it was renamed, keep the old id, ` +
      `or delete the old monitor in the same step with --prune. ${COUNTING_ONCE}`
    return [{ old, warning, isReplaced: sharing !== undefined }]
  })
}
