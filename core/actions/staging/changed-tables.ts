// oxlint-disable no-underscore-dangle -- MikroORM's names
/* Finds the tables that the next flush of a manager will change, without computing its change sets. */
import {
  type AnyEntity,
  Cascade,
  type EntityManager,
  type EntityMetadata,
  helper,
  Reference,
  Utils,
} from "@mikro-orm/core"
import { isChanged, knownEntities, metaOf, removedEntities } from "./changes.ts"

export const tableOf = (meta: EntityMetadata): string => meta.root.tableName

export const isNew = (entity: AnyEntity): boolean => {
  const { __initialized: initialized, __originalEntityData: original } = helper(entity)
  return initialized && original === undefined
}

/** Whether removing such an entity can change other rows, through a cascade of MikroORM or of the database. */
export const removalSpreads = (meta: EntityMetadata): boolean =>
  meta.referencingProperties.some(({ prop }) => prop.owner) ||
  meta.relations.some(
    ({ cascade = [], orphanRemoval }) =>
      orphanRemoval || cascade.includes(Cascade.REMOVE) || cascade.includes(Cascade.ALL),
  )

/** The new entities that an entity refers to. A flush inserts them too, although nobody has persisted them. */
const newRelatives = (entity: AnyEntity): ReadonlyArray<AnyEntity> =>
  metaOf(entity).relations.flatMap(({ name }) => {
    const value: unknown = entity[name]
    if (Utils.isCollection<AnyEntity>(value)) return value.isDirty() ? value.getItems(false).filter(isNew) : []
    const relative: unknown = Reference.unwrapReference(value as AnyEntity)
    return Utils.isEntity<AnyEntity>(relative) && isNew(relative) ? [relative] : []
  })

export interface ChangedTables {
  /** The name of a changed entity by its table. */
  readonly names: ReadonlyMap<string, string>
  /** The name of a removed entity that may take rows of any table with it. */
  readonly spreading: string | undefined
  /** The tables with a new entity that a lookup cannot find, because it has no key yet or was not persisted. */
  readonly unlisted: ReadonlySet<string>
  /** How many entities were looked at. */
  readonly cost: number
}

export const changedTables = (managers: Iterable<EntityManager>): ChangedTables => {
  const names = new Map<string, string>()
  const unlisted = new Set<string>()
  let spreading: string | undefined
  let cost = 0
  for (const manager of managers) {
    const listed = new Set<AnyEntity>(manager.getUnitOfWork(false).getIdentityMap())
    const entities = new Set(knownEntities(manager))
    // The loop also visits the entities that it adds.
    for (const entity of entities) {
      const meta = metaOf(entity)
      const table = tableOf(meta)
      if (!names.has(table) && isChanged(manager, entity)) names.set(table, meta.className)
      if (!listed.has(entity) && isNew(entity)) unlisted.add(table)
      for (const relative of newRelatives(entity)) entities.add(relative)
      for (const { name, pivotTable } of meta.relations)
        if (pivotTable && entity[name]?.isDirty()) names.set(pivotTable, meta.className)
    }
    for (const meta of removedEntities(manager).map(metaOf)) {
      names.set(tableOf(meta), meta.className)
      if (removalSpreads(meta)) spreading = meta.className
    }
    cost += entities.size
  }
  return { names, spreading, unlisted, cost }
}
