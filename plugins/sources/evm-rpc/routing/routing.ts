import { Effect } from "effect"
import { type Fields, type Interest, type InterestSet, oncePerObject } from "../../../../core/plugin/index.ts"
import type { Config } from "../config.ts"
import { type DetailedSelector, logsOf, readsOf, wantsDetails, wantsReads } from "../selectors/details.ts"
import type { WatchedContracts, WatchedFactory } from "../selectors/factory.ts"
import type { Read } from "../selectors/reads/read.ts"
import { isOwn } from "../selectors/reads/request.ts"
import { describeSelector, readSelector, reportsPayments, type Selector, type Watched } from "../selectors/selector.ts"
import { allReadsOf } from "../selectors/state.ts"
import type { Factories } from "./factories.ts"
import { type ListedFactories, ListedFactory } from "./listed-factory.ts"
import { ENCODED } from "./log-events.ts"
import type { LogFilter } from "./log-filter.ts"
import { LogListMatcher } from "./log-lists.ts"
import { compileLogs, type LogRouting } from "./log-routing.ts"
import { type FactoryUser, SignatureCheck } from "./signature-check.ts"
import { StateRoute } from "./state-route.ts"
import { TraceRouting, TransferRouting } from "./trace-routing.ts"
import { TransactionRouting } from "./transaction-routing.ts"

/** An interest whose selector asks for details. */
export interface DetailedInterest {
  readonly id: string
  readonly selector: Selector
  /** The addresses that the selector names; null if there are none, or if they come from a list or factory. */
  readonly contracts: ReadonlyArray<string> | null
  readonly include: ReadonlyArray<string>
  readonly reads: ReadonlyArray<Read> | null
  readonly logs: ReadonlyArray<LogListMatcher> | null
  /** The names of all its fields. */
  readonly names: ReadonlyArray<string>
  readonly mayMatch: (fields: Fields) => boolean
}

/** The interests that have `include`, `logs` or `reads`, by id. */
export type Details = ReadonlyMap<string, DetailedInterest>

/** Compiles the details of an interest, if it has any. An unchanged interest is in many versions, so the result is kept. */
const detailsOf = oncePerObject(
  ({ id, selector, mayMatch = () => true }: Interest<Selector>): DetailedInterest | null => {
    if (!wantsDetails(selector)) return null
    const described = describeSelector(selector)
    if ("problems" in described) return null
    const { fields } = described.fields
    const { include = [] }: DetailedSelector = selector
    const reads = wantsReads(selector) ? readsOf(selector, fields, []) : null
    const written = "address" in selector ? selector.address : "to" in selector ? selector.to : []
    const named = [written].flat().filter((one) => typeof one === "string")
    const contracts = named.length === 0 ? null : named.map((address) => address.toLowerCase())
    const logs = "logs" in selector ? logsOf(selector, fields, []).map((list) => new LogListMatcher(list)) : null
    const names = [...Object.keys(fields), ...(logs === null ? [] : [ENCODED])]
    return { id, selector, contracts, include, reads, logs, names, mayMatch }
  },
)

/** What the interests need of each block in addition to its logs. */
export type BlockNeed = "nothing" | "headers" | "transactions"

/** An interest with its parsed selector. */
interface WatchedInterest extends Omit<Interest<Selector>, "selector"> {
  readonly watched: Watched
}

/** Parses an interest's selector; null if it has problems. Like the details, the result is kept. */
const watchedOf = oncePerObject(({ id, selector, mayMatch, lists }: Interest<Selector>): WatchedInterest | null => {
  const watched = { ...readSelector(selector), views: lists }
  return "problems" in watched ? null : { id, watched, ...(mayMatch && { mayMatch }), ...(lists && { lists }) }
})

const ALL_SERVED: ReadonlyMap<string, string> = new Map()

const NO_LOGS =
  "no node answers eth_getLogs for this monitor's events, or eth_getBlockReceipts; add one that does to urls"
const NO_TRANSACTIONS = "no node serves blocks with their transactions, and receipts; add one that does to urls"

/** Whether `trust_logs` applies. It does not while a monitor reports payments, because a missed log is then lost money. */
export const trustsLogs = (
  { trust_logs }: Pick<Config, "trust_logs">,
  { hasPayments }: Pick<Routing, "hasPayments">,
): boolean => trust_logs === true && !hasPayments

/** The interests of one version, compiled. */
export class Routing {
  readonly version: number
  readonly interests: ReadonlyMap<string, Interest<Selector>>
  /** Whether an interest includes `payment`. */
  readonly hasPayments: boolean
  readonly logs: LogRouting
  readonly signatures: SignatureCheck
  readonly transactions: TransactionRouting
  /** The interests in calls, transactions or native transfers. */
  readonly transactionInterests: ReadonlySet<string>
  /** The routing of native transfers. It and `traces` are null while no interest needs them. */
  readonly transfers: TransferRouting | null
  readonly traces: TraceRouting | null
  readonly details: Details
  /** The interests with a read on another network. */
  readonly readingPeers: ReadonlySet<string>
  /** The names of the plugins' functions, for each interest that reads any. */
  readonly functions: ReadonlyMap<string, ReadonlyArray<string>>
  /** The interests that read another network or a plugin's function. They are deferred without an attempt. */
  readonly indirect: ReadonlySet<string>
  readonly states: ReadonlyArray<StateRoute>
  readonly statesById: ReadonlyMap<string, StateRoute>
  /** The interests in blocks. */
  readonly blocks: ReadonlyArray<string>
  readonly listed: ListedFactories
  /** The factories of each interest. */
  readonly factories: ReadonlyArray<FactoryUser>
  /**
   * Interests that are left out until the past of their factory is known, with what they wait for. Of a list of
   * factories, only the unknown ones are left out.
   */
  readonly pending: ReadonlyMap<string, string>
  /** Interests that are left out because no node serves what they need, with the reason. */
  readonly unserved = ALL_SERVED

  constructor(
    version: number,
    read: ReadonlyArray<WatchedInterest>,
    factories: Factories,
    interests: ReadonlyArray<Interest<Selector>>,
  ) {
    this.version = version
    this.interests = new Map(interests.map((interest) => [interest.id, interest]))
    this.hasPayments = interests.some(({ selector }) => reportsPayments(selector))
    this.details = new Map(interests.flatMap((interest) => detailsOf(interest) ?? []).map((one) => [one.id, one]))
    const ofKind = <Kind extends Watched["kind"]>(kind: Kind) =>
      read.filter(
        (one): one is WatchedInterest & { readonly watched: Extract<Watched, { kind: Kind }> } =>
          one.watched.kind === kind,
      )
    const events = ofKind("event")
    const calls = ofKind("call")
    const states = ofKind("state")
    const ofContracts = [...events, ...calls, ...states]
    this.listed = new Map(
      ofContracts.flatMap(({ id, watched, lists }) =>
        watched.factory?.lists.length ? [[id, new ListedFactory(watched, lists!, factories)]] : [],
      ),
    )
    const partsOf = (id: string, factory: WatchedFactory | null) =>
      factory === null ? [] : (this.listed.get(id)?.parts ?? [factory])
    const made = ofContracts.flatMap(({ id, watched }) =>
      partsOf(id, watched.factory).map((factory) => ({ id, factory })),
    )
    this.factories = made
    factories.use(made.map(({ factory }) => factory))
    const isFollowed = (factory: WatchedFactory) => factories.of(factory).followed
    this.pending = new Map(made.flatMap(({ id, factory }) => (isFollowed(factory) ? [] : [[id, waitsFor(factory)]])))
    /** An interest with a factory, once for each of its parts that is followed. */
    const ready = <W extends WatchedContracts>({ id, watched }: { readonly id: string; readonly watched: W }) =>
      watched.factory === null
        ? [{ id, watched }]
        : partsOf(id, watched.factory)
            .filter(isFollowed)
            .map((factory) => ({ id, watched: { ...watched, factory } }))
    const readyEvents = events.flatMap(ready)
    const readyUsers = made.filter(({ factory }) => isFollowed(factory))
    const followedFactories = readyUsers.map(({ factory }) => factory)
    this.logs = compileLogs(readyEvents, followedFactories, factories, this.hasPayments)
    const readyCalls = calls.flatMap(ready).map(({ id, watched }) => ({
      id,
      watched,
      children: watched.factory === null ? null : factories.of(watched.factory),
    }))
    this.signatures = new SignatureCheck(readyEvents, readyUsers, factories)
    const transfers = ofKind("native_transfer")
    this.transactionInterests = new Set([...readyCalls, ...ofKind("transaction"), ...transfers].map(({ id }) => id))
    this.transfers = transfers.length === 0 ? null : new TransferRouting(transfers)
    this.traces = TraceRouting.of(readyCalls, ofKind("transaction"), transfers)
    this.transactions = new TransactionRouting(
      readyCalls,
      ofKind("transaction"),
      this.transfers?.needsReceipt,
      this.traces !== null,
    )
    this.states = states
      .filter(({ id }) => this.listed.has(id) || !this.pending.has(id))
      .map((one) => {
        const followed = partsOf(one.id, one.watched.factory).filter(isFollowed)
        const { selector, since, custody, mayHit = () => true } = this.interests.get(one.id) ?? {}
        return new StateRoute(
          { ...one, selector, since, custody, mayHit },
          factories,
          followed,
          this.listed.get(one.id) ?? null,
        )
      })
    this.statesById = new Map(this.states.map((route) => [route.id, route]))
    this.blocks = ofKind("block").map(({ id }) => id)
    const reading = [...this.details.values(), ...states.map(({ id, watched }) => ({ id, reads: allReadsOf(watched) }))]
    this.readingPeers = new Set(reading.filter(({ reads }) => reads?.every(isOwn) === false).map(({ id }) => id))
    this.functions = new Map(
      reading.flatMap(({ id, reads }) => {
        const names = new Set(reads?.flatMap(({ plugin }) => plugin?.name ?? []))
        return names.size === 0 ? [] : [[id, [...names]]]
      }),
    )
    this.indirect = new Set([...this.readingPeers, ...this.functions.keys()])
  }

  /** Compiles the interests of a version. */
  static of({ version, interests }: InterestSet<Selector>, factories: Factories): Routing {
    const read = interests.map((interest) => watchedOf(interest)).filter((one) => one !== null)
    return new Routing(version, read, factories, interests)
  }

  get need(): BlockNeed {
    if (!this.transactions.isEmpty) return "transactions"
    return this.blocks.length > 0 ? "headers" : "nothing"
  }

  /** A routing without these filters, and perhaps without transactions. */
  without(filters: ReadonlyArray<LogFilter>, lacksTransactions: boolean): Routing {
    const logs = this.logs.without(filters)
    const lacking = this.logs.lackingIn(logs)
    const unserved = new Map<string, string>()
    // The creations of a factory are asked for under its key.
    const lacksCreations = [...lacking].some((id) => !this.interests.has(id))
    const ofFactories = new Set(lacksCreations ? this.factories.map(({ id }) => id) : [])
    for (const [id, { selector }] of this.interests)
      if (lacksTransactions && !["event", "state", "block"].includes(selector.kind)) unserved.set(id, NO_TRANSACTIONS)
      else if (lacking.has(id) || ofFactories.has(id)) unserved.set(id, NO_LOGS)
    const blocks = lacksTransactions && { transactions: new TransactionRouting([], []), transfers: null, traces: null }
    return Object.assign(Object.create(Routing.prototype) as Routing, this, { logs, unserved }, blocks)
  }

  /** A routing with filters for the current children of factories. A new `version` means that lists changed. */
  refreshed(version = this.version): Routing {
    const logs = this.logs.refreshed(version !== this.version)
    if (logs === this.logs && version === this.version) return this
    return Object.assign(Object.create(Routing.prototype) as Routing, this, { logs, version })
  }
}

const waitsFor = ({ addresses }: WatchedFactory): string =>
  `waiting for the search for contracts that the factory ${addresses.join(", ")} created earlier`

/** Returns the routing for the current interests and children. It is compiled again only when they change. */
export const routingOf = (
  interests: Effect.Effect<InterestSet<Selector>>,
  factories: Factories,
): Effect.Effect<Routing> => {
  let compiled: Routing | undefined
  let unknown = 0
  let last: InterestSet<Selector>["interests"] = []
  return Effect.map(interests, (set) => {
    const isSame =
      compiled?.version === set.version ||
      (set.interests.length === last.length && set.interests.every((interest, i) => interest === last[i]))
    last = set.interests
    const hasNewFactory =
      compiled?.version !== set.version && compiled?.listed.values().some(({ hasGrown }) => hasGrown)
    // A factory whose past became known makes interests of the same version ready.
    if (compiled !== undefined && isSame && !hasNewFactory && factories.unknown.length === unknown)
      compiled = compiled.refreshed(set.version)
    else compiled = Routing.of(set, factories)
    unknown = factories.unknown.length
    return compiled
  })
}
