import { revisionOf } from "../../model/canonical.ts"
import { pluralOf, type ResourceKind } from "../../model/resource.ts"
import type { Stored } from "../../storage/stored.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"

/** The kinds of resources that have a definition. Lists have members instead. */
export type DefinedKind = Exclude<ResourceKind, "list">

/** The kinds with a definition, ordered so that each refers only to those before it. */
export const DEFINED_KINDS = [
  "network",
  "sink",
  "monitor",
  "route",
  "silence",
  "watch",
] as const satisfies Array<DefinedKind>

export type Definition = { readonly id: string }

const mapOf = ({ catalog }: CurrentDefinitions, kind: "network" | "route" | "silence" | "watch") =>
  kind === "network" ? catalog.networks : catalog[pluralOf(kind)].all

/** The stored definition of a resource. That of a silence may have expired. */
export const storedOf = (
  current: CurrentDefinitions,
  kind: DefinedKind,
  id: string,
): Stored<Definition> | undefined => {
  if (kind === "monitor") return current.catalog.monitors.get(id)?.stored
  return kind === "sink" ? current.sinks.get(id) : mapOf(current, kind).get(id)
}

/** The sorted ids of the stored resources of a kind, without the silences that have expired at a time in ms. */
export const storedIds = ({ catalog, sinks }: CurrentDefinitions, kind: ResourceKind, now: number): Array<string> => {
  const ids = {
    network: () => catalog.networks.keys(),
    sink: () => sinks.all().map(({ definition }) => definition.id),
    monitor: () => catalog.monitors.keys(),
    list: () => catalog.lists.all.keys(),
    route: () => catalog.routes.all.keys(),
    silence: () => catalog.silencesAt(now).map(({ definition }) => definition.id),
    watch: () => catalog.watches.all.keys(),
  }
  return [...ids[kind]()].toSorted()
}

/** The keys whose values differ. */
export const changedKeys = (before: object, after: object): ReadonlyArray<string> => {
  const was = new Map(Object.entries(before))
  const is = new Map(Object.entries(after))
  return [...new Set([...is.keys(), ...was.keys()])].filter(
    (key) => revisionOf([is.get(key)]) !== revisionOf([was.get(key)]),
  )
}
