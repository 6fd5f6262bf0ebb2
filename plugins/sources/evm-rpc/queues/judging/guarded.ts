/*
 * Finds what the watches of a network guard, from their running monitors. A waiting call is harmful if one of these
 * monitors would page for its effects, so their limits, trusted receivers and exclusions apply without being repeated here.
 */
import { hash } from "node:crypto"
import { Predicate } from "effect"
import type { Interest } from "../../../../../core/plugin/index.ts"
import type { LogRouting } from "../../routing/log-routing.ts"
import type { Routing } from "../../routing/routing.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import type { Read } from "../../selectors/reads/read.ts"
import { isDirect, type StateRequest } from "../../selectors/reads/request.ts"
import type { WatchedState } from "../../selectors/state.ts"
import { type Holding, holdingOf } from "../../routing/holdings.ts"
import { selectorOf } from "../../wire/calls/arguments.ts"

type Custody = NonNullable<ReturnType<NonNullable<Interest<unknown>["custody"]>>>

/** One read of a monitor, with the request that answers it. */
export interface GuardedRead {
  readonly read: Read
  readonly request: StateRequest
}

/** A monitor of values, for one contract or account. */
export interface Guard {
  /** The address whose values it watches, in lower case. */
  readonly address: string
  readonly reads: ReadonlyArray<GuardedRead>
  readonly custody: Custody
}

/** A monitor of values that can page, and that is no `FundsGuard`. */
export interface ValuesGuard extends Guard {
  readonly watched: WatchedState
}

/** A monitor of a balance, or of a vault's total assets. */
export interface FundsGuard extends Guard {
  /** The read whose fall is reported. */
  readonly own: GuardedRead
  /** The coin or token whose balance is watched; null for total assets. */
  readonly holding: Holding | null
  /** The receivers whose payments are no loss, in lower case. */
  readonly trusted: ReadonlySet<string>
}

/** What the watches of a network guard, as their own monitors tell it. */
export interface Guarded {
  /**
   * A checksum of what is guarded, which is the same after a restart. Waiting calls are judged again when it changes.
   */
  readonly checksum: string
  /** Whether a change of the control or code of an address would page. */
  readonly hasControlOf: (address: string) => boolean
  /** The monitors that can page for a value, such as an owner, a supply, a price or a setting. */
  readonly values: ReadonlyArray<ValuesGuard>
  /** The monitors that can page for an event, by id. */
  readonly events: ReadonlyMap<string, Custody>
  /** Finds the monitors that select a log. */
  readonly logs: Pick<LogRouting, "routes">
  readonly funds: ReadonlyArray<FundsGuard>
  /**
   * The addresses whose monitors have not begun yet, each as its watch, a space and the address. Payments to them are taken
   * to stay in the watch, and are judged again once they have begun.
   */
  readonly arriving: ReadonlySet<string>
  /** The targets of delegate calls that the user trusts, in lower case. */
  readonly trustedCode: ReadonlySet<string>
}

const TOTAL_ASSETS = selectorOf("totalAssets()")

const addressesIn = (written: unknown): ReadonlyArray<string> =>
  [written].flat().flatMap((one) => (typeof one === "string" ? one.toLowerCase() : []))

/** A route's reads for each of its members, as far as one call of the node can make them. */
const readsOf = (route: StateRoute): ReadonlyArray<ReadonlyArray<GuardedRead>> =>
  route.membersAt(0).map((member) => {
    const requests = route.requestsOf(member)
    if (typeof requests === "string") return []
    return requests
      .map((request, i) => ({ read: route.watched.reads[i]!, request }))
      .filter(({ request }) => isDirect(request) && request.blocksAgo === 0 && !/^(?:call|nonce)$/.test(request.kind))
  })

const fundsGuardOf = (route: StateRoute, custody: Custody): FundsGuard | null => {
  if (route.watched.window === null) return null
  const [reads = []] = readsOf(route)
  const own = reads.find(({ read }) => !read.isOptional)
  const holding = custody.reveals === "outflow" ? holdingOf(route) : null
  // A fall of total assets causes no inspection, so its monitor reveals nothing.
  if (own === undefined || (holding === null && own.read.selector4 !== TOTAL_ASSETS)) return null
  const trusted = new Set([...route.watched.trusted.values()].flatMap((receivers) => [...receivers]))
  return { address: holding?.holder ?? own.read.address, reads, custody, own, holding, trusted }
}

/**
 * Returns what is guarded for the monitor of a queue. That is what any watch of the network guards, because several
 * watches can share one timelock and its monitor. A monitor outside a watch cannot know which contracts matter, so for it
 * every decoded change of control or code counts.
 */
export const guardedBy = (routing: Routing, interest: string): Guarded => {
  const controlled = new Set<string>()
  const events = new Map<string, Custody>()
  const values: Array<ValuesGuard> = []
  const funds: Array<FundsGuard> = []
  const revisions: Array<string> = []
  const routes = new Map(routing.states.map((route) => [route.id, route]))
  for (const { id, revision, selector, custody: custodyNow } of routing.interests.values()) {
    const custody = custodyNow?.()
    const route = routes.get(id)
    if (custody === undefined) continue
    const isOfControl = custody.reveals === "control"
    const ofFunds = route && fundsGuardOf(route, custody)
    if (ofFunds) funds.push(ofFunds)
    else if (!custody.canPage && !isOfControl) continue
    else if (selector.kind === "event") {
      events.set(id, custody)
      if (isOfControl) for (const address of addressesIn(selector.address)) controlled.add(address)
    } else if (route === undefined || route.watched.queue !== null) continue
    else
      for (const reads of readsOf(route).filter(({ length }) => length > 0)) {
        values.push({ address: reads[0]!.request.address.toLowerCase(), reads, custody, watched: route.watched })
        if (isOfControl) for (const { request } of reads) controlled.add(request.address.toLowerCase())
      }
    revisions.push(`${id} ${revision}`)
  }
  const { selector, custody } = routing.interests.get(interest) ?? {}
  const own = custody?.()
  const awaited = addressesIn(own?.awaited())
  for (const address of awaited) controlled.add(address)
  const each: unknown = selector?.kind === "state" ? selector.each : undefined
  return {
    checksum: hash("sha256", [...revisions, ...awaited].toSorted().join()).slice(0, 12),
    hasControlOf: (address) => own === undefined || controlled.has(address),
    values,
    events,
    logs: routing.logs,
    funds,
    arriving: new Set(awaited.map((address) => `${own!.watch} ${address}`)),
    trustedCode: new Set(addressesIn(Predicate.hasProperty(each, "trusted") ? each.trusted : [])),
  }
}
