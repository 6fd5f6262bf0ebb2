import { Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { CheckedSet, CurrentDefinitions } from "../check/definitions.ts"
import { listsInUseBy } from "../check/lists.ts"
import { checkSeeds } from "./check.ts"
import type { Seed } from "./read.ts"

/** The hash of a list that has only a part of its seed. It equals no seed's, so any version of its file is applied next. */
export const INCOMPLETE = "incomplete"

/** The words of a text that may be values of a list. */
const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(/[\s"'[\]{}(),:\\]+/))

const valuesIn = ({ stored: { definition } }: MonitorEntry) =>
  wordsOf(definition.enabled ? JSON.stringify([definition.selector, definition.predicate]).toLowerCase() : "")

/** Returns a test for the values that a set takes from a running monitor, or from one of its lists. */
const givenUpBy = Effect.fnUntraced(function* (catalog: Catalog, set: CheckedSet) {
  const values = new Set<string>()
  const lists = new Set<string>()
  const inUse = new Set(catalog.monitors.values().flatMap(listsInUseBy))
  for (const { remove } of set.lists.filter(({ id }) => inUse.has(id)))
    yield* forEachYielding(remove, (value) => void values.add(value.toLowerCase()))
  for (const after of set.monitors) {
    const before = catalog.monitors.get(after.stored.definition.id) ?? after
    for (const value of valuesIn(before).difference(valuesIn(after))) values.add(value)
    for (const id of listsInUseBy(before).difference(listsInUseBy(after))) lists.add(id)
  }
  return (value: string) =>
    values.has(value.toLowerCase()) || lists.values().some((id) => catalog.lists.all.get(id)?.has(value))
})

/**
 * The part of a set that cannot wait: the new values of lists, such as a new customer's address. A value that the set takes
 * from another list or from a monitor is not new, and would match twice until the rest is applied.
 */
export const newValuesOf = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  whole: CheckedSet,
  listSeeds: ReadonlyArray<Seed>,
) {
  const isMoving = yield* givenUpBy(current.catalog, whole)
  const lists: Array<ListChange> = []
  const records: Array<SeedRecord> = []
  for (const seed of listSeeds) {
    // Values that fit only the changed monitors wait with those.
    const checked = yield* Effect.option(checkSeeds(current, [seed], []))
    if (checked._tag === "None") continue
    const change = checked.value.set.lists[0]!
    const add = change.add.filter((value) => !isMoving(value))
    if (add.length === 0) continue
    lists.push({ ...change, add, remove: [] })
    records.push({ kind: "list", id: change.id, path: seed.path, hash: INCOMPLETE })
  }
  const set: CheckedSet = { networks: [], sinks: [], monitors: [], routes: [], silences: [], watches: [], lists }
  return { set, records }
})
