import { Effect, Iterable, Predicate, Result, Schema } from "effect"
import { firstFew } from "../../base/text.ts"
import { joined } from "../../definitions/catalog/monitor-errors.ts"
import { EMPTY_SET } from "../../definitions/check/definitions.ts"
import { addressFormatsOf, checkList, usersAmong } from "../../definitions/check/lists.ts"
import { Conflict, NotFound, Refused, revisionConflict } from "../../definitions/error.ts"
import { NOTHING_DELETED } from "../../definitions/seeds/prune.ts"
import { logPaymentRisks, paymentRisks } from "../../definitions/warnings/payment-risks.ts"
import type { NetworkView } from "../../definitions/views.ts"
import type { PutInputs } from "../../definitions/input/put-inputs.ts"
import { checkValues, readValue } from "../../flow/lists/changes.ts"
import type { List } from "../../flow/lists/list.ts"
import { firstProblems, MAX_PROBLEMS, type Problem } from "../../model/problem.ts"
import { ListValues, ResourceId } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { StorageError } from "../../storage/error.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import { Storage } from "../../storage/storage.ts"
import { currentHead } from "./current-head.ts"
import { Engine } from "../../runtime/engine/engine.ts"

/** A list. Its functions answer for the time of their call. */
export interface ListSummary {
  readonly id: string
  readonly count: number
  readonly revision: string
  /** Only in the result of a change: how it puts payments at risk. */
  readonly warning?: string
  readonly contains: (value: string) => boolean
  /** The members in the order in which they were first added; null if the list never had the value `after`. */
  readonly values: (page?: { readonly first?: number; readonly after?: string }) => ReadonlyArray<string> | null
}

const ListEdit = Schema.Struct({
  add: Schema.optional(ListValues),
  remove: Schema.optional(ListValues),
  /**
   * The added values also count for the events from this time on, even if they were already listed. Their matches are
   * delivered in the background, once each and out of chain order. A match that a sink may already have is not sent, and a
   * fault shows the backfill that sends it.
   *
   * It uses each monitor's current definition, and skips disabled monitors, `state` selectors and pending transactions. It
   * reaches back only to the network's start, or for an `edge` or `absence` gate to the monitor's `effectiveFrom`.
   */
  since: Schema.optional(
    Schema.Date.check(Schema.makeFilter((date) => date.getTime() >= 0 || "expected a time after 1970")),
  ),
  /**
   * With true, the whole change counts only after each network's current head. With false, it counts in all unread blocks.
   * The default is like false, except for payment monitors: their removed recipients and senders keep the blocks already
   * mined, and the payments that a removal decides about are set aside. With either value, the removal is your own decision,
   * so nothing is set aside for it. That also works for a value that has already left.
   *
   * With true, the call fails if no node tells the head. If the head is block 100, a removed address counts through block
   * 100, and an added one from 101. Restarts, reorgs, rewinds and backfills keep that boundary. Queries of the list, pending
   * transactions, `http-json` sources and `absence` gates still see the change at once.
   */
  afterHead: Schema.optional(Schema.Boolean),
  /**
   * A list that the removed values join in the same block.
   *
   * If you move an address with two calls instead, a payment that is read between them is set aside or counts for both
   * lists. Across two networks, giving `afterHead` to only one of the calls can credit a waiting deposit twice.
   */
  moveTo: Schema.optional(ResourceId),
})
/** The values that `Resources.changeList` adds to a list and removes from it, and from when the change counts. */
export type ListEdit = typeof ListEdit.Encoded

type PutList = Effect.Effect<ListSummary, Refused | Conflict | StorageError>

export interface ListCommands {
  readonly lists: Effect.Effect<ReadonlyArray<ListSummary>, StorageError>
  /** Creates a list from `{ id, values }`, or replaces its members. */
  readonly putList: {
    /** Creates or replaces the list. The input is checked when the call runs. */
    (input: PutInputs["list"], options?: { readonly ifRevision?: string }): PutList
    (input: unknown, options?: { readonly ifRevision?: string }): PutList
  }
  /**
   * Adds values to a list and removes others, in one transaction. It is safe to repeat.
   *
   * If a payment monitor uses the list, the call waits up to 5 seconds for the chain's head, up to which a removed address
   * still counts. Without an answer it succeeds, and the payments in the blocks that are in doubt are set aside.
   *
   * If a reorg or rewind makes a network reread blocks from before the change, an added value matches in all of them, and a
   * removed value in those before its removal. While a network catches up, an `absence` gate can report an added value as
   * silent.
   *
   * @example
   * ```ts
   * import { Effect } from "effect"
   * import { Resources } from "blockwatcher"
   *
   * const program = Effect.gen(function* () {
   *   const resources = yield* Resources
   *   yield* resources.changeList("customers", { add: ["0x70997970C51812dc3A010C7d01b50e0d17dc79C8"] })
   * })
   * ```
   */
  readonly changeList: (
    id: string,
    edit: ListEdit,
  ) => Effect.Effect<ListSummary, Refused | Conflict | NotFound | StorageError>
  /** Deletes a list. It fails with `Conflict` while a monitor uses the list, or a former one still reads blocks with it. */
  readonly deleteList: (id: string) => Effect.Effect<void, Conflict | NotFound | StorageError>
}

const summaryOf = (id: string, list: List): ListSummary => ({
  id,
  count: list.count,
  revision: String(list.revision),
  contains: (value) => list.has(readValue(value)),
  values: ({ first = Infinity, after } = {}) => {
    const last = after === undefined ? -1 : list.values.indexOf(readValue(after))
    if (after !== undefined && last === -1) return null
    return [...Iterable.take(list.members(last), first)]
  },
})

const contradictionOf = (id: string, { since, afterHead = false, moveTo }: ListEdit): Problem | null => {
  if (afterHead && since !== undefined)
    return { path: "since", message: "it cannot be combined with afterHead; make two changes" }
  return moveTo === id ? { path: "moveTo", message: "expected another list" } : null
}

const quoted = (values: ReadonlyArray<string>): string => firstFew(values, MAX_PROBLEMS, (value) => `'${value}'`)

/** Whether payments are set aside because a value has left a list. */
const isRemembered = (list: List, value: string): boolean =>
  list.rememberedRemovals(list.values.indexOf(value)).length > 0

const hasEffect = ({ isNew, add, remove }: ListChange): boolean => isNew || add.length + remove.length > 0

const networksOf = (changes: ReadonlyArray<ListChange>): ReadonlySet<string> =>
  new Set(changes.filter(hasEffect).flatMap(({ networks }) => networks))

export const makeListCommands = Effect.fnUntraced(function* (
  networkViews: Effect.Effect<ReadonlyArray<NetworkView>, StorageError>,
): Effect.fn.Return<ListCommands, never, Engine | Storage | Plugins> {
  const engine = yield* Engine
  const plugins = yield* Plugins
  const { catalog } = engine
  const { all } = catalog.lists
  const storage = yield* Storage
  const sync = Effect.provideService(catalog.lists.sync, Storage, storage)

  const known = Effect.fnUntraced(function* (id: string) {
    yield* sync
    return all.get(id) ?? (yield* new NotFound({ resource: `list "${id}"`, known: [...all.keys()] }))
  })

  /** Stores changes in one transaction, and returns the list of the first. */
  const store = Effect.fnUntraced(function* (changes: ReadonlyArray<ListChange>) {
    const { id } = changes[0]!
    const risks = paymentRisks(engine, { ...EMPTY_SET, lists: changes }, NOTHING_DELETED)
    if (changes.some(hasEffect)) yield* engine.changeLists({ lists: changes })
    yield* logPaymentRisks(risks)
    const list = all.get(id) ?? (yield* new Conflict({ reason: `another process has just deleted list "${id}"` }))
    const warning = joined(risks.map(({ text }) => text))
    return { ...summaryOf(id, list), ...(warning !== null && { warning }) }
  })

  const putList = Effect.fn("Resources.putList")(function* (input: unknown, ifRevision: string | undefined) {
    yield* sync
    const checked = yield* checkList({ catalog, plugins, isSeed: false }, usersAmong(catalog), input)
    if (Result.isFailure(checked)) {
      const resource = Predicate.hasProperty(input, "id") ? `list "${String(input.id)}"` : "the list"
      return yield* new Refused({ resource, problems: firstProblems(checked.failure) })
    }
    if (ifRevision === undefined) return yield* store([checked.success])
    const { id } = checked.success
    const revision = all.get(id)?.revision
    if (revision === undefined && ifRevision === "") return yield* store([checked.success])
    if (revision !== undefined && ifRevision === String(revision))
      return yield* store([{ ...checked.success, revision }])
    return yield* revisionConflict(`list "${id}"`, revision?.toString(), ifRevision)
  })

  /** Checks an edit, and returns the change of its list and, for a move, that of the other. */
  const changesOf = Effect.fnUntraced(function* (id: string, edit: ListEdit) {
    const list = yield* known(id)
    const refuse = (...problems: ReadonlyArray<Problem>) =>
      new Refused({ resource: `the change of list "${id}"`, problems })
    const decoded = decodeConfig(ListEdit, edit)
    if (Result.isFailure(decoded)) return yield* refuse(...decoded.failure)
    const contradiction = contradictionOf(id, decoded.success)
    if (contradiction !== null) return yield* refuse(contradiction)
    const { add = [], remove = [], since, afterHead, moveTo } = decoded.success
    const target = moveTo === undefined ? undefined : { id: moveTo, list: yield* known(moveTo) }
    const usersOf = usersAmong(catalog)
    const rulesOf = (id: string) => ({
      uses: usersOf(id).uses,
      addresses: addressFormatsOf(plugins),
      stored: all.get(id),
    })
    const found = [
      ...(yield* checkValues("add", add, rulesOf(id))),
      ...(yield* checkValues("remove", remove, target && rulesOf(target.id))),
    ]
    const problems = firstProblems(found)
    if (problems.length > 0) return yield* refuse(...problems)
    const added = new Set(add.map(readValue))
    const removed = [...new Set(remove.map(readValue))]
    const both = removed.filter((value) => added.has(value))
    if (both.length > 0)
      return yield* refuse({ path: "remove", message: `${quoted(both)} cannot be both added and removed` })
    const placeOf = (changed: string) => {
      const { networks, recordsHeadOn } = usersOf(changed)
      if (afterHead === undefined) return { id: changed, networks, recordsHeadOn }
      const ofBoth = new Set([...usersOf(id).networks, ...usersOf(moveTo ?? id).networks])
      return { id: changed, networks: [...ofBoth], forgets: true }
    }
    const change: ListChange = {
      ...placeOf(id),
      // `since` also applies to values that are already members.
      add: [...added].filter((value) => since !== undefined || !list.has(value)),
      remove: removed.filter((value) => list.has(value) || (afterHead !== undefined && isRemembered(list, value))),
      ...(since === undefined ? {} : { since: since.getTime() }),
      isNew: false,
      isSeed: false,
    }
    if (target === undefined) return [change]
    const joining = removed.filter((value) => !target.list.has(value))
    const strangers = joining.filter((value) => !list.has(value))
    if (strangers.length > 0) {
      return yield* refuse({
        path: "remove",
        message: `neither list holds ${quoted(strangers)}; only a member can be moved`,
      })
    }
    return [change, { ...change, ...placeOf(target.id), add: joining, remove: [] }]
  })

  const changeAfterHead = Effect.fnUntraced(function* (id: string, edit: ListEdit) {
    yield* engine.sync
    // The nodes are asked outside the lock, so that a slow one holds up no other change.
    const asked = networksOf(yield* changesOf(id, edit))
    const heads = new Map<string, number>()
    yield* Effect.forEach(
      (yield* networkViews).filter((network) => asked.has(network.id)),
      (network) => Effect.map(currentHead(engine, network), (head) => head !== null && heads.set(network.id, head)),
      { concurrency: "unbounded" },
    )
    return yield* engine.exclusively(
      Effect.gen(function* () {
        const changes = (yield* changesOf(id, edit)).map((change) => ({ ...change, heads }))
        if (networksOf(changes).isSubsetOf(asked)) return yield* store(changes)
        return yield* new Conflict({
          reason: `list "${id}" or its monitors changed while the head was read; try again`,
        })
      }),
    )
  })

  const changeList = Effect.fn("Resources.changeList")(function* (id: string, edit: ListEdit) {
    if (edit?.afterHead === true) return yield* changeAfterHead(id, edit)
    return yield* engine.exclusively(Effect.flatMap(changesOf(id, edit), store))
  })

  const takeOver = ({ id }: ListSummary) => {
    const seeds = catalog.seeds.takeOver("list", id)
    return seeds.length === 0 ? Effect.void : engine.changeLists({ seeds })
  }

  const deleteList = Effect.fn("Resources.deleteList")(function* (id: string) {
    yield* known(id)
    const { monitors } = usersAmong(catalog)(id)
    if (monitors.length > 0) {
      const reason = `list "${id}" is used by the monitors ${monitors.join(", ")}; remove it from them first`
      return yield* new Conflict({ reason })
    }
    yield* engine.requireListUnneeded(id)
    yield* engine.changeLists({ deleteLists: [id] })
    yield* Effect.logInfo(`list ${id} is deleted on request`)
  })

  // The caller hands out an address next, and a network without a start would begin after the payment. A payment
  // that is mined next must also count as later than this change.
  const { untilBoundariesFixed } = engine

  return {
    lists: Effect.map(sync, () => [...all].map(([id, list]) => summaryOf(id, list))),
    putList: (input, options) =>
      engine
        .exclusively(Effect.tap(putList(input, options?.ifRevision), takeOver))
        .pipe(Effect.tap(untilBoundariesFixed)),
    changeList: (id, edit) => Effect.tap(changeList(id, edit), untilBoundariesFixed),
    deleteList: (id) => engine.exclusively(deleteList(id)),
  }
})
