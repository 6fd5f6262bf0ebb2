import type { ListView } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import type { TopicList, WithLists } from "../selectors/addresses-and-lists.ts"
import type { PARTIES } from "../selectors/transaction.ts"
import type { Log } from "../wire/logs.ts"
import type { RoutedCall } from "../wire/transactions.ts"
import { type ListedEvent, type LogShape, NO_ROUTES, type Route } from "./log-bucket.ts"
import { MAX_FILTER_ENTRIES } from "./log-filter.ts"

interface InterestWithLists {
  readonly id: string
  readonly watched: WithLists
}

/** The list that an address of the selector's events must be in; null if there is none. */
export const listOfField = ({ lists = [], views }: WithLists, name: string): ListView | null => {
  const use = lists.find(({ field }) => field?.[0] === name)
  return use === undefined ? null : views!(use)
}

/** Whether the lists of an interest hold the sender and the receiver of a transaction, call or transfer. */
export type HoldsTransaction = (id: string, call: RoutedCall, block: number) => boolean

type Party = (typeof PARTIES)[number]

/** Each list of a selector, with the addresses of which it must hold one. */
const partyLists = ({ lists = [], views }: WithLists) =>
  lists.flatMap((use) => {
    const parties = (use.field ?? use.anyField?.flat()) as ReadonlyArray<Party> | undefined
    return parties === undefined ? [] : [{ parties, view: views!(use) }]
  })

/** Builds the test of whether an interest's lists hold a transaction's addresses; null if no interest has a list. */
export const transactionLists = (interests: ReadonlyArray<InterestWithLists>): HoldsTransaction | null => {
  const byId = new Map(
    interests.map(({ id, watched }) => [id, partyLists(watched)] as const).filter(([, { length }]) => length > 0),
  )
  if (byId.size === 0) return null
  return (id, call, block) =>
    byId
      .get(id)
      ?.every(({ parties, view }) => parties.some((name) => call[name] != null && view.has(call[name], block))) ?? true
}

/** The lists of one event of an interest. */
interface EventLists {
  readonly address: ListView | null
  readonly topics: ReadonlyArray<TopicList & { readonly view: ListView }>
}

const holdsLog = ({ address, topics }: EventLists, log: Log): boolean =>
  (address === null || address.has(log.address, log.block)) &&
  topics.every(({ view, textOf, position }) => view.has(textOf(log.topics[position]!.toLowerCase()), log.block))

const entriesOf = (view: ListView, encode: (value: string) => string | null) =>
  view.candidates(MAX_FILTER_ENTRIES)?.flatMap((value) => encode(value) ?? []) ?? null

/** The lists of the interests in logs. */
export class LogLists {
  readonly #lists = new Map<LogShape, Map<string, EventLists>>()

  /** Collects the lists of these interests; null if none has a list. */
  static of(interests: ReadonlyArray<InterestWithLists>, events: ReadonlyArray<ListedEvent>): LogLists | null {
    const byId = new Map(interests.flatMap(({ id, watched }) => (watched.lists?.length ? [[id, watched]] : [])))
    if (byId.size === 0) return null
    const made = new LogLists()
    for (const { id, event, shape } of events) {
      const watched = byId.get(id)
      if (watched === undefined) continue
      const topics = event.lists.map((use) => ({ ...use, view: watched.views!(use) }))
      const ofShape = made.#lists.get(shape) ?? new Map<string, EventLists>()
      made.#lists.set(shape, ofShape.set(id, { address: listOfField(watched, "address"), topics }))
    }
    return made
  }

  /** Leaves out the interests whose lists do not hold the log. */
  select(routes: ReadonlyArray<Route<LogShape>>, log: Log): ReadonlyArray<Route<LogShape>> {
    let selected = NO_ROUTES
    for (const route of routes) {
      const lists = this.#lists.get(route.shape)
      const interests =
        lists === undefined
          ? route.interests
          : route.interests.filter((id) => !lists.has(id) || holdsLog(lists.get(id)!, log))
      if (interests.length > 0) selected = [...selected, { shape: route.shape, interests }]
    }
    return selected
  }

  /** The event to request: limited to the values of its short lists, or none if one of them is empty. */
  narrow(one: ListedEvent): ReadonlyArray<ListedEvent> {
    const lists = this.#lists.get(one.shape)?.get(one.id)
    if (lists === undefined) return [one]
    const addresses = lists.address === null ? one.addresses : entriesOf(lists.address, evmAddress.parse)
    const filter = [...one.event.filter]
    for (const { position, view, topicOf } of lists.topics) filter[position] = entriesOf(view, topicOf)
    const isEmpty = [addresses, ...filter].some((entries) => entries?.length === 0)
    return isEmpty ? [] : [{ ...one, addresses, event: { ...one.event, filter } }]
  }
}
