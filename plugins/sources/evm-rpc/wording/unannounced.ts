import { isDeepStrictEqual } from "node:util"
import type { Json } from "../../../../core/plugin/index.ts"
import { type Reading, valuesOf } from "../../../shared/worded-values.ts"
import { leavesOf } from "../wire/leaves.ts"
import type { Context } from "./context.ts"
import type { Sample } from "./event.ts"

/* A sample with `announced` is about changes, so it is worded by what has changed. */

/** The reads that changed without an announcement; all, if there are none or the selector does not ask. */
export const worthTelling = ({ reads = {}, previous, announced }: Sample): ReadonlyArray<readonly [string, Json]> => {
  const all = Object.entries(reads)
  const silent = all.filter(
    ([name, json]) => announced && !announced[name]?.complete && !isDeepStrictEqual(json, previous?.reads[name]),
  )
  // After a change of code, getters stop answering. That must not bury the change itself.
  const answered = silent.filter(([, json]) => json !== null)
  return [answered, silent].find(({ length }) => length > 0) ?? all
}

/** Words a change of a list, as in `owners gained A and lost B`. A sentence has no room for both lists. */
export const listReading = (name: string, json: Json, previous: Json, context: Context): Reading => {
  const now = new Set(leavesOf(json))
  const before = new Set(leavesOf(previous))
  const parts = Object.entries({ gained: now.difference(before), lost: before.difference(now) })
    .filter(([, { size }]) => size > 0)
    .map(([verb, items]) => ({ verb, value: valuesOf(`${name} ${verb}`, [...items] as Json, undefined, context)[0]! }))
  const isChanged = !isDeepStrictEqual(json, previous)
  const change = parts.map(({ verb, value }) => `${verb} ${value.short}`).join(" and ")
  return {
    text: `${name} ${change || (isChanged ? "got rearranged" : "did not change")}`,
    fields: parts.map(({ value }) => value),
    isChanged,
  }
}
