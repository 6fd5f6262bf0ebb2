// oxlint-disable no-underscore-dangle -- MikroORM's names
/* Finds the entities that have changes. Unlike computing change sets, this has no side effects. */
import { type AnyEntity, type EntityManager, helper, Utils } from "@mikro-orm/core"

/** Whether an entity is new, or differs from a snapshot. The default is the snapshot that MikroORM took when it read the row. */
export const isChanged = (
  em: EntityManager,
  entity: AnyEntity,
  snapshot: object | undefined = helper(entity).__originalEntityData,
): boolean => {
  const { __meta: meta, __initialized: initialized } = helper(entity)
  if (meta.virtual) return false
  if (meta.relations.some(({ name, owner }) => owner && Utils.isCollection(entity[name]) && entity[name].isDirty()))
    return true
  const comparator = em.getComparator()
  if (initialized)
    return snapshot === undefined || !comparator.matching(meta.class, snapshot, comparator.prepareEntity(entity))
  // A reference has no values but those that identify its row, until one is assigned.
  const identifying = new Set([...meta.primaryKeys, meta.root.discriminatorColumn])
  return Object.keys(comparator.prepareEntity(entity)).some((name) => !identifying.has(name))
}

/** The entities that a manager has read or created. */
export const knownEntities = (em: EntityManager): ReadonlySet<AnyEntity> => {
  const uow = em.getUnitOfWork(false)
  return new Set([...uow.getIdentityMap(), ...uow.getPersistStack()])
}

export const removedEntities = (em: EntityManager): ReadonlyArray<AnyEntity> => {
  const uow = em.getUnitOfWork(false)
  return [...uow.getRemoveStack(), ...uow.getOrphanRemoveStack()]
}

/** The entities that a manager has created, changed or removed. */
export const changedEntities = (em: EntityManager): ReadonlyArray<AnyEntity> => [
  ...knownEntities(em)
    .values()
    .filter((entity) => isChanged(em, entity)),
  ...removedEntities(em),
]

export const metaOf = (entity: AnyEntity) => helper(entity).__meta
