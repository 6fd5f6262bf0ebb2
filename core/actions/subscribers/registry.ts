import { Effect, Schema } from "effect"
import { MAKES_CHANGING_CALLS, matchType, WAITS_FOR_CONFIRMATIONS } from "../../storage/events.ts"
import type { Action, Subscription } from "../define/action.ts"
import { type Reader, readerOf } from "../define/payload.ts"
import { DefinitionInvalid } from "../error.ts"
import { retractionsOf, type Subscriber } from "../store/known-actions.ts"
import type { FormerMonitor } from "./former-monitors.ts"

/** How an action reads events of one type. */
export interface Subscribed {
  readonly subscription: Subscription
  readonly read: Reader
  readonly onlyRetractions?: boolean
}

/** A program's actions and their subscriptions. */
export interface Registry {
  readonly actions: ReadonlyMap<string, Action>
  /** Each action with each of its types. Sorted, so that processes lock their rows in the same order. */
  readonly known: ReadonlyArray<Subscriber>
  /** The actions that get events of this type. */
  readonly subscribers: (type: string) => ReadonlyArray<string>
  /** How an action reads events of a type; undefined if it does not get them. */
  readonly subscribed: (action: string, type: string) => Subscribed | undefined
  /** All names of an action, the current one first. It has several if it was renamed with its monitor. */
  readonly namesOf: (action: string) => ReadonlyArray<string>
}

/** The event type that a subscription receives. */
export const typeOf = (subscription: Subscription): string =>
  subscription.kind === "event" ? subscription.name : matchType(subscription.monitor)

/** Whether an action has a call that changes something at its provider, such as a payout. */
export const makesChangingCalls = ({ calls }: Action): boolean =>
  Object.values(calls).some(({ repeat }) => repeat !== "safe")

const add = (map: Map<string, Array<string>>, key: string, name: string): void => {
  map.set(key, [...(map.get(key) ?? []), name])
}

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

export const makeRegistry = Effect.fnUntraced(function* (
  all: ReadonlyArray<Action>,
  former: ReadonlyArray<FormerMonitor>,
): Effect.fn.Return<Registry, DefinitionInvalid> {
  const names = all.map(({ name }) => name)
  const twice = names.filter((name, i) => names.indexOf(name) < i)
  if (twice.length > 0) {
    return yield* new DefinitionInvalid({
      what: "the set of actions",
      problems: twice.map((name) => ({
        path: name,
        message: "is the name of two actions; each action needs a unique name",
      })),
    })
  }
  const read = new Map<string, Map<string, Subscribed>>(
    all.map(({ name, on }) => [
      name,
      new Map(on.map((subscription) => [typeOf(subscription), { subscription, read: readerOf(subscription) }])),
    ]),
  )
  const actions = new Map(all.map((action) => [action.name, action]))
  const allNames = new Map(names.map((name) => [name, [name]]))
  for (const one of former) {
    const { name } = one.action
    const shared = allNames.get(one.declaredAs)!
    if (!shared.includes(name)) shared.push(name)
    allNames.set(name, shared)
    actions.set(name, one.action)
    read.set(
      name,
      (read.get(name) ?? new Map<string, Subscribed>()).set(
        matchType(one.monitor),
        subscribedToFormer(one.action, one.monitor, one.renamedTo),
      ),
    )
  }
  const typesOf = (action: string) =>
    Array.from(read.get(action)!, ([type, { onlyRetractions }]) => (onlyRetractions ? retractionsOf(type) : type))
  const marksOf = (action: string) => [
    ...(actions.get(action)!.confirmations ? [WAITS_FOR_CONFIRMATIONS] : []),
    ...(makesChangingCalls(actions.get(action)!) ? [MAKES_CHANGING_CALLS] : []),
  ]
  const subscribers = new Map<string, Array<string>>()
  for (const { name, on } of all) {
    for (const subscription of on) {
      add(subscribers, typeOf(subscription), name)
    }
  }
  return {
    actions,
    known: [...actions.keys()]
      .toSorted()
      .flatMap((action) => [...typesOf(action), ...marksOf(action)].toSorted().map((type) => ({ action, type }))),
    subscribers: (type) => subscribers.get(type) ?? [],
    subscribed: (action, type) => read.get(action)?.get(type),
    namesOf: (action) => allNames.get(action)!,
  }
})
