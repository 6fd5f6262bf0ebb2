import { Clock, Effect, Result } from "effect"
import { isPlainObject, type PlainObject } from "../../model/input.ts"
import { isTooDeep, tooDeep } from "../../model/nesting.ts"
import type { Problem } from "../../model/problem.ts"
import { type DefinedKind, storedIds, storedOf } from "../catalog/stored-definitions.ts"
import { NotFound, Refused } from "../error.ts"
import { keptKeyProblems } from "../input/kept-keys.ts"
import { mergeDefinition } from "../input/merge.ts"
import { networksWithoutConfirmations } from "../warnings/confirmations.ts"
import type { CheckedSet, CurrentDefinitions } from "./definitions.ts"

/**
 * Refuses a map of confirmations that leaves out a network which feeds the sink. `{ base: 30 }` merged into `12` looks
 * like a change for one network, but would stop the matches of all others.
 */
const confirmationsProblems = ({ catalog }: CurrentDefinitions, { sinks }: CheckedSet): ReadonlyArray<Problem> =>
  sinks
    .flatMap(({ definition }) => networksWithoutConfirmations(catalog, definition))
    .map((network) => ({
      path: "confirmations",
      message: `would have no value for the network "${network}", so the sink would get no match from there; give one for each network that feeds it`,
    }))

/**
 * Refuses an update that gives a config its first `urls` beside a stored `url`, or the reverse. Sources take both, so
 * the node that was to be replaced would stay in use.
 */
const keptUrlProblems = (
  { config: stored }: PlainObject,
  { config: given }: PlainObject,
  { config }: PlainObject,
): ReadonlyArray<Problem> => {
  if (!isPlainObject(stored) || !isPlainObject(given) || !isPlainObject(config)) return []
  const [kept, added] = "url" in stored ? ["url", "urls"] : ["urls", "url"]
  if (added in stored || given[kept] !== undefined || !(kept in config && added in config)) return []
  const path = `config.${kept}`
  return [{ path, message: `would stay in use beside ${added}; give it too, or set ${path} to null` }]
}

const headersOf = ({ config }: PlainObject): PlainObject =>
  isPlainObject(config) && isPlainObject(config["headers"]) ? config["headers"] : {}

/** Refuses an update that writes a stored header in another case. HTTP ignores case, so an old token could stay in use. */
const keptHeaderProblems = (update: PlainObject, merged: PlainObject): ReadonlyArray<Problem> => {
  const given = headersOf(update)
  const names = new Set(Object.keys(given).flatMap((name) => (given[name] === undefined ? [] : name.toLowerCase())))
  return Object.keys(headersOf(merged))
    .filter((name) => given[name] === undefined && names.has(name.toLowerCase()))
    .map((name) => ({
      path: `config.headers.${name}`,
      message: `would stay, because the update writes its name in another case; write it like this, or set config.headers.${name} to null`,
    }))
}

/** Merges an update into the stored definition, and passes the result to the check of a put. */
export const checkUpdate = Effect.fnUntraced(function* <E, R>(
  current: CurrentDefinitions,
  kind: DefinedKind,
  update: unknown,
  check: (definition: PlainObject) => Effect.Effect<Result.Result<CheckedSet, ReadonlyArray<Problem>>, E, R>,
): Effect.fn.Return<CheckedSet, E | NotFound | Refused, R> {
  if (!isPlainObject(update) || typeof update["id"] !== "string") {
    const problems = [{ path: "id", message: `must be the id of the ${kind} to change, as text` }]
    return yield* new Refused({ resource: `the ${kind}`, problems })
  }
  const { id } = update
  const resource = `${kind} "${id}"`
  if (isTooDeep(update)) return yield* new Refused({ resource, problems: [{ path: "", message: tooDeep() }] })
  const now = yield* Clock.currentTimeMillis
  const stored = storedOf(current, kind, id)?.definition
  if (stored === undefined || (kind === "silence" && !storedIds(current, kind, now).includes(id)))
    return yield* new NotFound({ resource, known: storedIds(current, kind, now) })

  const merged = mergeDefinition(stored, update)
  const checked = yield* check(merged)
  if (Result.isFailure(checked)) {
    const kept = yield* keptKeyProblems({ update, merged, problems: checked.failure }, (definition) =>
      Effect.map(check(definition), (result) => (Result.isFailure(result) ? result.failure : [])),
    )
    return yield* new Refused({ resource, problems: [...checked.failure, ...kept] })
  }
  const problems = [
    ...keptUrlProblems(stored, update, merged),
    ...keptHeaderProblems(update, merged),
    ...(update["confirmations"] === undefined ? [] : confirmationsProblems(current, checked.success)),
  ]
  return problems.length === 0 ? checked.success : yield* new Refused({ resource, problems })
})
