/* What a monitor has delivered on the other networks of a chain. The rows that tell it outlast the monitor. */
import { Effect } from "effect"
import { type Cursor, endOf, maxCursor, minCursor, startOf } from "../../model/cursor.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import { idOf } from "../catalog/monitor-table.ts"
import { reportsPayments } from "../warnings/counted-once.ts"
import type { Arrival } from "./arrivals.ts"
import { areSiblings, findChain, mayBeOneChain, wasRecreated } from "./chains.ts"
import type { MoveParts } from "./parts.ts"

/** How far a monitor has come on the other networks of its chain. */
export interface Past {
  readonly networks: ReadonlyArray<string>
  /** The networks, also the new one, whose chain is unknown. The cursors may then be those of another chain. */
  readonly unidentified?: ReadonlyArray<string>
  /** The cursor up to which those networks have read for the monitor. Reading on from there repeats and misses nothing. */
  readonly readTo: Cursor
  /** The cursor after which it has no match. */
  readonly matchedTo: Cursor
  /** The cursor after which all its matches certainly were made with the ids of their payments. */
  readonly paymentsAfter: Cursor
}

export const BEFORE_ALL = startOf(0)

const lastOf = (ranges: ReadonlyArray<PrimaryRange>): number => Math.max(-1, ...ranges.map(({ to }) => to))

const pastOn = Effect.fnUntraced(function* ({ catalog, storage }: MoveParts, network: string, monitor: string) {
  const committed = (yield* storage.pipeline(network))?.committed
  if (committed == null) return null
  const entry = catalog.monitors.get(monitor)
  const own = entry?.stored.definition.network === network ? entry : undefined
  const withPayments = own && reportsPayments(own) ? own : undefined
  const stored = yield* storage.lastMatches(network, monitor, withPayments?.stored.matchRevision ?? "")
  const { matches: pruned } = yield* storage.prunedHistory(network, monitor)
  const last = Math.max(stored.any, lastOf(pruned))
  const runs = own?.stored.definition.enabled === true && !catalog.seeds.moves.held.has(monitor)
  if (last < 0 && !runs) return null
  // Of a pruned match, only its block tells whether the current definition has made it.
  const edited = withPayments?.effectiveFrom?.primary ?? Infinity
  const lastDoubtful = Math.min(edited, lastOf(pruned.filter(({ from }) => from <= edited)))
  const matchedTo = minCursor(endOf(last), committed)
  const paymentsAfter = minCursor(endOf(Math.max(stored.withoutPayment, lastDoubtful)), committed)
  return { networks: [network], readTo: runs ? committed : matchedTo, matchedTo, paymentsAfter } satisfies Past
})

const pastOnDeleted = Effect.fnUntraced(function* ({ catalog, storage }: MoveParts, network: string, monitor: string) {
  const last = lastOf((yield* storage.prunedHistory(network, monitor)).deleted)
  const end = minCursor(endOf(last), catalog.seeds.moves.deletedNetworks.get(network)!.readTo)
  return last < 0 ? null : ({ networks: [network], readTo: end, matchedTo: end, paymentsAfter: end } satisfies Past)
})

/** Makes the function that reads an arrival's past, or null if it has none. It asks each network for its chain once. */
export const makePastReader = (parts: MoveParts) => {
  const { catalog, plugins } = parts
  const { held, deletedNetworks } = catalog.seeds.moves
  const chains = new Map<NetworkDefinition, string | null | undefined>()
  const chainOf = Effect.fnUntraced(function* (network: NetworkDefinition) {
    if (!chains.has(network)) chains.set(network, yield* findChain(parts, network))
    return chains.get(network)
  })

  return Effect.fnUntraced(function* ({ entry, network, formerIds }: Arrival) {
    const found: Array<Past> = []
    const unidentified: Array<string> = []
    const add = Effect.fnUntraced(function* (past: Past, chain: string | null | undefined) {
      const own = yield* chainOf(network)
      if (!mayBeOneChain(own, chain)) return
      found.push(past)
      if (own === null) unidentified.push(network.id)
      if (chain === null) unidentified.push(...past.networks)
    })
    const ids = [idOf(entry), ...formerIds]
    for (const id of ids) {
      for (const { definition: other } of catalog.networks.values()) {
        const past = areSiblings(plugins, network, other) ? yield* pastOn(parts, other.id, id) : null
        if (past && !(yield* wasRecreated(parts, other.id))) yield* add(past, yield* chainOf(other))
      }
      for (const [other, { module, chain }] of deletedNetworks) {
        // A network that is created again under its id gives the matches their old ids.
        const past = other !== network.id && module === network.module ? yield* pastOnDeleted(parts, other, id) : null
        if (past) yield* add(past, chain)
      }
    }
    const noted = ids
      .flatMap((id) => held.get(id) ?? [])
      .flatMap(({ network: on, readTo }) => {
        const other = catalog.networks.get(on)?.definition
        return found.length > 0 || (other && areSiblings(plugins, network, other)) ? [readTo] : []
      })
    if (found.length + noted.length === 0) return null
    const latest = (key: Exclude<keyof Past, "networks" | "unidentified">) =>
      found.map((past) => past[key]).reduce(maxCursor, BEFORE_ALL)
    return {
      networks: [...new Set(found.flatMap(({ networks }) => networks))],
      unidentified,
      readTo: noted.reduce(maxCursor, latest("readTo")),
      matchedTo: latest("matchedTo"),
      paymentsAfter: latest("paymentsAfter"),
    } satisfies Past
  })
}
