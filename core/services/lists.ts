import { Effect, Predicate, Result, Schema } from "effect"
import { firstFew } from "../base/text.ts"
import { addressFormatsOf, checkList, usersAmong } from "../definitions/check-lists.ts"
import { Conflict, NotFound, Refused, revisionConflict } from "../definitions/error.ts"
import { checkValues, readValue } from "../lists/changes.ts"
import type { List } from "../lists/list.ts"
import { firstProblems, MAX_PROBLEMS, refusalsOf } from "../model/problem.ts"
import { ListValues } from "../model/resource.ts"
import { decodeConfig } from "../plugin/decode-config.ts"
import { Plugins } from "../plugin/registry.ts"
import type { StorageError } from "../storage/error.ts"
import type { ListChange } from "../storage/operations/lists.ts"
import { Storage } from "../storage/storage.ts"
import { Engine } from "./engine.ts"

/** A list. Its functions answer for the time of their call. */
export interface ListSummary {
  readonly id: string
  readonly count: number
  readonly revision: string
  readonly contains: (value: string) => boolean
  /** The members in the order in which they were first added; null if the list never had the value `after`. */
  readonly values: (page?: { readonly first?: number; readonly after?: string }) => ReadonlyArray<string> | null
}

const ListEdit = Schema.Struct({
  add: Schema.optional(ListValues),
  remove: Schema.optional(ListValues),
  /** The added values also count for the events from this time on. */
  since: Schema.optional(
    Schema.Date.check(Schema.makeFilter((date) => date.getTime() >= 0 || "expected a time after 1970")),
  ),
})
export type ListEdit = typeof ListEdit.Type

export interface ListCommands {
  readonly lists: Effect.Effect<ReadonlyArray<ListSummary>, StorageError>
  /** Creates a list from `{ id, values }`, or replaces its members. */
  readonly putList: (
    input: unknown,
    options?: { readonly ifRevision?: string },
  ) => Effect.Effect<ListSummary, Refused | Conflict | StorageError>
  /** Adds and removes values in one transaction. It is safe to repeat. */
  readonly changeList: (
    id: string,
    edit: ListEdit,
  ) => Effect.Effect<ListSummary, Refused | Conflict | NotFound | StorageError>
  /** Fails with `Conflict` while a monitor uses the list. */
  readonly deleteList: (id: string) => Effect.Effect<void, Conflict | NotFound | StorageError>
}

const summaryOf = (id: string, list: List): ListSummary => ({
  id,
  count: list.count,
  revision: String(list.revision),
  contains: (value) => list.isMember(list.values.indexOf(readValue(value))),
  values: ({ first = Infinity, after } = {}) => {
    const last = after === undefined ? -1 : list.values.indexOf(readValue(after))
    if (after !== undefined && last === -1) return null
    const page: Array<string> = []
    for (let index = last + 1; index < list.values.size && page.length < first; index++) {
      if (list.isMember(index)) page.push(list.values.at(index))
    }
    return page
  },
})

export const makeListCommands = Effect.fnUntraced(function* (): Effect.fn.Return<
  ListCommands,
  never,
  Engine | Storage | Plugins
> {
  const engine = yield* Engine
  const plugins = yield* Plugins
  const { catalog } = engine
  const { all } = catalog.lists
  const sync = Effect.provideService(catalog.lists.sync, Storage, yield* Storage)

  const known = Effect.fnUntraced(function* (id: string) {
    yield* sync
    return all.get(id) ?? (yield* new NotFound({ resource: `list "${id}"`, known: [...all.keys()] }))
  })

  const store = Effect.fnUntraced(function* (change: ListChange) {
    const { id, isNew, add, remove } = change
    if (isNew || add.length + remove.length > 0) yield* engine.changeLists({ lists: [change] })
    const list = all.get(id) ?? (yield* new Conflict({ reason: `another process has just deleted list "${id}"` }))
    return summaryOf(id, list)
  })

  const putList = Effect.fn("Resources.putList")(function* (input: unknown, ifRevision: string | undefined) {
    yield* sync
    const checked = yield* checkList({ catalog, plugins, isStrict: true }, usersAmong(catalog.monitors.values()), input)
    if (Result.isFailure(checked)) {
      const resource = Predicate.hasProperty(input, "id") ? `list "${String(input.id)}"` : "the list"
      return yield* new Refused({ resource, problems: firstProblems(checked.failure) })
    }
    if (ifRevision === undefined) return yield* store(checked.success)
    const { id } = checked.success
    const revision = all.get(id)?.revision
    if (revision === undefined && ifRevision === "") return yield* store(checked.success)
    if (revision !== undefined && ifRevision === String(revision)) return yield* store({ ...checked.success, revision })
    return yield* revisionConflict(`list "${id}"`, revision?.toString(), ifRevision)
  })

  const changeList = Effect.fn("Resources.changeList")(function* (id: string, edit: ListEdit) {
    const list = yield* known(id)
    const resource = `the change of list "${id}"`
    const decoded = decodeConfig(ListEdit, edit)
    if (Result.isFailure(decoded)) return yield* new Refused({ resource, problems: decoded.failure })
    const { add = [], remove = [], since } = decoded.success
    const { networks, uses } = usersAmong(catalog.monitors.values())(id)
    const rules = { uses, addresses: addressFormatsOf(plugins), stored: list }
    const found = [...(yield* checkValues("add", add, rules)), ...(yield* checkValues("remove", remove))]
    const problems = firstProblems(refusalsOf(found, true))
    if (problems.length > 0) return yield* new Refused({ resource, problems })
    const [added, removed] = [new Set(add.map(readValue)), new Set(remove.map(readValue))]
    const both = [...removed].filter((value) => added.has(value))
    if (both.length > 0) {
      const message = `${firstFew(both, MAX_PROBLEMS, (value) => `'${value}'`)} cannot be both added and removed`
      return yield* new Refused({ resource, problems: [{ path: "remove", message }] })
    }
    const isMember = (value: string) => list.isMember(list.values.indexOf(value))
    return yield* store({
      id,
      // `since` also applies to values that are already members.
      add: [...added].filter((value) => since !== undefined || !isMember(value)),
      remove: [...removed].filter(isMember),
      ...(since === undefined ? {} : { since: since.getTime() }),
      networks,
      isNew: false,
      isSeed: false,
    })
  })

  const deleteList = Effect.fn("Resources.deleteList")(function* (id: string) {
    yield* known(id)
    const { monitors } = usersAmong(catalog.monitors.values())(id)
    if (monitors.length > 0) {
      const reason = `list "${id}" is used by the monitors ${monitors.join(", ")}; remove it from them first`
      return yield* new Conflict({ reason })
    }
    yield* engine.changeLists({ deleteLists: [id] })
    yield* Effect.logInfo(`list ${id} is deleted on request`)
  })

  return {
    lists: Effect.map(sync, () => [...all].map(([id, list]) => summaryOf(id, list))),
    putList: (input, options) => engine.exclusively(putList(input, options?.ifRevision)),
    changeList: (id, edit) => engine.exclusively(changeList(id, edit)),
    deleteList: (id) => engine.exclusively(deleteList(id)),
  }
})
