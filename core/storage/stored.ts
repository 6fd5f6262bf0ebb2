import type { Cursor } from "../model/cursor.ts"
import type { PendingNotice } from "../model/notice.ts"
import type { MonitorDefinition, NetworkDefinition, ResourceKind, SinkDefinition } from "../model/resource.ts"
import type { RouteDefinition, SilenceDefinition } from "../model/routing.ts"
import type { Derivation, WatchDefinition } from "../model/watch.ts"
import type { Skipped } from "../plugin/contract/source.ts"
import type { AuditRow } from "./operations/audit.ts"
import type { NewReread, RereadId } from "./operations/rereads.ts"
import type { ListChange, ListInheritance } from "./operations/lists.ts"

export interface Stored<D> {
  readonly definition: D
  /** A hash of the definition, which changes with every change of that. */
  readonly revision: string
}

/** Primaries that a source could not read for a monitor. */
export interface SkippedRange extends Omit<Skipped, "interest"> {
  /**
   * The part of the selector that is at fault, if the source could read the primaries: it did not decode its events, or
   * they repeat another monitor's.
   */
  readonly subject?: string
  /** When the first and the last of the range's primaries were skipped, in ms. Releases before 0.5.0 store neither. */
  readonly since?: number
  readonly at?: number
  /** How many calls the cheap rechecks that start by themselves have spent on this range. */
  readonly calls?: number
  /** Set while its monitor has not taken effect since it was disabled, so that the range may still grow. */
  readonly isOpen?: true
}

export interface StoredMonitor extends Stored<MonitorDefinition> {
  /** Hash of selector, predicate and gate. */
  readonly matchRevision: string
  /** The cursor before the first batch that this `matchRevision` saw; null until then. */
  readonly effectiveFrom: Cursor | null
  /**
   * What the source could not read for the monitor. A put writes it only if the monitor starts afresh. Otherwise
   * `putSkipped` does.
   */
  readonly skipped?: ReadonlyArray<SkippedRange>
}

/** What the owner of a network records about a monitor. It does not change the version of the resources. */
export interface MonitorProgress extends Pick<StoredMonitor, "matchRevision" | "effectiveFrom" | "skipped"> {
  readonly id: string
}

export interface StoredSink extends Stored<SinkDefinition> {
  /** Why it is paused, for all networks; null while it is not. Stays when the definition changes. */
  readonly paused: string | null
}

export interface StoredWatch extends Stored<WatchDefinition> {
  /** The canonical form of each of its addresses, in their order. So they are known without the sources' plugins. */
  readonly canonical: ReadonlyArray<string>
}

export interface StoredResources {
  readonly networks: ReadonlyArray<Stored<NetworkDefinition>>
  readonly monitors: ReadonlyArray<StoredMonitor>
  readonly sinks: ReadonlyArray<StoredSink>
  readonly routes: ReadonlyArray<Stored<RouteDefinition>>
  /** The silences, of which some may have expired. */
  readonly silences: ReadonlyArray<Stored<SilenceDefinition>>
  readonly watches: ReadonlyArray<StoredWatch>
  readonly derivations: ReadonlyArray<Derivation>
  /** The version of the resources. It increases with every change of any of them. */
  readonly version: number
}

export interface StampedVersion {
  readonly version: number
  /**
   * A random text that tells this version from one with the same number that a restore undid. Null if a release before
   * c8cbbf5 made the version.
   */
  readonly stamp: string | null
}

/** The ids of resources by kind. A derivation's id is its `addressKey`. */
export type ResourceIds = Readonly<Record<ResourceKind | "derivation", ReadonlyArray<string>>>

/** The resources that may have changed since some version, with their seeds. */
export interface ResourceUpdate extends StoredResources, StampedVersion {
  /** What was read: a resource that is named here and missing from the update is deleted. Null if all were read. */
  readonly ids: ResourceIds | null
  readonly seeds: ReadonlyArray<SeedRecord>
}

/** The seed that was last applied to a resource. */
export interface SeedRecord {
  readonly kind: ResourceKind
  readonly id: string
  /** The path of the seed's file. It is empty once the resource is deleted. */
  readonly path: string
  /** The hash of the seed in the directory that servers follow; empty if there was none. */
  readonly hash: string
  /** What tells which parts of that seed have changed since. A record that is stored without it keeps the old one. */
  readonly base?: string
}

/** The definition of a payment monitor that a change ends. */
export interface EndingDefinition {
  readonly definition: MonitorDefinition
  /** The revision that its matches have. */
  readonly revision: string
  /** The monitor's ledgers at the time. */
  readonly ledgers: ReadonlyArray<string>
  /** The ids of its lists of recipients. */
  readonly recipientLists: ReadonlyArray<string>
  /** The primary of its first event that waits for a slow read. The network has passed that, but has not matched it. */
  readonly firstWaiting?: number | undefined
}

/**
 * An atomic set of resource changes. A monitor that stays enabled keeps the `effectiveFrom` that is stored for the
 * same `matchRevision`.
 */
export interface ResourceChanges {
  /** The expected version. The change fails with `StaleResources` if the stored version differs. */
  readonly basedOn?: number
  /**
   * The stamp that the stored version must have, and the stamp for the new version. The change fails with
   * `StaleResources` if the stored stamp differs.
   */
  readonly stamps?: { readonly basedOn: string | null; readonly next: string }
  readonly putNetworks?: ReadonlyArray<Stored<NetworkDefinition>>
  readonly putMonitors?: ReadonlyArray<StoredMonitor>
  /** @internal Replaces the skipped ranges of monitors, also of those that continue unchanged. */
  readonly putSkipped?: ReadonlyArray<{ readonly id: string; readonly skipped: ReadonlyArray<SkippedRange> }>
  /** Those of `putMonitors` whose replaced definition uses lists. */
  readonly listUsers?: ReadonlyArray<string>
  /** @internal The definitions of payment monitors that this change edits or deletes. */
  readonly endingDefinitions?: ReadonlyArray<EndingDefinition>
  readonly putSinks?: ReadonlyArray<Stored<SinkDefinition>>
  readonly putRoutes?: ReadonlyArray<Stored<RouteDefinition>>
  readonly putSilences?: ReadonlyArray<Stored<SilenceDefinition>>
  readonly putWatches?: ReadonlyArray<StoredWatch>
  readonly putDerivations?: ReadonlyArray<Derivation>
  /** Pauses sinks with a reason, or resumes them with null. */
  readonly pauseSinks?: ReadonlyArray<{ readonly id: string; readonly paused: string | null }>
  readonly deleteMonitors?: ReadonlyArray<string>
  readonly deleteSinks?: ReadonlyArray<string>
  readonly deleteRoutes?: ReadonlyArray<string>
  readonly deleteSilences?: ReadonlyArray<string>
  readonly deleteWatches?: ReadonlyArray<string>
  /** The derivations to delete, by their `addressKey`. */
  readonly deleteDerivations?: ReadonlyArray<string>
  /** Removes the networks and all their rows. Feed positions continue if a network is created again. */
  readonly deleteNetworks?: ReadonlyArray<string>
  readonly lists?: ReadonlyArray<ListChange>
  /** @internal */
  readonly inheritances?: ReadonlyArray<ListInheritance>
  readonly deleteLists?: ReadonlyArray<string>
  readonly seeds?: ReadonlyArray<SeedRecord>
  readonly notices?: ReadonlyArray<PendingNotice>
  /** The rows of the audit log that describe this change. */
  readonly audit?: ReadonlyArray<AuditRow>
  /** The backfills and rechecks to start. Each replaces the last one with its id. */
  readonly startRereads?: ReadonlyArray<NewReread>
  readonly cancelRereads?: ReadonlyArray<RereadId>
  /**
   * Drops the backlog and dead letters of sinks or monitors. Pending rows are cancelled, and the others discarded.
   * The payments that a monitor has set aside stay.
   */
  readonly discard?: ReadonlyArray<{ readonly sink: string } | { readonly monitor: string }>
}

const DELETIONS = {
  network: "deleteNetworks",
  monitor: "deleteMonitors",
  sink: "deleteSinks",
  list: "deleteLists",
  route: "deleteRoutes",
  silence: "deleteSilences",
  watch: "deleteWatches",
} as const

export const deletedIds = (changes: ResourceChanges, kind: ResourceKind): ReadonlyArray<string> =>
  changes[DELETIONS[kind]] ?? []

/** The changes that delete resources of several kinds. */
export const deletionsOf = (ids: Readonly<Record<ResourceKind, ReadonlySet<string>>>): ResourceChanges =>
  Object.fromEntries(Object.entries(ids).map(([kind, some]) => [DELETIONS[kind as ResourceKind], [...some]]))
