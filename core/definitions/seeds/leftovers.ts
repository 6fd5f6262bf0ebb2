import { Effect } from "effect"
import { CAUSES } from "../../model/causes.ts"
import type { ResourceKind } from "../../model/resource.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { storedOf } from "../catalog/stored-definitions.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"
import { COUNTING_ONCE, isCountedOnce, reportsPayments, selectionOf } from "../warnings/counted-once.ts"
import { fileOf, IN_PROGRAM, type LeftRecord, MAYBE_IN_PROGRAM, REPLACED } from "./origins.ts"

/** A stored resource that the program's `resources` or the seed files no longer define. */
export interface Leftover {
  readonly kind: ResourceKind
  readonly id: string
  readonly text: string
  readonly remedy: string
}

/** Whether a record's resource still exists. Releases before 0.4.0 kept the records of deleted resources unchanged. */
export const isStillStored = (current: CurrentDefinitions, { kind, id }: SeedRecord): boolean =>
  kind === "list" ? current.catalog.lists.all.has(id) : storedOf(current, kind, id) !== undefined

const wordingOf = ({ kind, path, keptBecause }: LeftRecord): readonly [fact: string, remedy: string] => {
  if (path === MAYBE_IN_PROGRAM) {
    return [
      "it is not in the program's `resources`, and watches the same events as a monitor that is",
      "Delete it through the API: `prune: true` does not, because an earlier release did not record who made it.",
    ]
  }
  if (path !== IN_PROGRAM) {
    const fact =
      path === REPLACED
        ? "an applied folder has a new monitor or a watch in its place"
        : `its seed in ${fileOf(path)} is gone`
    return [fact, "Delete it in the console or through the API."]
  }
  const remedy =
    keptBecause === undefined ? "Start the program with `prune: true` to delete it." : "Delete it through the API."
  const ifShared = "If an action of another program needs it, give each program a `service` instead."
  return ["it is no longer in the program's `resources`", kind === "monitor" ? `${remedy} ${ifShared}` : remedy]
}

/** Whether a monitor runs, and a ledger may count its payments a second time under the id that it was renamed to. */
const mayCountTwice = (catalog: Catalog, id: string): boolean => {
  const entry = catalog.monitors.get(id)
  if (!entry?.stored.definition.enabled) return false
  if (!reportsPayments(entry)) return true
  const selection = selectionOf(entry.stored.definition)
  const alike = [...catalog.monitors.values()].filter(
    ({ stored: { definition } }) => definition.enabled && selectionOf(definition) === selection,
  )
  return !isCountedOnce(catalog, alike)
}

export const describeLeftover = ({ catalog }: CurrentDefinitions, record: LeftRecord): Leftover => {
  const { kind, id, keptBecause } = record
  const [fact, remedy] = wordingOf(record)
  const unfinal = kind === "network" ? catalog.unfinalNetworks.get(id) : undefined
  if (unfinal !== undefined)
    return { kind, id, text: `${fact}; ${unfinal}`, remedy: "Delete it through the API, but only after that backfill." }
  const mayDouble = kind === "monitor" && mayCountTwice(catalog, id)
  const stored = kind === "watch" ? "its addresses are still watched" : "it is still stored"
  const state = mayDouble ? "it still runs, so if it was renamed, each event matches twice" : stored
  return {
    kind,
    id,
    text: `${fact}; ${keptBecause === undefined ? state : `it was not pruned, because ${keptBecause}`}`,
    remedy: `${remedy} ${CAUSES.resource_left_over.remedy}${mayDouble ? ` ${COUNTING_ONCE}.` : ""}`,
  }
}

/**
 * Warns once about each of these resources, and remembers it for `faults`.
 *
 * @param isAwaited whether a watch is about to take it over. If that does not happen, it is still a fault.
 */
export const reportLeftovers = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  records: ReadonlyArray<LeftRecord>,
  isAwaited: (record: LeftRecord) => boolean = () => false,
) {
  const origins = current.catalog.seeds
  for (const record of records) {
    if (origins.isLeft(record.kind, record.id) || !isStillStored(current, record)) continue
    origins.noteLeft(record)
    if (isAwaited(record)) continue
    const { kind, id, text, remedy } = describeLeftover(current, record)
    yield* Effect.logWarning(`${kind} ${id}: ${text}. ${remedy}`)
  }
})
