import { Array, Effect, Predicate, Result } from "effect"
import { checkValues, difference, inTurns, type MonitorUse } from "../lists/changes.ts"
import { List } from "../lists/list.ts"
import { misfitProblem } from "../lists/monitor-lists.ts"
import type { AddressFormat } from "../model/fields.ts"
import type { ListUse } from "../model/lists.ts"
import { type Problem, refusalsOf, under } from "../model/problem.ts"
import { ListDefinition } from "../model/resource.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { ListChange } from "../storage/operations/lists.ts"
import type { Catalog, MonitorEntry } from "./catalog.ts"
import { decodeDefinition } from "./decode-definition.ts"

const MAX_MISFITS = 5

const usesOf = ({ stored, active }: MonitorEntry): ReadonlyArray<MonitorUse> =>
  Result.isSuccess(active)
    ? (active.success.compiled.lists?.uses.map((use) => ({ ...use, monitor: stored.definition.id })) ?? [])
    : []

/** The monitors that use a list. One that does not compile here may in another process, so it counts if it has the id. */
export const usersOf = (monitors: Iterable<MonitorEntry>, id: string) => {
  const mentions = ({ stored: { definition } }: MonitorEntry) =>
    JSON.stringify([definition.selector, definition.predicate, definition.gate]).includes(id)
  const users = [...monitors].filter((entry) =>
    Result.isSuccess(entry.active) ? usesOf(entry).some(({ list }) => list === id) : mentions(entry),
  )
  return {
    monitors: users.map(({ stored }) => stored.definition.id),
    networks: [...new Set(users.map(({ stored }) => stored.definition.network))],
    uses: users.flatMap(usesOf).filter(({ list }) => list === id),
  }
}

export const addressFormatsOf = (plugins: Plugins["Service"]): ReadonlyArray<AddressFormat> => [
  ...new Set(plugins.reports.flatMap(({ name }) => plugins.source(name)?.address ?? [])),
]

/** Says where in its seed or definition each problem of a list is. */
export type Locate = (problems: ReadonlyArray<Problem>) => ReadonlyArray<Problem>

export interface ListContext {
  readonly catalog: Catalog
  readonly plugins: Plugins["Service"]
  readonly isStrict: boolean
}

/**
 * Checks a list against the stored monitors and those that are put with it, and returns the change to store. Unless the
 * check is strict, the list is a seed, and its tolerated problems are logged: their case is lost once they are stored.
 */
export const checkList = Effect.fnUntraced(function* (
  { catalog, plugins, isStrict }: ListContext,
  put: ReadonlyArray<MonitorEntry>,
  input: unknown,
  locate?: Locate,
): Effect.fn.Return<Result.Result<ListChange, ReadonlyArray<Problem>>> {
  const { fields, problems: wrong } = decodeDefinition(ListDefinition, input)
  const { id = "", values = [] } = fields
  const monitors = new Map([...catalog.monitors, ...put.map((entry) => [entry.stored.definition.id, entry] as const)])
  const { networks, uses } = usersOf(monitors.values(), id)
  const list = catalog.lists.all.get(id)
  const rules = { uses, addresses: addressFormatsOf(plugins), stored: isStrict ? list : undefined }
  const found = [...wrong, ...(yield* checkValues("values", values, rules))]
  const problems = refusalsOf(found, isStrict)
  if (problems.length > 0) return Result.fail(problems)
  for (const { path, message } of locate?.(found) ?? under(`list ${id}`, found))
    yield* Effect.logWarning(`${path}: ${message}`)
  const isSeed = !isStrict
  const changed = yield* difference(list ?? new List(), values, isSeed)
  return Result.succeed({ id, ...changed, networks: list === undefined ? [] : networks, isNew: !list, isSeed })
})

const misfitsOf = Effect.fnUntraced(function* (list: List, use: ListUse, removed: ReadonlySet<string>) {
  const problems: Array<Problem> = []
  yield* inTurns(list.changedAfter(0), (index) => {
    if (problems.length === MAX_MISFITS || !list.isMember(index)) return
    const value = list.values.at(index)
    const expected = removed.has(value) ? null : use.check!(value)
    if (expected !== null) problems.push(misfitProblem(use, value, expected))
  })
  return problems
})

/** Checks that the stored members of a monitor's lists fit it, apart from those that `changes` remove. */
const checkMembers = Effect.fnUntraced(function* (
  catalog: Catalog,
  monitor: MonitorEntry,
  changes: ReadonlyArray<ListChange>,
) {
  const problems: Array<Problem> = []
  for (const use of usesOf(monitor)) {
    const list = catalog.lists.all.get(use.list)
    if (list === undefined || use.check === undefined) continue
    const isChecked = usersOf(catalog.monitors.values(), use.list).uses.some(({ check }) => check === use.check)
    if (isChecked) continue
    problems.push(...(yield* misfitsOf(list, use, new Set(changes.find(({ id }) => id === use.list)?.remove))))
  }
  return problems
})

/** Checks the lists of a set of definitions, and the lists that its monitors use. */
export const checkLists = Effect.fnUntraced(function* (
  context: ListContext,
  inputs: ReadonlyArray<unknown>,
  monitors: ReadonlyArray<MonitorEntry>,
  locators: ReadonlyArray<Locate>,
) {
  const { catalog, isStrict } = context
  const users = monitors.filter((monitor) => usesOf(monitor).length > 0)
  if (inputs.length + users.length > 0) yield* catalog.lists.sync
  const changes: Array<ListChange> = []
  const ofLists = new Map<number, ReadonlyArray<Problem>>()
  const ids = new Set(inputs.map((input) => (Predicate.hasProperty(input, "id") ? input.id : undefined)))
  for (const [index, input] of inputs.entries()) {
    const checked = yield* checkList(context, monitors, input, locators[index])
    if (Result.isSuccess(checked)) changes.push(checked.success)
    else ofLists.set(index, checked.failure)
  }
  const ofMonitors = new Map<string, ReadonlyArray<Problem>>()
  for (const monitor of users) {
    const missing = usesOf(monitor)
      .filter(({ list }) => !catalog.lists.all.has(list) && !ids.has(list))
      .map(({ list, path }) => ({ path, message: `there is no list "${list}"; create it with putList or in lists/` }))
    const problems = Array.dedupe([...missing, ...(yield* checkMembers(catalog, monitor, changes))])
    const { definition, matchRevision } = monitor.stored
    const isChanged = catalog.monitors.get(definition.id)?.stored.matchRevision !== matchRevision
    if (isStrict && isChanged && problems.length === 0)
      problems.push(...Result.getOrThrow(monitor.active).compiled.lists!.misfits())
    if (problems.length > 0) ofMonitors.set(definition.id, problems)
  }
  return { changes, ofLists, ofMonitors }
})
