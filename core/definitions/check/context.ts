/* What the checks of one set of definitions share. */
import { Predicate, type Result } from "effect"
import type { Problem } from "../../model/problem.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Catalog } from "../catalog/catalog.ts"
import type { NetworkSource } from "../catalog/network-plugin.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"

export interface CheckContext {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly plugins: Plugins["Service"]
  /** Whether the set comes from seed files or a program's `resources`, and not from a request or a watch. */
  readonly isSeed: boolean
  /** Whether a watch has generated the definitions. */
  readonly isDerived?: boolean
  /** Whether the definitions are only tried on past blocks, so that no ledger gets their matches. */
  readonly isTrial?: boolean
  /** At a program's start: whether its earlier release has run an action on a monitor without confirmations of its own. */
  readonly wasUnconfirmed?: (action: string, monitor: string) => boolean
  /** Stored monitors that are deleted with the set, and so need not fit it. */
  readonly deletedMonitors: ReadonlySet<string>
}

/** A definition as it is to be stored, or its problems. */
export type Checked<A> = Result.Result<A, ReadonlyArray<Problem>>

/** The networks as they will be once the set is stored, by id. Null for a refused one whose plugin is unknown. */
export type FutureNetworks = ReadonlyMap<string, NetworkSource | null>

/** Reads a field of a definition that is not decoded, and may be invalid. */
export const fieldOf = (input: unknown, name: string): unknown =>
  Predicate.hasProperty(input, name) ? input[name] : undefined
