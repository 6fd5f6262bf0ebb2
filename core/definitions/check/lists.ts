import { Array, Effect, Predicate, Result } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { checkValues, difference, type MonitorUse } from "../../flow/lists/changes.ts"
import { List } from "../../flow/lists/list.ts"
import { misfitProblem } from "../../flow/lists/monitor-lists.ts"
import type { AddressFormat } from "../../model/fields.ts"
import type { ListUse } from "../../model/lists.ts"
import type { Problem } from "../../model/problem.ts"
import { ListDefinition } from "../../model/resource.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import { decodeDefinition } from "../input/decode-definition.ts"

const MAX_MISFITS = 5

const usesOf = ({ stored, active }: MonitorEntry): ReadonlyArray<MonitorUse> =>
  Result.isSuccess(active)
    ? (active.success.compiled.lists?.uses.map((use) => ({ ...use, monitor: stored.definition.id })) ?? [])
    : []

/** The ids of the lists by which a monitor matches now. A disabled one has none. */
export const listsInUseBy = (monitor: MonitorEntry): ReadonlySet<string> =>
  new Set(monitor.stored.definition.enabled ? usesOf(monitor).map(({ list }) => list) : [])

/** Whether a monitor that is not compiled names a list in quotes, in its selector or in an expression. */
export const mayUseList = (definition: object, list: string): boolean =>
  new RegExp(`["']${RegExp.escape(list)}\\\\?["']`).test(JSON.stringify(definition))

const partiesIn = ({ active }: MonitorEntry) => Result.getOrUndefined(active)?.compiled.lists?.parties

const hasRecipients = (entry: MonitorEntry) => [...(partiesIn(entry)?.values() ?? [])].includes("recipients")

const networkOf = ({ stored }: MonitorEntry): string => stored.definition.network

/**
 * Indexes monitors by the lists that they use. One that does not compile here may compile in another process, so it
 * counts if its definition contains the list's id.
 */
export const usersAmong = (catalog: Catalog, monitors: Iterable<MonitorEntry> = catalog.monitors.values()) => {
  const all = [...monitors]
  const byList = Map.groupBy(
    all.flatMap((entry) => usesOf(entry).map((use) => ({ use, entry }))),
    ({ use }) => use.list,
  )
  const broken = all
    .filter(({ active }) => Result.isFailure(active))
    .map((entry) => {
      const { selector, predicate, gate } = entry.stored.definition
      return { entry, text: JSON.stringify([selector, predicate, gate]) }
    })
  const withRecipients = new Set(all.filter(hasRecipients).map(networkOf))
  return (id: string) => {
    const found = byList.get(id) ?? []
    const entries = [...found, ...broken.filter(({ text }) => text.includes(id))].map(({ entry }) => entry)
    // An address may move to or from a list while that has no monitor. One that comes later must know when that was.
    if (entries.length === 0)
      return { monitors: [], networks: [...withRecipients], recordsHeadOn: [...withRecipients], uses: [] }
    const users = entries.map(({ stored }) => stored.definition)
    const withPayments = entries.filter(
      ({ active }) => Result.isFailure(active) || active.success.compiled.lists!.hasPayments,
    )
    // A recipient may be moving to or from a ledger on another network of the chain.
    const paidOn = new Set(entries.filter((entry) => partiesIn(entry)?.get(id) === "recipients").map(networkOf))
    const siblings = [...paidOn].flatMap((network) => catalog.siblingsOf(network))
    return {
      monitors: [...new Set(users.map((user) => user.id))],
      networks: [...new Set(users.map(({ network }) => network))],
      recordsHeadOn: [
        ...new Set([...withPayments.map(networkOf), ...siblings.filter((other) => withRecipients.has(other))]),
      ],
      uses: found.map(({ use }) => use),
    }
  }
}

export const addressFormatsOf = (plugins: Plugins["Service"]): ReadonlyArray<AddressFormat> => [
  ...new Set(plugins.reports.flatMap(({ name }) => plugins.source(name)?.address ?? [])),
]

export interface ListContext {
  readonly catalog: Catalog
  readonly plugins: Plugins["Service"]
  readonly isSeed: boolean
}

/** Checks a list against the monitors that use it, and returns the change to store. */
export const checkList = Effect.fnUntraced(function* (
  { catalog, plugins, isSeed }: ListContext,
  usersOf: ReturnType<typeof usersAmong>,
  input: unknown,
): Effect.fn.Return<Result.Result<ListChange, ReadonlyArray<Problem>>> {
  const { fields, problems: wrong } = decodeDefinition(ListDefinition, input)
  const { id = "", values = [] } = fields
  const { networks, recordsHeadOn, uses } = usersOf(id)
  const list = catalog.lists.all.get(id)
  const rules = { uses, addresses: addressFormatsOf(plugins), stored: list, isSeed }
  const problems = [...wrong, ...(yield* checkValues("values", values, rules))]
  if (problems.length > 0) return Result.fail(problems)
  const changed = yield* difference(list ?? new List(), values, isSeed)
  return Result.succeed({
    id,
    ...changed,
    networks: list === undefined ? [] : networks,
    recordsHeadOn,
    isNew: !list,
    isSeed,
  })
})

type Check = NonNullable<ListUse["check"]>

const misfitsOf = Effect.fnUntraced(function* (list: List, check: Check, removed: ReadonlySet<string>) {
  const misfits: Array<string> = []
  yield* forEachYielding(list.changedAfter(0), (index) => {
    if (misfits.length === MAX_MISFITS || !list.isMember(index)) return
    const value = list.values.at(index)
    if (!removed.has(value) && check(value) !== null) misfits.push(value)
  })
  return misfits
})

/** Checks that the stored members of a monitor's lists fit it, apart from those that `changes` remove. */
const makeMemberCheck = (catalog: Catalog, changes: ReadonlyArray<ListChange>) => {
  /** Whether a stored monitor has this check on the list, so that the members are known to pass it. */
  const isStored = (list: string, check: ListUse["check"]) =>
    catalog.totals.values().some(({ listChecks }) => listChecks.get(list)?.has(check))
  const removals = new Map(changes.map(({ id, remove }) => [id, remove]))
  /** The members that fail, by list and check. Monitors with the same check share the result. */
  const known = new Map<string, Map<ListUse["check"], ReadonlyArray<string>>>()
  return Effect.fnUntraced(function* (monitor: MonitorEntry, kind: "check" | "checkStrictly") {
    const problems: Array<Problem> = []
    for (const use of usesOf(monitor)) {
      const { list: id, [kind]: check } = use
      const list = catalog.lists.all.get(id)
      if (list === undefined || check === undefined || isStored(id, check)) continue
      const ofList = known.get(id) ?? new Map<ListUse["check"], ReadonlyArray<string>>()
      const misfits = ofList.get(check) ?? (yield* misfitsOf(list, check, new Set(removals.get(id))))
      known.set(id, ofList.set(check, misfits))
      problems.push(...misfits.map((value) => misfitProblem(use, value, check(value)!)))
    }
    return problems
  })
}

/** Checks the lists of a set of definitions, and the lists that its monitors use. */
export const checkLists = Effect.fnUntraced(function* (
  context: ListContext & { readonly deletedMonitors: ReadonlySet<string> },
  inputs: ReadonlyArray<unknown>,
  monitors: ReadonlyArray<MonitorEntry>,
) {
  const { catalog } = context
  const users = monitors.filter((monitor) => usesOf(monitor).length > 0)
  const changes: Array<ListChange> = []
  const ofLists = new Map<number, ReadonlyArray<Problem>>()
  const ofMonitors = new Map<string, ReadonlyArray<Problem>>()
  if (inputs.length + users.length === 0) return { changes, ofLists, ofMonitors }
  yield* catalog.lists.sync
  const put = monitors.map((entry) => [entry.stored.definition.id, entry] as const)
  const future = new Map(inputs.length === 0 ? [] : [...catalog.monitors, ...put])
  for (const id of context.deletedMonitors) future.delete(id)
  const usersOf = usersAmong(catalog, future.values())
  const ids = new Set(inputs.map((input) => (Predicate.hasProperty(input, "id") ? input.id : undefined)))
  for (const [index, input] of inputs.entries()) {
    const checked = yield* checkList(context, usersOf, input)
    if (Result.isSuccess(checked)) changes.push(checked.success)
    else ofLists.set(index, checked.failure)
  }
  const checkMembers = makeMemberCheck(catalog, changes)
  for (const monitor of users) {
    const missing = usesOf(monitor)
      .filter(({ list }) => !catalog.lists.all.has(list) && !ids.has(list))
      .map(({ list, path, span }) => ({
        path,
        message: `there is no list "${list}"; create the list first`,
        ...span,
      }))
    const problems = Array.dedupe([...missing, ...(yield* checkMembers(monitor, "check"))])
    const { definition, matchRevision } = monitor.stored
    const isChanged = catalog.monitors.get(definition.id)?.stored.matchRevision !== matchRevision
    // `misfits` is cached, but does not know which members the set removes.
    if (isChanged && problems.length === 0 && Result.getOrThrow(monitor.active).compiled.lists!.misfits().length > 0)
      problems.push(...Array.dedupe(yield* checkMembers(monitor, "checkStrictly")))
    if (problems.length > 0) ofMonitors.set(definition.id, problems)
  }
  return { changes, ofLists, ofMonitors }
})
