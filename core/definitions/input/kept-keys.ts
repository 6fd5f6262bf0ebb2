/*
 * Finds the stored keys that stand in the way of an update, such as a webhook's `url` when it gets a `url_secret`. The
 * caller did not write them, so "keep one of the two" does not say what to do. A plugin states such rules only as code,
 * so we check the definition again without each key.
 */
import { Effect } from "effect"
import { isPlainObject, type PlainObject } from "../../model/input.ts"
import { type Problem, problemText } from "../../model/problem.ts"
import { mergePatch } from "./merge.ts"

/** The most keys that are tried. Each try is a whole check, during which no other change can be stored. */
const MAX_TRIES = 16

type Path = ReadonlyArray<string>

/** The paths of the values in a merged definition that the update did not give, each before those inside it. */
const keptPaths = (merged: PlainObject, update: unknown, path: Path = []): ReadonlyArray<Path> =>
  Object.entries(merged).flatMap(([key, value]) => {
    const given = isPlainObject(update) ? update[key] : undefined
    const inside = isPlainObject(value) ? keptPaths(value, given, [...path, key]) : []
    return given === undefined && value !== null ? [[...path, key], ...inside] : inside
  })

const sharedLength = (path: Path, other: Path): number => {
  const difference = path.findIndex((key, index) => key !== other[index])
  return difference === -1 ? path.length : difference
}

const removalOf = ([key, ...rest]: Path): PlainObject => ({ [key!]: rest.length === 0 ? null : removalOf(rest) })

interface RefusedUpdate {
  readonly update: PlainObject
  readonly merged: PlainObject
  readonly problems: ReadonlyArray<Problem>
}

/** Returns a problem for each kept key without which a refused update has fewer problems, and no new one. */
export const keptKeyProblems = Effect.fnUntraced(function* <E, R>(
  { update, merged, problems }: RefusedUpdate,
  problemsOf: (definition: PlainObject) => Effect.Effect<ReadonlyArray<Problem>, E, R>,
): Effect.fn.Return<ReadonlyArray<Problem>, E, R> {
  const wrongPaths = problems.map(({ path }) => path.split("."))
  const nearest = keptPaths(merged, update)
    .map((path) => ({ path, nearness: Math.max(...wrongPaths.map((wrong) => sharedLength(path, wrong))) }))
    // Only a silence has keys in different parts that exclude each other: `faults` and `match.keys`.
    .filter(({ path, nearness }) => nearness > 0 || path.join(".") === "match.keys")
    .toSorted((a, b) => b.nearness - a.nearness || a.path.length - b.path.length)
    .slice(0, MAX_TRIES)
  const found: Array<Problem> = []
  let definition = merged
  let left = new Set(problems.map(problemText))
  for (const { path } of nearest) {
    const without = mergePatch(definition, removalOf(path))
    const remaining = new Set((yield* problemsOf(without)).map(problemText))
    if (remaining.size === left.size || !remaining.isSubsetOf(left)) continue
    const key = path.join(".")
    found.push({ path: key, message: `stays as it is stored; change it too, or set ${key} to null` })
    if (remaining.size === 0) break
    definition = without
    left = remaining
  }
  return found
})
