import { Schema } from "effect"
import { MAKES_CHANGING_CALLS, matchType } from "../../storage/events.ts"
import type { Action, Subscription } from "../define/action.ts"
import { type Reader, readerOf } from "../define/payload.ts"
import { type Subscriptions, subscriptionsOf } from "../model/subscriptions.ts"
import { eventStoreMark, retractionsOf, type Subscriber } from "../store/known-actions.ts"
import type { FormerMonitor } from "./former-monitors.ts"

/** How an action reads events of one type. */
export interface Subscribed {
  readonly subscription: Subscription
  readonly read: Reader
  readonly onlyRetractions?: boolean
}

/** A program's actions and their subscriptions. An action also runs what is stored under its other names. */
export interface Registry {
  /** The actions as the program declares them. */
  readonly declared: ReadonlyArray<Action>
  /** The actions by each of their names. */
  readonly actions: ReadonlyMap<string, Action>
  /** Each name of each action with each of its types. Sorted, so that processes lock their rows in the same order. */
  readonly known: ReadonlyArray<Subscriber>
  /** The rows that announce the event store of each name, sorted too. */
  readonly storeMarks: ReadonlyArray<Subscriber>
  /** The actions that get new events of this type. */
  readonly subscribers: (type: string) => ReadonlyArray<string>
  /** How an action reads events of a type; undefined if it does not get them. */
  readonly subscribed: (action: string, type: string) => Subscribed | undefined
  /** All names of an action, the declared one first. */
  readonly namesOf: (action: string) => ReadonlyArray<string>
  /** The monitors that an action once subscribed to. */
  readonly formerMonitorsOf: (action: string) => ReadonlyArray<string>
  /** Takes the names that other processes have given to the actions. So `pay` finishes the work of a withdrawn `payout`. */
  readonly learnNames: (subscriptions: Subscriptions) => void
}

/** The event type that a subscription receives. */
export const typeOf = (subscription: Subscription): string =>
  subscription.kind === "event" ? subscription.name : matchType(subscription.monitor)

/** Whether an action has a call that changes something at its provider, such as a payout. */
export const makesChangingCalls = ({ calls }: Action): boolean =>
  Object.values(calls).some(({ repeat }) => repeat !== "safe")

/** How an action reads the matches of a former monitor: by the first of its schemas that fits the payload. */
export const subscribedToFormer = (action: Action, monitor: string, renamedTo?: string): Subscribed => {
  const current = action.on.filter((one) => one.kind === "match" && one.monitor === (renamedTo ?? one.monitor))
  const subscription: Subscription = {
    kind: "match",
    monitor,
    version: Math.max(...current.map(({ version }) => version)),
    schema: Schema.Union(current.map(({ schema }) => schema)),
  }
  // A match may wait for its confirmations until a later start, which no longer knows of the rename.
  const onlyRetractions = renamedTo === undefined && (action.confirmations ?? 0) === 0
  return { subscription, read: readerOf(subscription), onlyRetractions }
}

const readersOf = (action: Action, former: ReadonlyArray<FormerMonitor>): ReadonlyMap<string, Subscribed> =>
  new Map([
    ...action.on.map((subscription) => [typeOf(subscription), { subscription, read: readerOf(subscription) }] as const),
    ...former.map(
      ({ monitor, renamedTo }) => [matchType(monitor), subscribedToFormer(action, monitor, renamedTo)] as const,
    ),
  ])

/** Makes the registry of actions that write to the event store named `store`. */
export const makeRegistry = (
  declared: ReadonlyArray<Action>,
  former: ReadonlyArray<FormerMonitor>,
  store: string,
): Registry => {
  const formerOf = (action: Action) => former.filter((one) => one.action === action)
  const readers = new Map(declared.map((action) => [action, readersOf(action, formerOf(action))]))
  const typesOf = (action: Action) => [
    ...Array.from(readers.get(action)!, ([type, { onlyRetractions }]) =>
      onlyRetractions ? retractionsOf(type) : type,
    ),
    ...(makesChangingCalls(action) ? [MAKES_CHANGING_CALLS] : []),
  ]
  const subscribers = Map.groupBy(
    declared.flatMap(({ name, on }) => on.map((subscription) => ({ name, type: typeOf(subscription) }))),
    ({ type }) => type,
  )
  // A name that an action has lost stays here, because one of its deliveries may be running.
  const actions = new Map<string, Action>()
  let names: ReadonlyMap<Action, ReadonlyArray<string>>
  let known: ReadonlyArray<Subscriber>

  const learnNames = (subscriptions: Subscriptions): void => {
    const owners = new Map<string, Action>()
    const sources: ReadonlyArray<(action: Action) => ReadonlyArray<string>> = [
      ({ name }) => [name],
      ({ formerly = [] }) => formerly,
      (action) => formerOf(action).flatMap(({ formerName }) => formerName ?? []),
      ({ name }) => subscriptions.namesOf(name),
    ]
    for (const namesIn of sources)
      for (const action of declared) for (const name of namesIn(action)) if (!owners.has(name)) owners.set(name, action)
    for (const [name, action] of owners) actions.set(name, action)
    names = Map.groupBy(owners.keys(), (name) => owners.get(name)!)
    known = [...owners.keys()].toSorted().flatMap((action) =>
      typesOf(owners.get(action)!)
        .toSorted()
        .map((type) => ({ action, type })),
    )
  }
  learnNames(subscriptionsOf([]))

  return {
    declared,
    actions,
    get known() {
      return known
    },
    get storeMarks() {
      return Array.from(new Set(known.map(({ action }) => action)), (action) => eventStoreMark(action, store))
    },
    subscribers: (type) => subscribers.get(type)?.map(({ name }) => name) ?? [],
    subscribed: (action, type) => readers.get(actions.get(action)!)?.get(type),
    namesOf: (action) => names.get(actions.get(action)!)!,
    formerMonitorsOf: (action) => former.flatMap((one) => (one.action === actions.get(action) ? one.monitor : [])),
    learnNames,
  }
}
