import { Effect, Result } from "effect"
import { firstProblems, type Problem } from "../../model/problem.ts"
import { pluralOf, RESOURCE_KINDS, type ResourceKind } from "../../model/resource.ts"
import type { MonitorEntry } from "../catalog/catalog.ts"
import { checkDefinitions, type CurrentDefinitions, type DefinitionSet } from "../check/definitions.ts"
import { Refused } from "../error.ts"
import { seedProblem } from "./keys.ts"
import { mistakesOf, type Seed } from "./read.ts"
import { withStoredSecrets } from "./stored-secrets.ts"

export const refuseSeeds = (problems: ReadonlyArray<Problem>) =>
  new Refused({ resource: "the set of seed files", problems: firstProblems(problems) })

export const idOf = ({ input }: Seed): string => String(input["id"])

/**
 * Validates seeds as one set, whose definitions have the order of the seeds. Each problem names its file.
 *
 * @param unread the problems that reading the files found, which are reported with the others
 * @param deleted the monitors and watches that are deleted in the same transaction
 */
export const checkSeeds = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  seeds: ReadonlyArray<Seed>,
  unread: ReadonlyArray<Problem>,
  deleted: Pick<DefinitionSet, "deletedMonitors" | "deletedWatches"> = {},
) {
  const completed = yield* Effect.forEach(seeds, (seed) => withStoredSecrets(current, seed))
  const known = [...unread, ...completed.flatMap(({ problems }) => problems)]
  const byKind = Map.groupBy(
    completed.map(({ seed }) => seed),
    ({ kind }) => kind,
  )
  const ofKind = (kind: ResourceKind) => byKind.get(kind) ?? []
  const inputs = Object.fromEntries(
    RESOURCE_KINDS.map((kind) => [pluralOf(kind), ofKind(kind).map(({ input }) => input)]),
  )
  const checked = yield* checkDefinitions(current, { ...inputs, ...deleted }, { isSeed: true })
  if (Result.isFailure(checked)) {
    const found = checked.failure.flatMap(({ kind, index, problems }) =>
      ofKind(kind)[index]!.locate(problems.map((problem) => seedProblem(kind, problem))),
    )
    const mistakes = mistakesOf(checked.failure.map(({ kind, index }) => ofKind(kind)[index]!))
    return yield* refuseSeeds([...known, ...mistakes, ...found])
  }
  const set = checked.success
  const keepsMatches = ({ stored }: MonitorEntry) =>
    current.catalog.monitors.get(stored.definition.id)?.stored.matchRevision === stored.matchRevision
  const tolerating = new Set(ofKind("monitor").filter((_, i) => keepsMatches(set.monitors[i]!)))
  known.push(...mistakesOf(completed.flatMap(({ seed }) => (tolerating.has(seed) ? [] : seed))))
  if (known.length > 0) return yield* refuseSeeds(known)
  const losses = ofKind("list").flatMap(({ checkRemoval }, i) => checkRemoval?.(set.lists[i]!.remove) ?? [])
  if (losses.length > 0) return yield* refuseSeeds(losses)
  return { set, ofKind }
})
