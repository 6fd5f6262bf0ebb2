import type { WatchedEvents } from "../selectors/event.ts"
import type { WatchedFactory } from "../selectors/factory.ts"
import type { Log } from "../wire/logs.ts"
import { Creations } from "./creations.ts"
import type { Child, Children, Factories } from "./factories.ts"
import { LogLists } from "./list-membership.ts"
import type { ListedEvent, LogShape, Route } from "./log-bucket.ts"
import { LogExpectations } from "./log-expectations.ts"
import { covers, filtersOf, type LogFilter, MAX_FILTER_ENTRIES } from "./log-filter.ts"
import { LogMatcher, makeShapes } from "./log-matcher.ts"

/** The compiled log interests of one version. */
interface Compiled {
  readonly listed: ReadonlyArray<ListedEvent>
  readonly children: ReadonlyArray<Children>
  readonly matcher: LogMatcher
  readonly creations: Creations | null
  readonly lists: LogLists | null
  readonly hasPayments: boolean
}

/** The part of a routing that is needed to tell whether an answer may lack logs. */
export type WantedLogs = Pick<LogRouting, "filters" | "expectedValues" | "misses" | "hasPayments">

/** Compiles log interests. `followed` are the factories whose children are known. */
export const compileLogs = (
  wanted: ReadonlyArray<{ readonly id: string; readonly watched: WatchedEvents }>,
  followed: ReadonlyArray<WatchedFactory>,
  factories: Factories,
  hasPayments = false,
): LogRouting => {
  const shapeOf = makeShapes()
  const listed = wanted.flatMap(({ id, watched: { addresses, factory, events } }) =>
    events.map((event): ListedEvent => {
      const children = factory === null ? null : factories.of(factory)
      return { id, addresses, children, event, shape: shapeOf(event) }
    }),
  )
  const used = new Map(followed.map((factory) => [factory.key, factory]))
  const creations = used.size === 0 ? null : new Creations([...used.values()], factories)
  const children = [...used.values()].map((factory) => factories.of(factory))
  const compiled = {
    listed,
    children,
    matcher: new LogMatcher(listed),
    creations,
    lists: LogLists.of(wanted, listed),
    hasPayments,
  }
  return new LogRouting(compiled, askedOf(compiled, all))
}

const all = ({ list }: Children): ReadonlyArray<Child> => list

/**
 * The events to request: each factory's creation event, and the wanted events, limited to `some` of a factory's
 * children.
 */
const askedOf = (
  { listed, creations, lists }: Compiled,
  some: (children: Children) => ReadonlyArray<Child>,
): ReadonlyArray<ListedEvent> => {
  const addresses = new Map<Children, ReadonlyArray<string> | null>()
  const made = (children: Children) => {
    let found = addresses.get(children)
    if (found === undefined) {
      const list = some(children)
      found = list.length > MAX_FILTER_ENTRIES ? null : list.map(({ address }) => address)
      addresses.set(children, found)
    }
    return found
  }
  const wanted = listed.flatMap((one) => {
    if (one.children === null) return [one]
    const found = made(one.children)
    return found?.length === 0 ? [] : [{ ...one, addresses: found }]
  })
  const asked = lists === null ? wanted : wanted.flatMap((one) => lists.narrow(one))
  return creations === null ? asked : [...asked, ...creations.listed]
}

/**
 * Asks for all of a factory's announcements, whatever its `args`. A node would leave out those of another form, whose
 * topics are elsewhere, and nobody would learn that their contracts are not watched.
 */
const asRequested = (listed: ListedEvent): ListedEvent => {
  const { event } = listed
  if (event.isAnnouncement !== true) return listed
  return { ...listed, event: { ...event, filter: event.filter.map((values, i) => (i === 0 ? values : null)) } }
}

/** The log interests of one version, with filters for the children that were known when it was built. */
export class LogRouting {
  /** Whether a monitor of the network reports payments, so that `trust_logs` does not apply. */
  readonly hasPayments: boolean
  /** The filters for `eth_getLogs`; empty if no logs are wanted. */
  readonly filters: ReadonlyArray<LogFilter>
  readonly #compiled: Compiled
  readonly #asked: ReadonlyArray<ListedEvent>
  /** Each factory's children and change count when the filters were built. `addresses` is null if too many to list. */
  readonly #had: ReadonlyMap<Children, { readonly addresses: ReadonlySet<string> | null; readonly changes: number }>
  #expectations: LogExpectations | undefined = undefined

  constructor(compiled: Compiled, asked: ReadonlyArray<ListedEvent>, filters = filtersOf(asked.map(asRequested))) {
    this.hasPayments = compiled.hasPayments
    this.#compiled = compiled
    this.#asked = asked
    this.filters = filters
    this.#had = new Map(
      compiled.children.map((children) => {
        const { list, changes } = children
        const addresses = list.length > MAX_FILTER_ENTRIES ? null : new Set(list.map(({ address }) => address))
        return [children, { addresses, changes }]
      }),
    )
  }

  /** The interests that want a log and whose lists hold it. `topic0` is the log's first topic in lower case. */
  routes(topic0: string | undefined, log: Log): ReadonlyArray<Route<LogShape>> {
    const { matcher, lists } = this.#compiled
    return lists === null ? matcher.routes(topic0, log) : lists.select(matcher.routes(topic0, log), log)
  }

  /** The requested events that the node filters by an argument. */
  get filteredByArguments(): ReadonlyArray<ListedEvent> {
    return this.#asked.filter(({ event }) => event.filter.some((values, i) => i > 0 && values !== null))
  }

  get hasLists(): boolean {
    return this.#compiled.lists !== null
  }

  /** Whether the bloom announces a wanted log that is not among `logs`. */
  misses(bloom: string, logs: ReadonlyArray<Log>): boolean {
    this.#expectations ??= new LogExpectations(this.#asked)
    return this.#expectations.misses(bloom, logs)
  }

  /** How many values `misses` looks for: the more, the likelier a bloom holds one by chance. */
  get expectedValues(): number {
    this.#expectations ??= new LogExpectations(this.#asked)
    return this.#expectations.values
  }

  /** Finds new children; null if there is no factory. */
  get creations(): Creations | null {
    return this.#compiled.creations
  }

  /** Whether this routing follows every factory that `other` follows. */
  follows(other: LogRouting): boolean {
    return other.#compiled === this.#compiled || other.#compiled.children.every((children) => this.#had.has(children))
  }

  /** A routing with filters for the current children and lists; this one if they have not changed. */
  refreshed(haveListsChanged = false): LogRouting {
    const isOther = [...this.#had].some(
      ([{ list, changes }, had]) =>
        changes !== had.changes && (list.length <= MAX_FILTER_ENTRIES || had.addresses !== null),
    )
    return isOther || (haveListsChanged && this.hasLists)
      ? new LogRouting(this.#compiled, askedOf(this.#compiled, all))
      : this
  }

  /** A routing with only the other filters, and the events that those cover. */
  without(filters: ReadonlyArray<LogFilter>): LogRouting {
    const kept = this.filters.filter((filter) => !filters.includes(filter))
    const asked = this.#asked.filter((one) => kept.some((filter) => covers(filter, filtersOf([one])[0]!)))
    return new LogRouting(this.#compiled, asked, kept)
  }

  /** The ids of the events that this routing asks for, and `part` does not. */
  lackingIn(part: LogRouting): ReadonlySet<string> {
    return new Set(Array.from(new Set(this.#asked).difference(new Set(part.#asked)), ({ id }) => id))
  }

  /** A routing for the new children that these filters do not cover; null if there are none. */
  get unasked(): LogRouting | null {
    if ([...this.#had.keys()].every((children) => this.#since(children).length === 0)) return null
    const compiled = { ...this.#compiled, creations: null }
    const more = new LogRouting(
      compiled,
      askedOf(compiled, (children) => this.#since(children)),
    )
    return more.filters.every((filter) => this.filters.some((wide) => covers(wide, filter))) ? null : more
  }

  /** The first block in which a new child was created. */
  get firstUnasked(): number {
    const since = [...this.#had.keys()].flatMap((children) => this.#since(children).slice(0, 1))
    return Math.min(...since.map(({ block }) => block))
  }

  /** The children that were added after the filters were built. */
  #since(children: Children): ReadonlyArray<Child> {
    const { addresses, changes } = this.#had.get(children)!
    if (addresses === null || children.changes === changes) return []
    return children.list.filter(({ address }) => !addresses.has(address))
  }
}
