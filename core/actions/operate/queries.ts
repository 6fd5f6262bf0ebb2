import { Clock, Effect, type Stream } from "effect"
import { makeViewsOf, type ViewsOf } from "./delivery-view.ts"
import { ActionNotFound, DeliveryNotFound, InvalidCursor } from "../error.ts"
import { type Credits, readCredits } from "../repair/credits.ts"
import { type AppliedMatch, appliedMatches } from "./applied-matches.ts"
import { callKey, deliveryKey } from "../model/keys.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { cursorsOf, idsIn, interleave } from "./newest-first.ts"
import { typeOf } from "../subscribers/registry.ts"
import { readCalls, type RecordedCall } from "../store/calls.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import {
  ABOVE_ALL,
  countDeliveries,
  type DeliveryCount,
  type DeliveryFilter,
  type DeliveryRow,
  deliveryStates,
  type DeliveryState,
  readActions,
  readDeliveries,
  readDeliveriesOfMatch,
  readDelivery,
} from "../store/views.ts"
import { findStuck } from "./delivery-faults.ts"
import type { ProcessParts } from "../subscribers/parts.ts"
import { isCurrent } from "../model/announcement.ts"
import type { ActionInForce, Subscriptions } from "../model/subscriptions.ts"
import type {
  ActionView,
  CallView,
  DeliveriesFilter,
  DeliveriesRequest,
  DeliveryPage,
  DeliveryView,
  KnownAction,
} from "./views.ts"

const LIMIT = { usual: 100, most: 1_000 }

/** How many deliveries in each store tell the event types of an action that no process has. */
const SAMPLED = 25

const callView = (delivery: string, { place, operation, state, key, givenKey, sentAt }: RecordedCall): CallView => ({
  place,
  operation,
  key: key ?? givenKey ?? callKey(delivery, place),
  state: state === "intent" || state === "done" ? state : "failed",
  sentAt,
})

export type ListError = ActionNotFound | InvalidCursor | StoreFailed

/** The read operations for operators. */
export interface Queries {
  readonly list: (request?: DeliveriesRequest) => Effect.Effect<DeliveryPage, ListError>
  readonly get: (id: string) => Effect.Effect<DeliveryView, DeliveryNotFound | StoreFailed>
  /** Counts the deliveries that match a filter, up to 10,000 per action, state and store. */
  readonly count: (filter?: DeliveriesFilter) => Effect.Effect<number, ActionNotFound | StoreFailed>
  /** Counts all deliveries by store, action and state, with the same cap as `count`. */
  readonly counts: Effect.Effect<ReadonlyArray<DeliveryCount & { readonly store: string }>, StoreFailed>
  /** The recorded calls, by delivery id. */
  readonly calls: (
    deliveries: ReadonlyArray<Pick<DeliveryView, "id" | "store" | "event" | "action">>,
  ) => Effect.Effect<ReadonlyMap<string, ReadonlyArray<CallView>>, StoreFailed>
  /** The actions with their delivery counts in these states, with the same cap as `count`. */
  readonly overview: (states?: ReadonlyArray<DeliveryState>) => Effect.Effect<ReadonlyArray<ActionView>, StoreFailed>
  /** The actions of all processes, and those that only have deliveries, each with its event types. */
  readonly known: Effect.Effect<ReadonlyArray<KnownAction>, StoreFailed>
  /** The actions that need an operator, for example because they keep failing. */
  readonly stuck: Effect.Effect<ReadonlyArray<StuckAction>, StoreFailed>
  /** The matches that an action has applied and not reverted, and then those under names that it may have had before. */
  readonly applied: (action: string) => Stream.Stream<AppliedMatch, ActionNotFound | StoreFailed>
  /** What an action has applied for these ids of matches or payments, as `blockFates` takes it. */
  readonly credits: (action: string, ids: ReadonlyArray<string>) => Effect.Effect<Credits, StoreFailed>
}

/** A delivery and the store that holds it. */
export interface LocatedDelivery {
  readonly store: Store
  readonly row: DeliveryRow
}

/** The part of a request that one store serves. */
export interface Part {
  readonly store: Store
  readonly filter: DeliveryFilter
  readonly afterPk: number
}

interface PartsRequest extends Omit<DeliveriesFilter, "state"> {
  readonly states?: ReadonlyArray<DeliveryState>
  readonly after?: string | null
}

/** The read operations for operators, with the further lookups that the commands need. */
export interface InternalQueries extends Queries {
  readonly viewsOf: ViewsOf
  readonly find: (id: string) => Effect.Effect<LocatedDelivery, DeliveryNotFound | StoreFailed>
  readonly parts: (request: PartsRequest) => Effect.Effect<ReadonlyArray<Part>, ListError>
}

export const parseId = (id: string): { readonly store: string; readonly pk: number } | null => {
  const [, store, pk] = /^(.+):(\d{1,15})$/.exec(id) ?? []
  return store === undefined ? null : { store, pk: Number(pk) }
}

const countsOf = (of: ReadonlyArray<Store>, states: ReadonlyArray<DeliveryState>, actions: ReadonlyArray<string>) =>
  Effect.map(
    Effect.forEach(of, (store) =>
      Effect.map(
        store.read("count deliveries", (session) => countDeliveries(session, { states, actions })),
        (counts) => counts.map((count) => ({ store: store.name, ...count })),
      ),
    ),
    (all) => all.flat(),
  )

/** The actions of other processes that get events. The first announcement is that of this process. */
const othersIn = (all: ReadonlyArray<Subscriptions>) =>
  all.flatMap(({ actions, announcements }) => actions.filter(({ process }) => process !== announcements[0]))

/** Makes the queries over the stores. */
export const makeQueries = (sources: ProcessParts): InternalQueries => {
  const { stores, written, registry, subscriptionsIn } = sources
  const viewsOf = makeViewsOf(written, registry)

  const find = Effect.fnUntraced(function* (id: string) {
    const place = parseId(id)
    const store = stores.find(({ name }) => name === place?.store)
    if (place === null || store === undefined) return yield* new DeliveryNotFound({ id })
    const row = yield* store.read("read a delivery", (session) => readDelivery(session, place.pk))
    if (row === null) return yield* new DeliveryNotFound({ id })
    return { store, row }
  })

  /** The declared actions, followed by those that only have stored deliveries. */
  const actionNames = Effect.map(
    Effect.forEach(stores, (store) => store.read("read actions", readActions)),
    (kept) => [...new Set([...registry.declared.map(({ name }) => name), ...kept.flat().toSorted()])],
  )

  const subscriptions = Effect.forEach(stores, subscriptionsIn)
  const announced = Effect.map(subscriptions, othersIn)

  const namesWith = (others: ReadonlyArray<ActionInForce>) =>
    Effect.map(actionNames, (names) => [...new Set([...names, ...others.map(({ name }) => name).toSorted()])])

  const typesDeliveredTo = Effect.fnUntraced(function* (action: string) {
    const rows = yield* Effect.forEach(stores, (store) =>
      store.read("list deliveries", (session) =>
        readDeliveries(session, { actions: [action] }, ABOVE_ALL, SAMPLED, "newest"),
      ),
    )
    return rows.flat().map(({ type }) => type)
  })

  const otherNamesOf = (name: string): Pick<ActionView, "otherNames"> => {
    const otherNames = registry.actions.has(name) ? registry.namesOf(name).filter((other) => other !== name) : []
    return otherNames.length === 0 ? {} : { otherNames }
  }

  const declarationOf = (name: string): Omit<ActionView, "counts"> => ({
    name,
    declared: registry.actions.has(name),
    ...otherNamesOf(name),
    subscriptions: (registry.actions.get(name)?.on ?? []).map((one) => ({
      type: typeOf(one),
      version: one.version,
      monitor: one.kind === "match" ? one.monitor : null,
    })),
  })

  const describe = Effect.fnUntraced(function* (name: string, all: ReadonlyArray<Subscriptions>) {
    const releases = othersIn(all).filter((one) => one.name === name)
    const subscribed = [
      ...(registry.actions.get(name)?.on.map(typeOf) ?? []),
      ...releases.flatMap(({ types }) => types),
    ]
    const eventTypes = new Set(subscribed.length > 0 ? subscribed : yield* typesDeliveredTo(name))
    const now = yield* Clock.currentTimeMillis
    const elsewhere = releases.some(({ process }) => isCurrent(process, now))
    const formerMonitors = registry.formerMonitorsOf(name)
    return {
      ...declarationOf(name),
      ...(formerMonitors.length > 0 && { formerMonitors }),
      elsewhere,
      ...(elsewhere && releases.every(({ process }) => process.state !== "running") && { stopped: true }),
      ...(all[0]!.retired.has(name) && { retired: true }),
      eventTypes: [...eventTypes].toSorted(),
    } satisfies KnownAction
  })

  const parts: InternalQueries["parts"] = Effect.fnUntraced(function* ({
    states,
    action,
    matchId,
    store: only,
    after = null,
  }) {
    const among = stores.filter(({ name }) => only === undefined || name === only)
    if (among.length === 0) {
      const known = stores.map(({ name }) => name)
      return yield* new ActionNotFound({ what: "event store", name: only!, known })
    }
    const place = after === null ? null : parseId(after)
    const begin = place === null ? 0 : among.findIndex(({ name }) => name === place.store)
    if (begin < 0 || (place === null && after !== null)) return yield* new InvalidCursor({ after: after! })
    const actions = yield* actionsIn(action, states)
    const filter = {
      matchId,
      ...(states === undefined ? {} : { states }),
      ...(actions === undefined ? {} : { actions }),
    }
    return among.slice(begin).map((store) => ({ store, filter, afterPk: store.name === place?.store ? place.pk : 0 }))
  })

  /** The actions to filter by. Undefined if no filter is needed. */
  const actionsIn = Effect.fnUntraced(function* (
    action: string | undefined,
    states: ReadonlyArray<DeliveryState> | undefined,
  ): Effect.fn.Return<ReadonlyArray<string> | undefined, ActionNotFound | StoreFailed> {
    if (action === undefined) return states === undefined ? undefined : yield* actionNames
    if (registry.actions.has(action)) return [action]
    const known = yield* Effect.flatMap(announced, namesWith)
    if (known.includes(action)) return [action]
    return yield* new ActionNotFound({ what: "action", name: action, known })
  })

  const readOldest = Effect.fnUntraced(function* (request: PartsRequest, size: number) {
    const found: Array<DeliveryView> = []
    for (const { store, filter, afterPk } of yield* parts(request)) {
      const rows = yield* store.read("list deliveries", (session) =>
        readDeliveries(session, filter, afterPk, size - found.length),
      )
      found.push(...(yield* viewsOf(store, rows)))
      if (found.length >= size) break
    }
    return found
  })

  const readNewest = Effect.fnUntraced(function* ({ after = null, ...request }: PartsRequest, size: number) {
    const among = yield* parts(request)
    const places = idsIn(after).map(parseId)
    if (!places.every((place) => among.some(({ store }) => store.name === place?.store)))
      return yield* new InvalidCursor({ after: after! })
    const pages = yield* Effect.forEach(among, ({ store, filter }) => {
      const below = places.find((place) => place?.store === store.name)?.pk ?? ABOVE_ALL
      return store
        .read("list deliveries", (session) => readDeliveries(session, filter, below, size, "newest"))
        .pipe(Effect.flatMap((rows) => viewsOf(store, rows)))
    })
    return interleave(pages)
  })

  const list = Effect.fn("Actions.list")(function* ({
    state,
    limit = LIMIT.usual,
    newestFirst = false,
    ...rest
  }: DeliveriesRequest = {}) {
    const most = Math.min(Math.max(limit, 1), LIMIT.most)
    const request = { ...rest, ...(state === undefined ? {} : { states: [state] }) }
    // Read one extra row to see whether there is a next page.
    const found = yield* (newestFirst ? readNewest : readOldest)(request, most + 1)
    const deliveries = found.slice(0, most)
    return { deliveries, next: found.length > most ? cursorsOf({ ...rest, newestFirst }, deliveries).at(-1)! : null }
  })

  return {
    viewsOf,
    find,
    parts,
    list,
    get: Effect.fnUntraced(function* (id) {
      const { store, row } = yield* find(id)
      return (yield* viewsOf(store, [row]))[0]!
    }),
    known: Effect.gen(function* () {
      const all = yield* subscriptions
      return yield* Effect.forEach(yield* namesWith(othersIn(all)), (name) => describe(name, all))
    }),
    count: Effect.fn("Actions.count")(function* ({ state, ...filter }: DeliveriesFilter = {}) {
      const states = state === undefined ? deliveryStates : [state]
      const found = yield* Effect.catchTag(parts({ ...filter, states }), "InvalidCursor", Effect.die)
      const { matchId } = filter
      if (matchId !== undefined) {
        const rows = yield* Effect.forEach(found, (part) =>
          part.store.read("count deliveries", (session) => readDeliveriesOfMatch(session, matchId, part.filter)),
        )
        return rows.flat().length
      }
      const counts = yield* countsOf(
        found.map(({ store }) => store),
        states,
        found[0]?.filter.actions ?? [],
      )
      return counts.reduce((sum, { deliveries }) => sum + deliveries, 0)
    }),
    counts: Effect.flatMap(actionNames, (names) => countsOf(stores, deliveryStates.toSorted(), names.toSorted())),
    calls: Effect.fn("Actions.calls")(function* (deliveries) {
      const ids = new Map(
        deliveries.map(({ id, store, event, action }) => [
          deliveryKey(store, { pk: parseId(id)!.pk, event, action }),
          id,
        ]),
      )
      const rows = yield* written.read("read calls", (session) => readCalls(session, [...ids.keys()]))
      return new Map([...rows].map(([key, calls]) => [ids.get(key)!, calls.map((call) => callView(key, call))]))
    }),
    stuck: Effect.flatMap(actionNames, (names) => findStuck(names, sources)),
    applied: (action) => appliedMatches(written, registry, action),
    credits: (action, ids) => readCredits(written, registry, action, ids),
    overview: Effect.fn("Actions.overview")(function* (states = deliveryStates) {
      const names = yield* actionNames
      const counts = Map.groupBy(yield* countsOf(stores, states, names), ({ action }) => action)
      return names.map((name) => ({ ...declarationOf(name), counts: counts.get(name) ?? [] }))
    }),
  }
}
