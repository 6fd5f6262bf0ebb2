import { RESOURCE_KINDS, type ResourceKind } from "../../model/resource.ts"
import { deletedIds, type ResourceChanges, type ResourceUpdate, type SeedRecord } from "../../storage/stored.ts"

const keyOf = (kind: ResourceKind, id: string): string => `${kind} ${id}`

/** A seed's path without the index that it has among several definitions in one file. */
export const fileOf = (path: string): string => path.replace(/\[\d+\]$/, "")

/** Finds a resource's record among these. */
export const recordsOf = (records: ReadonlyArray<SeedRecord>) => {
  const byKey = new Map(records.map((record) => [keyOf(record.kind, record.id), record]))
  return (kind: ResourceKind, id: string): SeedRecord | undefined => byKey.get(keyOf(kind, id))
}

/** Which seed file defined each resource. */
export class SeedOrigins {
  readonly #paths = new Map<string, string>()
  /** The seeds that this process follows, as it last applied them. */
  followed = recordsOf([])

  /** Relative to its directory. Null if no file defined the resource. */
  fileOf(kind: ResourceKind, id: string): string | null {
    return fileOf(this.#paths.get(keyOf(kind, id)) ?? "") || null
  }

  /** Follows what was read from the database. */
  update({ ids, seeds }: ResourceUpdate): void {
    if (ids === null) this.#paths.clear()
    this.change({ seeds })
  }

  /** Follows a change that was stored. */
  change(changes: ResourceChanges): void {
    for (const kind of RESOURCE_KINDS) for (const id of deletedIds(changes, kind)) this.#paths.delete(keyOf(kind, id))
    for (const { kind, id, path } of changes.seeds ?? []) this.#paths.set(keyOf(kind, id), path)
  }
}
