import { Lists } from "../../flow/lists/lists.ts"
import type { Confirmations, DeclaredConfirmations } from "../../model/confirmations.ts"
import { MatchIndex, type ServedBy } from "../../model/match-index.ts"
import { atLevel, escalates, levelsOf, type MonitorDefinition, type NetworkDefinition } from "../../model/resource.ts"
import { silenceEnd, type SilenceDefinition, silenceStart } from "../../model/routing.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import type { CompiledGate } from "../../rules/gates/observation.ts"
import type { Stored } from "../../storage/stored.ts"
import type { MonitorSubscribers } from "../check/subscribers.ts"
import { SeedOrigins } from "../seeds/origins.ts"
import { isCountedOnce } from "../warnings/counted-once.ts"
import { Overlaps } from "../warnings/overlaps.ts"
import { WatchTable } from "../watches/watch-table.ts"
import { type MonitorEntry, MonitorTable } from "./monitor-table.ts"
import { MonitorTotals } from "./monitor-totals.ts"
import { makeRoutes, makeSilences, type Rule, type Silence } from "./routing.ts"
import { servedBy } from "./served.ts"

export type { MonitorEntry }

const NONE: ReadonlyArray<string> = []

/**
 * This process's copy of the stored resources. One writer at a time updates it, after storing the change.
 * Pipelines read it for every batch. Sinks are in the sink registry.
 */
export class Catalog {
  readonly networks = new Map<string, Stored<NetworkDefinition>>()
  /** The confirmations of each sink. They change at one moment with the networks, because a wait may move between the two. */
  readonly sinkWaits = new Map<string, DeclaredConfirmations>()
  /** For each network whose confirmations another process has lowered: those that this program's actions still wait for. */
  readonly keptWaits = new Map<string, Confirmations>()
  readonly monitors: MonitorTable = new MonitorTable(
    (id) => this.watches.isDerived(id),
    (entry, fields) => this.overlaps.repetitionIn(entry, fields),
  )
  readonly overlaps: Overlaps
  readonly lists: Lists = new Lists(
    (network) => this.totals.get(network)?.listsOfRecipients.keys() ?? NONE,
    (network) => this.siblingsOf(network),
  )
  readonly routes = makeRoutes()
  readonly silences = makeSilences((monitor) => this.servedBy(monitor))
  readonly watches = new WatchTable()
  readonly seeds = new SeedOrigins()
  /** The program's actions and function sinks, by monitor. They are set once, when the program starts. */
  subscribers: MonitorSubscribers = new Map()
  /** Rises when the end of a silence or a change of waits may have stored notices, so that their job reads the database. */
  noticeChanges = 0
  /** Why a network is paused for a monitor that has moved to it. It changes at one moment with the monitors. */
  pausedByMoves: ReadonlyMap<string, string> = new Map()
  /** The networks whose last payments no other network would retract since a move in this process, with its warning. */
  readonly unfinalNetworks = new Map<string, string>()
  /** Networks that drain before they are removed. */
  readonly deleting = new Set<string>()
  /** Whether a sink is a destination. It is asked each time, because a sink's module or its plugin may change. */
  readonly isDestination: (sink: string) => boolean
  readonly servedBy: ServedBy
  readonly #isOneChain: (a: NetworkDefinition, b: NetworkDefinition) => boolean
  readonly #totals = new Map<string, MonitorTotals>()
  /** The changes of routes that the totals reflect. */
  #countedRoutes = 0

  constructor(
    isDestination: (sink: string) => boolean,
    sourceOf?: (network: NetworkDefinition) => SourcePlugin | undefined,
    isOneChain: (a: NetworkDefinition, b: NetworkDefinition) => boolean = () => false,
  ) {
    this.#isOneChain = isOneChain
    this.servedBy = (monitor) => {
      const network = this.networks.get(monitor.network)?.definition
      return servedBy(monitor, this.watches.ownersOf(monitor.id), network && sourceOf?.(network))
    }
    this.isDestination = isDestination
    this.overlaps = new Overlaps({
      networkOf: (id) => this.networks.get(id)?.definition,
      sourceOf: (network) => sourceOf?.(network),
      monitorsOf: (network) => this.monitorsOf(network),
      isCountedOnce: (monitors) => isCountedOnce(this, monitors),
    })
    this.monitors.onChange = (before, after) => {
      if (this.#countedRoutes !== this.routes.changes) return
      if (before !== undefined) this.#count(before, -1)
      if (after !== undefined) this.#count(after, 1)
    }
  }

  #count(entry: MonitorEntry, by: 1 | -1): void {
    const { definition } = entry.stored
    const totals = this.#totals.get(definition.network) ?? new MonitorTotals()
    totals.count(entry, this.effectiveSinks(definition), by)
    if (totals.all === 0) this.#totals.delete(definition.network)
    else this.#totals.set(definition.network, totals)
  }

  /** The totals of each network that has monitors. */
  get totals(): ReadonlyMap<string, MonitorTotals> {
    if (this.#countedRoutes !== this.routes.changes) {
      this.#countedRoutes = this.routes.changes
      this.#totals.clear()
      for (const entry of this.monitors.values()) this.#count(entry, 1)
    }
    return this.#totals
  }

  /** The other networks that are known to read a network's chain. */
  siblingsOf(network: string): ReadonlyArray<string> {
    const own = this.networks.get(network)?.definition
    if (own === undefined) return NONE
    return [...this.networks].flatMap(([id, { definition }]) =>
      id !== network && this.#isOneChain(own, definition) ? [id] : [],
    )
  }

  monitorsOf(network: string): ReadonlyArray<MonitorEntry> {
    return this.monitors.of(network)
  }

  enabledMonitorsOf(network: string): ReadonlyArray<MonitorEntry> {
    return this.monitorsOf(network).filter(({ stored }) => stored.definition.enabled)
  }

  /** The monitors that use an extension. */
  extendedMonitors(): ReadonlyArray<MonitorEntry> {
    return [...this.totals.values()].flatMap(({ extended }) => [...extended])
  }

  /** The networks whose monitors reach a sink. */
  networksOfSink(sink: string): ReadonlyArray<string> {
    return [...this.totals].flatMap(([network, { sinks }]) => (sinks.has(sink) ? [network] : []))
  }

  /** The monitors that any of these routes or silences selects. */
  monitorsOfRules(rules: ReadonlyArray<Rule>): ReadonlyArray<MonitorDefinition> {
    if (rules.length === 0) return []
    const index = new MatchIndex(rules, (selecting) => selecting.length > 0, this.servedBy)
    const monitors = [...this.monitors.values()].map(({ stored }) => stored.definition)
    return monitors.filter((monitor) => levelsOf(monitor).some((level) => index.of(level)))
  }

  networksOfRules(rules: ReadonlyArray<Rule>): ReadonlyArray<string> {
    return [...new Set(this.monitorsOfRules(rules).map(({ network }) => network))]
  }

  /** A monitor's own sinks and those of its routes, each once, for the matches that have its `severity`. */
  sinksAt(level: MonitorDefinition): ReadonlyArray<string> {
    return this.routes.all.size === 0 ? (level.sinks ?? NONE) : this.routes.of(level)
  }

  /** The sinks that any of a monitor's matches can reach, at any of its severities. */
  effectiveSinks(monitor: MonitorDefinition): ReadonlyArray<string> {
    if (!escalates(monitor)) return this.sinksAt(monitor)
    return [...new Set(levelsOf(monitor).flatMap((level) => this.sinksAt(level)))]
  }

  /**
   * The sinks that a monitor's matches go to now; null if it is gone, disabled or moved to another network.
   * @param severity that of a critical alert
   */
  sinksOf(network: string, monitor: string, severity?: "critical"): ReadonlyArray<string> | null {
    const definition = this.monitors.get(monitor)?.stored.definition
    const isLive = definition !== undefined && definition.enabled && definition.network === network
    return isLive ? this.sinksAt(atLevel(definition, severity)) : null
  }

  /** The compiled gate of a monitor, or null if it has none or does not compile. */
  gateOf(monitor: string): CompiledGate | null {
    const active = this.monitors.get(monitor)?.active
    return active?._tag === "Success" ? (active.success.compiled.gate ?? null) : null
  }

  /**
   * Of the silences that hold for a monitor and a sink at a time in ms, the one that ends last.
   * @param key as the monitor's gate stores it. Without it, only silences of the whole monitor count.
   */
  silenceOf(monitor: MonitorDefinition, sink: string, now: number, key?: string): Silence | undefined {
    if (this.silences.all.size === 0) return undefined
    const gate = key === undefined ? null : this.gateOf(monitor.id)
    const silence = this.silences
      .of(monitor)
      .find(
        ({ start, sinks, keys }) =>
          start <= now && (sinks?.has(sink) ?? true) && (keys === null || (gate !== null && keys.has(gate, key!))),
      )
    return silence !== undefined && silence.end > now && this.isDestination(sink) ? silence : undefined
  }

  /** The silences that have not expired at a time in ms. */
  silencesAt(now: number): ReadonlyArray<Stored<SilenceDefinition>> {
    return [...this.silences.all.values()].filter(({ definition }) => silenceEnd(definition) > now)
  }

  /** The silences that have started and not expired at a time in ms. */
  silencesInForce(now: number): ReadonlyArray<Stored<SilenceDefinition>> {
    return this.silencesAt(now).filter(({ definition }) => silenceStart(definition) <= now)
  }
}
