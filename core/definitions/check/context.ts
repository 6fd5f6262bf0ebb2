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
