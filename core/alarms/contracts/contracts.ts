/*
 * Answers questions by address instead of by monitor: which addresses are watched, what they hold, and what their
 * monitors do not cover.
 *
 * - `contracts` collects the addresses that watches and selectors name, filters and sorts them, and returns a page. It
 *   asks no node. With `firingFirst`, open losses come first, and then other alarms.
 * - `coverage` inspects an address, and compares the presets that fit it with the monitors that exist now. Inspections
 *   cost RPC calls, so they are limited and cached.
 *
 * For example, if the coverage of 10 new addresses is asked for at once, 4 are inspected while 6 wait, and any that is
 * not done after 100 seconds fails. An inspection is reused for an hour, but a monitor that is added in that hour
 * counts at once.
 */
import { Cache, Clock, Effect, Exit, Semaphore } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { keyOfPageCursor, pageCursor } from "../../base/page-cursor.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { InvalidPosition, NotFound, type Refused } from "../../definitions/error.ts"
import { idOf } from "../../definitions/catalog/monitor-table.ts"
import { namedNetwork } from "../../definitions/watches/names.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { namesOf } from "../../flow/message/words.ts"
import { levelsOf, severityOf } from "../../model/resource.ts"
import { addressKey } from "../../model/watch.ts"
import { type SourceError, SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Party } from "../../plugin/contract/preset.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { inspectAddress } from "../presets/presets.ts"
import type { Backtests } from "../../services/trials/backtests.ts"
import { blindSpotsInWatch, type ProfileView, profileView } from "../watches/profile.ts"
import { type Holding, largestFirst, makeHoldings } from "./holdings.ts"
import { type MissingPreset, missingPresets } from "./missing-presets.ts"
import { findWatched, type Watched, type WatchedAddress } from "./watched.ts"

export interface ContractView {
  readonly network: string
  /** The address in the form in which its source shows it. */
  readonly address: string
  /** The address's name in its watch, or in its network's `names`. */
  readonly name: string | null
  /** The id of the watch that has it. */
  readonly watch: string | null
  /** The ids of the address's monitors, in order. */
  readonly monitors: ReadonlyArray<string>
  /** Gives what its watch's last inspection has found; null if there is none. */
  readonly profile: () => ProfileView | null
  /** Gives the `parties` of that profile, each with its name; null if it has none. */
  readonly parties: () => ReadonlyArray<Party & Pick<ContractView, "name">> | null
  /** Whether these texts of an event name other addresses of the monitor, and not this one. */
  readonly isAboutOthers: (monitor: string, texts: ReadonlyArray<string>) => boolean
}

export interface ContractSearch {
  readonly network?: string
  readonly watch?: string
  /** Lists the addresses with a loss first, then those with another alarm, and then those of watches. */
  readonly firingFirst?: boolean
  /** The monitors with unacknowledged critical matches, which count as alarms although no alert may be open. */
  readonly unacknowledged?: ReadonlyArray<string>
  /** A part of a name or address, in any case, an explorer's link, or the id of a monitor. */
  readonly search?: string
  readonly first: number
  readonly after?: string
}

export interface ContractPage {
  readonly items: ReadonlyArray<{ readonly cursor: string; readonly node: ContractView }>
  readonly hasNextPage: boolean
  readonly endCursor: string | null
  readonly totalCount: number
}

export interface Coverage {
  readonly summary: string
  readonly blindSpots: ReadonlyArray<string>
  readonly inspectedAt: number
  readonly missing: ReadonlyArray<MissingPreset>
  /**
   * The proxy that this address is the code of, if it is watched only for that. The proxy has the state and the events,
   * so nothing is missing here.
   */
  readonly implementationOf: string | null
}

export interface ContractQueries {
  /** @internal The addresses that watches and selectors name. No node is asked. */
  readonly contracts: (search: ContractSearch) => Effect.Effect<ContractPage, NotFound | InvalidPosition | StorageError>
  /** @internal For each address, what it holds according to the monitors of its watch, the largest first. */
  readonly holdings: (
    contracts: ReadonlyArray<Pick<ContractView, "network" | "address">>,
  ) => Effect.Effect<ReadonlyArray<ReadonlyArray<Holding>>, StorageError>
  /** @internal The largest holdings of all watches. It leaves out those that are empty or were not read yet. */
  readonly largestHoldings: (count: number) => Effect.Effect<ReadonlyArray<Holding>, StorageError>
  /** @internal What messages call the addresses of a network, by their canonical form. */
  readonly addressNames: (network: string) => Effect.Effect<Readonly<Record<string, string>>>
  /**
   * Compares a recent inspection of an address with the monitors as they are now. Null if its source has no presets.
   *
   * @internal
   */
  readonly coverage: (
    network: string,
    address: string,
  ) => Effect.Effect<Coverage | null, Refused | NotFound | SourceError>
}

const INSPECTIONS = { atOnce: 4, kept: 500, keptFor: "1 hour", failureKeptFor: "2 seconds", waitS: 100 } as const

const tooBusy = () =>
  new SourceUnavailable({
    reason: `it was not inspected within ${INSPECTIONS.waitS} s, as others came first; try again`,
  })

const viewOf = (
  catalog: Catalog,
  network: string,
  one: WatchedAddress,
  { plugin, byMonitor, names }: Watched,
): ContractView => {
  const { canonical, name, watch, monitors } = one
  const isAboutOthers: ContractView["isAboutOthers"] = (monitor, texts) => {
    const named = texts.flatMap((text) => plugin.address.parse(text) ?? [])
    return !named.includes(canonical) && named.some((other) => byMonitor.get(monitor)?.has(other))
  }
  const profile = () => profileView(catalog, addressKey({ network, address: canonical }))
  const parties = () =>
    profile()?.parties?.map((party) => ({
      ...party,
      name: names.get(plugin.address.parse(party.address) ?? "") ?? null,
    })) ?? null
  return { network, address: plugin.address.format(canonical), name, watch, monitors, profile, parties, isAboutOthers }
}

export const makeContractQueries = Effect.fnUntraced(function* (
  backtests: Backtests,
): Effect.fn.Return<ContractQueries, never, Engine | Plugins | Storage> {
  const { catalog } = yield* Engine
  const { networks, monitors, watches } = catalog
  const plugins = yield* Plugins
  const storage = yield* Storage

  const known = (id: string) => {
    const stored = networks.get(id)
    return stored === undefined ? Effect.fail(new NotFound({ resource: `network "${id}"` })) : Effect.succeed(stored)
  }

  const found = new WeakMap<object, Watched & { readonly network: object }>()
  /**
   * The watched addresses of a network, or null if the network or its plugin is missing. They are cached until a
   * monitor, a watch, the network or its plugin changes.
   */
  const watchedOn = Effect.fnUntraced(function* (id: string): Effect.fn.Return<Watched | null> {
    const network = namedNetwork(catalog, id)
    const plugin = network && pluginOfNetwork(plugins, network)
    if (network === undefined || plugin === undefined) return null
    const entries = monitors.ordered(id)
    const kept = found.get(entries)
    if (kept?.network === network && kept.plugin === plugin) return kept
    const watched = yield* findWatched(plugin, network, entries, watches)
    found.set(entries, { ...watched, network })
    return watched
  })

  const turns = yield* Semaphore.make(INSPECTIONS.atOnce)
  const inspections = yield* Cache.makeWith(
    Effect.fnUntraced(function* ([network, address]: readonly [network: string, address: string, revision: string]) {
      const inspecting = turns.withPermit(inspectAddress(backtests, (yield* known(network)).definition, address))
      const inspection = yield* Effect.timeoutOrElse(inspecting, {
        duration: INSPECTIONS.waitS * 1000,
        orElse: tooBusy,
      })
      const { summary, blindSpots = [], closedByWatch = [], suggestions, proxies } = inspection
      return { summary, blindSpots, closedByWatch, suggestions, proxies, inspectedAt: yield* Clock.currentTimeMillis }
    }),
    {
      capacity: INSPECTIONS.kept,
      timeToLive: (exit) => (Exit.isSuccess(exit) ? INSPECTIONS.keptFor : INSPECTIONS.failureKeptFor),
    },
  )

  /**
   * The proxy whose code an address is, if it is watched only for that. A monitor of a proxy's code names the proxy
   * first, so one inspection tells.
   */
  const proxyOf = Effect.fnUntraced(function* (network: string, revision: string, canonical: string, watched: Watched) {
    const { address: format } = watched.plugin
    const own = [...watched.byMonitor.values()].filter((addresses) => addresses.has(canonical))
    const firsts = own.map(([first]) => first)
    if (firsts[0] === undefined || firsts.includes(canonical)) return null
    const proxy = format.format(firsts[0])
    const codes = yield* Cache.get(inspections, [network, proxy, revision] as const).pipe(
      Effect.map(({ proxies }) => proxies.flatMap(({ implementations }) => implementations)),
      Effect.orElseSucceed((): ReadonlyArray<string> => []),
    )
    return codes.some((code) => format.parse(code) === canonical) ? proxy : null
  })

  /**
   * Ranks the monitors that have an alarm, with a digit that is 0 for the worst. A monitor of losses is known by its gate's
   * `incident`. As on the overview, an open loss comes before any other alarm, even if it only warns.
   */
  const alarmRanks = Effect.fnUntraced(function* (unacknowledged: ReadonlySet<string>) {
    const firing = yield* storage.firingMonitors()
    const ranks = new Map<string, number>()
    for (const id of unacknowledged.union(firing)) {
      const definition = monitors.get(id)?.stored.definition
      if (definition === undefined) continue
      const isLoss = "incident" in (definition.gate ?? {})
      const isCritical =
        unacknowledged.has(id) ||
        severityOf(definition) === "critical" ||
        (levelsOf(definition).length > 1 && (yield* storage.criticalAlerts(id, 1)).length > 0)
      if (isLoss && firing.has(id)) ranks.set(id, isCritical ? 0 : 1)
      else ranks.set(id, isLoss ? 2 : isCritical ? 3 : 4)
    }
    return ranks
  })

  const holdingsAt = yield* makeHoldings
  const keyOf = ({ network, address }: Pick<ContractView, "network" | "address">): string => {
    const definition = networks.get(network)?.definition
    const canonical = definition && pluginOfNetwork(plugins, definition)?.address.parse(address)
    return addressKey({ network, address: canonical ?? address })
  }

  return {
    addressNames: (id) =>
      Effect.sync(() => {
        const network = namedNetwork(catalog, id)
        return Object.fromEntries(namesOf(network && pluginOfNetwork(plugins, network), network?.names) ?? [])
      }),
    holdings: (contracts) => holdingsAt(contracts.map(keyOf)),
    largestHoldings: Effect.fnUntraced(function* (count) {
      const all = (yield* holdingsAt([...watches.addresses.keys()])).flat()
      return all
        .filter(({ balance }) => Number(balance) > 0)
        .toSorted(largestFirst)
        .slice(0, count)
    }),
    contracts: Effect.fnUntraced(function* ({
      network: only,
      watch,
      firingFirst,
      unacknowledged = [],
      search = "",
      first,
      after,
    }) {
      if (only !== undefined) yield* known(only)
      const last = after === undefined ? "" : keyOfPageCursor("contract", after)
      if (last === null) return yield* new InvalidPosition({ reason: "it is not a cursor of contracts" })
      const pasted = pastedId(search)
      const ranks = firingFirst === true ? yield* alarmRanks(new Set(unacknowledged)) : null
      const rankOf = (one: WatchedAddress): string =>
        ranks === null
          ? ""
          : `${one.monitors.flatMap((id) => ranks.get(id) ?? []).toSorted()[0] ?? "9"}${Number(one.watch === null)}`
      const selected: Array<{ key: string; network: string; one: WatchedAddress; watched: Watched }> = []
      for (const network of only === undefined ? [...networks.keys()] : [only]) {
        const watched = yield* watchedOn(network)
        if (watched === null) continue
        const exact = watched.plugin.address.parse(pasted)
        const isFound = ({ canonical, name, monitors: ids }: WatchedAddress) =>
          canonical === exact ||
          `${canonical}\n${name ?? ""}`.toLowerCase().includes(pasted.toLowerCase()) ||
          ids.includes(pasted)
        for (const one of watched.ordered)
          if ((watch === undefined || one.watch === watch) && isFound(one))
            selected.push({ key: rankOf(one) + one.key, network, one, watched })
      }
      const rest = selected.filter(({ key }) => key > last).toSorted((a, b) => (a.key < b.key ? -1 : 1))
      const items = rest.slice(0, first).map(({ key, network, one, watched }) => ({
        cursor: pageCursor("contract", key),
        node: viewOf(catalog, network, one, watched),
      }))
      const endCursor = items.at(-1)?.cursor ?? null
      return { items, hasNextPage: rest.length > first, endCursor, totalCount: selected.length }
    }),
    coverage: Effect.fnUntraced(function* (network, address) {
      const { definition, revision } = yield* known(network)
      if (plugins.source(definition.module)?.presets === undefined) return null
      const inspection = yield* Cache.get(inspections, [network, address, revision] as const)
      const { summary, suggestions, inspectedAt } = inspection
      const watched = yield* watchedOn(network)
      if (watched === null) return yield* new NotFound({ resource: `network "${network}"` })
      const existing = new Map(monitors.ordered(network).map((entry) => [idOf(entry), entry.stored]))
      const canonical = watched.plugin.address.parse(address) ?? address
      const implementationOf = yield* proxyOf(network, revision, canonical, watched)
      const missing = implementationOf === null ? missingPresets(canonical, suggestions, watched, existing) : []
      const isInWatch = watches.addresses.has(addressKey({ network, address: canonical }))
      const blindSpots = isInWatch ? blindSpotsInWatch(inspection) : inspection.blindSpots
      return { summary, blindSpots, inspectedAt, implementationOf, missing }
    }),
  }
})
