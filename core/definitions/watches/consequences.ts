import { addressKey, type Derivation } from "../../model/watch.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { IN_PROGRAM, isFile } from "../seeds/origins.ts"
import { entriesOf, type WatchEntry } from "./watch-table.ts"

/** What else must be stored with a change, so that every derived monitor has a watched address. */
export interface Consequences {
  readonly derivations: ReadonlyArray<Derivation>
  /** The `addressKey` of each derivation to delete. */
  readonly deleteDerivations: ReadonlyArray<string>
  /** The monitors that no address derives any more. */
  readonly orphans: ReadonlySet<string>
  /** The addresses that no watch has any more. */
  readonly unwatched: ReadonlyArray<WatchEntry>
  /** Forgets the files of the monitors that a watch adopts. So a file that comes back is applied, and takes its monitor back. */
  readonly seeds: ReadonlyArray<SeedRecord>
}

/**
 * Works out what else must be stored with a change. An address that moves to another watch keeps its derivation and its
 * monitors.
 *
 * @param records the seed records that are stored with the change. A seed or a program that defines a derived monitor
 * takes it from its watch.
 */
export const consequencesOf = (
  { watches, seeds, monitors }: Catalog,
  set: Pick<CheckedSet, "watches" | "derivations">,
  deletedWatches: ReadonlySet<string>,
  records: ReadonlyArray<Omit<SeedRecord, "hash">>,
): Consequences => {
  const declared = new Set(
    records.flatMap(({ kind, id, path }) => (kind === "monitor" && (isFile(path) || path === IN_PROGRAM) ? [id] : [])),
  )
  const changed = new Map<string, Derivation | null>(set.derivations?.map((one) => [addressKey(one), one]))
  const current = (key: string) => (changed.has(key) ? changed.get(key) : watches.derivations.get(key)) ?? null

  const put = new Map(set.watches.flatMap(entriesOf).map((entry) => [addressKey(entry), entry]))
  const unwatched = [...new Set([...deletedWatches, ...set.watches.map(({ definition }) => definition.id)])]
    .flatMap((id) => watches.all.get(id) ?? [])
    .flatMap(entriesOf)
    .filter((entry) => !put.has(addressKey(entry)))
  for (const key of unwatched.map(addressKey)) if (current(key) !== null) changed.set(key, null)
  for (const [key, { watch }] of put) {
    const derivation = current(key)
    if (derivation !== null && derivation.watch !== watch) changed.set(key, { ...derivation, watch })
  }
  for (const key of new Set([...declared].flatMap((id) => watches.ownersOf(id).map(addressKey)))) {
    const kept = current(key)
    if (kept !== null) changed.set(key, { ...kept, monitors: kept.monitors.filter((id) => !declared.has(id)) })
  }

  const derivations = [...changed.values()].filter((one) => one !== null)
  const listed = new Set(derivations.flatMap((one) => one.monitors))
  const released = new Set([...changed.keys()].flatMap((key) => watches.derivations.get(key)?.monitors ?? []))
  const isOrphan = (id: string) =>
    monitors.has(id) && watches.ownersOf(id).every((owner) => changed.has(addressKey(owner)))
  return {
    derivations,
    deleteDerivations: [...changed].flatMap(([key, one]) => (one === null ? [key] : [])),
    orphans: new Set([...released.difference(listed).difference(declared)].filter(isOrphan)),
    unwatched,
    seeds: [...listed].flatMap((id): ReadonlyArray<SeedRecord> => {
      const record = seeds.recordOf("monitor", id)
      return record?.path || record?.hash ? [{ ...record, path: "", hash: "" }] : []
    }),
  }
}
