// oxlint-disable no-underscore-dangle -- MikroORM's names
import { type EntityManager, type EntityMetadata, helper, ReferenceKind } from "@mikro-orm/core"
import type { Session } from "../store/session.ts"
import { changedEntities } from "./changes.ts"

/** A row that a run changes, with the version that it read. */
interface Read {
  readonly meta: EntityMetadata<any>
  readonly schema: string | undefined
  /** The row's primary key, as the database has it. */
  readonly id: unknown
  readonly version: number
}

const isPlain = (meta: EntityMetadata<any>): boolean =>
  meta.root.inheritanceType === undefined &&
  !meta.compositePK &&
  meta
    .getPrimaryProps()
    .every(({ kind, hasConvertToDatabaseValueSQL }) => kind === ReferenceKind.SCALAR && !hasConvertToDatabaseValueSQL)

/** Names the rows that a run writes, except new ones whose key the database generates. */
export const changedRows = (em: EntityManager): ReadonlyArray<string> =>
  changedEntities(em)
    .map((entity) => helper(entity))
    .filter((entity) => entity.hasPrimaryKey())
    .map((entity) => `${entity.__meta.root.tableName} ${entity.getSerializedPrimaryKey()}`)

const readsOf = (em: EntityManager): ReadonlyArray<Read> =>
  changedEntities(em).flatMap((entity) => {
    const { __meta: meta, __originalEntityData: original, __schema: schema } = helper(entity)
    if (original === undefined || !isPlain(meta)) return []
    const id = original[meta.primaryKeys[0]!]
    const version = entity[meta.versionProperty]
    return typeof id !== "object" && typeof version === "number" ? [{ meta, schema, id, version }] : []
  })

const tableOf = ({ meta, schema }: Read): string => `${schema} ${meta.uniqueName}`

const rowOf = (read: Read): string => `${tableOf(read)} ${read.id}`

/**
 * Predicts which runs will conflict if they are flushed in this order, with one statement per table. It sees only
 * entities with a simple key and an integer version. The flush still checks every version.
 */
export const findStale = async (
  reader: EntityManager,
  { on }: Session,
  runs: ReadonlyArray<EntityManager>,
): Promise<ReadonlyMap<EntityManager, EntityMetadata<any>>> => {
  const reads = runs.map(readsOf)
  const versions = new Map<string, number>()
  for (const [table, own] of Map.groupBy(reads.flat(), tableOf)) {
    const { meta, schema } = own[0]!
    const key = meta.primaryKeys[0]!
    const version = meta.versionProperty
    const where = { [key]: { $in: own.map(({ id }) => id) } }
    const rows = await reader
      .getDriver()
      .find<any>(meta.class, where, { ctx: on, schema, fields: [key, version] } as never)
    for (const row of rows) versions.set(`${table} ${row[key]}`, Number(row[version]))
  }
  const stale = new Map<EntityManager, EntityMetadata<any>>()
  for (const [i, own] of reads.entries()) {
    const changed = own.find((read) => read.version < (versions.get(rowOf(read)) ?? read.version))
    if (changed !== undefined) stale.set(runs[i]!, changed.meta)
    else for (const read of own) versions.set(rowOf(read), read.version + 1)
  }
  return stale
}
