// oxlint-disable no-underscore-dangle -- MikroORM's names
import { type AnyEntity, type EntityManager, type EntityMetadata, helper, ReferenceKind } from "@mikro-orm/core"
import type { Session } from "../store/session.ts"
import { knownEntities } from "./changes.ts"

/** A row that needs nothing from a flush but its insert. */
export interface NewRow {
  readonly meta: EntityMetadata<any>
  readonly payload: object
}

/** Rows per statement. */
const ROWS = 300

const isPlainAndNew = (entity: AnyEntity, defaultSchema: string | undefined): boolean => {
  const { __meta: meta, __originalEntityData: original, __initialized: initialized, __schema: schema } = helper(entity)
  return (
    initialized &&
    original === undefined &&
    schema === (meta.schema ?? defaultSchema) &&
    meta.root.inheritanceType === undefined &&
    Object.values(meta.hooks).every((hooks) => hooks.length === 0) &&
    meta.props.every(
      ({ kind, name, nullable, autoincrement, defaultRaw }) =>
        kind === ReferenceKind.SCALAR && (nullable || autoincrement || defaultRaw || entity[name] != null),
    )
  )
}

/**
 * The rows of a run that only created complete entities without relations, hooks or inheritance. Null if it needs a
 * flush. The EntityManager can still be flushed afterwards.
 */
export const newRows = (em: EntityManager): ReadonlyArray<NewRow> | null => {
  const uow = em.getUnitOfWork()
  if (em.schema !== undefined || uow.getRemoveStack().size > 0) return null
  if (
    !knownEntities(em)
      .values()
      .every((entity) => isPlainAndNew(entity, em.config.getSchema()))
  )
    return null
  uow.computeChangeSets()
  return uow.getChangeSets()
}

/** Inserts the rows of many runs, with one statement for those that set the same columns of a table. */
export const insertRows = async (em: EntityManager, { on }: Session, rows: ReadonlyArray<NewRow>): Promise<void> => {
  const options = { ctx: on, convertCustomTypes: false, processCollections: false }
  for (const alike of Map.groupBy(rows, ({ meta, payload }) => `${meta.uniqueName} ${Object.keys(payload)}`).values()) {
    for (let i = 0; i < alike.length; i += ROWS) {
      const payloads = alike.slice(i, i + ROWS).map(({ payload }) => payload)
      await em.getDriver().nativeInsertMany(alike[0]!.meta.class, payloads, options)
    }
  }
}
