import { RESOURCE_KINDS, type ResourceKind } from "../../model/resource.ts"
import { deletedIds, type ResourceChanges, type ResourceUpdate, type SeedRecord } from "../../storage/stored.ts"
import { MoveNotes } from "../moves/notes.ts"

const keyOf = (kind: ResourceKind, id: string): string => `${kind} ${id}`

/** A seed's path without the index that it has among several definitions in one file. */
export const fileOf = (path: string): string => path.replace(/\[\d+\]$/, "")

/** Finds a resource's record among these. */
export const recordsOf = (records: ReadonlyArray<SeedRecord>) => {
  const byKey = new Map(records.map((record) => [keyOf(record.kind, record.id), record]))
  return (kind: ResourceKind, id: string): SeedRecord | undefined => byKey.get(keyOf(kind, id))
}

/** The path in the record of a resource that an embedding program's `resources` define. */
export const IN_PROGRAM = "(resources)"

/** The path of a monitor that duplicates one of `resources`, and was stored before origins were recorded. */
export const MAYBE_IN_PROGRAM = "(unknown)"

/** The path of a monitor that an applied folder seems to have renamed, or hands to a watch. No start reads that folder again, so this is stored. */
export const REPLACED = "(replaced)"

export const isFile = (path: string): boolean => ![IN_PROGRAM, MAYBE_IN_PROGRAM, REPLACED, ""].includes(path)

/** The record of a resource that its origin no longer defines. */
export interface LeftRecord extends SeedRecord {
  /** Why pruning did not delete it. */
  readonly keptBecause?: string
}

/** Which seed file or program defined each resource. */
export class SeedOrigins {
  readonly #records = new Map<string, SeedRecord>()
  readonly #left = new Map<string, LeftRecord>()
  /** The seeds that this process follows, as it last applied them. */
  followed = recordsOf([])
  /** The notes about moved monitors, which are stored among these records. */
  moves = new MoveNotes()

  get records(): ReadonlyArray<SeedRecord> {
    return [...this.#records.values()]
  }

  recordOf(kind: ResourceKind, id: string): SeedRecord | undefined {
    return this.#records.get(keyOf(kind, id))
  }

  /** The file that defined a resource, relative to its seeds directory. Null if none did. */
  fileOf(kind: ResourceKind, id: string): string | null {
    const path = this.recordOf(kind, id)?.path ?? ""
    return isFile(path) ? fileOf(path) : null
  }

  noteLeft(record: LeftRecord): void {
    this.#left.set(keyOf(record.kind, record.id), record)
  }

  /** Whether a resource was noted as left over, and was neither deleted nor defined again since. */
  isLeft(kind: ResourceKind, id: string): boolean {
    const left = this.#left.get(keyOf(kind, id))
    const now = this.recordOf(kind, id)
    return left !== undefined && left.path === now?.path && left.hash === now.hash && !this.followed(kind, id)
  }

  get left(): ReadonlyArray<LeftRecord> {
    return [...this.#left.values()].filter(({ kind, id }) => this.isLeft(kind, id))
  }

  /** The records to store with a put through the API, which takes over a resource that is left over. */
  takeOver(kind: ResourceKind, id: string): ReadonlyArray<SeedRecord> {
    return this.isLeft(kind, id) ? [{ ...this.recordOf(kind, id)!, path: "" }] : []
  }

  /** Follows what was read from the database. */
  update({ ids, seeds }: ResourceUpdate): void {
    if (ids === null) {
      this.#records.clear()
      this.moves = new MoveNotes()
    }
    this.change({ seeds })
  }

  /** Follows a change that was stored. */
  change(changes: ResourceChanges): void {
    for (const kind of RESOURCE_KINDS) {
      for (const id of deletedIds(changes, kind)) {
        const record = this.recordOf(kind, id)
        if (record !== undefined) this.#records.set(keyOf(kind, id), { ...record, path: "" })
      }
    }
    for (const record of changes.seeds ?? []) {
      this.#records.set(keyOf(record.kind, record.id), record)
      this.moves.read(record)
      if (record.path === REPLACED) this.noteLeft(record)
    }
  }
}
