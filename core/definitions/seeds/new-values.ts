import { Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { CheckedSet, CurrentDefinitions } from "../check-definitions.ts"
import { checkSeeds } from "./check.ts"
import { wordsOf } from "./left-out.ts"
import type { Seed } from "./read.ts"

/** The hash of a list that has only a part of its seed. It equals no seed's, so any version of its file is applied next. */
const INCOMPLETE = "incomplete"

const valuesIn = ({ selector, predicate }: MonitorDefinition) =>
  wordsOf(JSON.stringify([selector, predicate]).toLowerCase())

/**
 * The part of a set that cannot wait: the new values of lists, such as a new customer's address. A value that the set takes
 * from another list or from a monitor is not new, and would match twice until the rest is applied.
 */
export const newValuesOf = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  whole: CheckedSet,
  listSeeds: ReadonlyArray<Seed>,
) {
  const moving = new Set<string>()
  for (const { remove } of whole.lists) yield* forEachYielding(remove, (value) => void moving.add(value.toLowerCase()))
  for (const { definition } of whole.monitors.map(({ stored }) => stored)) {
    const before = current.catalog.monitors.get(definition.id)?.stored.definition ?? definition
    for (const value of valuesIn(before).difference(valuesIn(definition))) moving.add(value)
  }
  const lists: Array<ListChange> = []
  const records: Array<SeedRecord> = []
  for (const seed of listSeeds) {
    // Values that fit only the changed monitors wait with those.
    const checked = yield* Effect.option(checkSeeds(current, [seed], []))
    if (checked._tag === "None") continue
    const change = checked.value.set.lists[0]!
    const add = change.add.filter((value) => !moving.has(value.toLowerCase()))
    if (add.length === 0) continue
    lists.push({ ...change, add, remove: [] })
    records.push({ kind: "list", id: change.id, path: seed.path, hash: INCOMPLETE })
  }
  const set: CheckedSet = { networks: [], sinks: [], monitors: [], routes: [], silences: [], watches: [], lists }
  return { set, records }
})
