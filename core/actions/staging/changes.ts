// oxlint-disable no-underscore-dangle -- MikroORM's names
import { type AnyEntity, type EntityManager, helper } from "@mikro-orm/core"

/** The entities that a run created, changed or removed. Unlike computing change sets, this has no side effects. */
export const changedEntities = (em: EntityManager): ReadonlyArray<AnyEntity> => {
  const uow = em.getUnitOfWork()
  const comparator = em.getComparator()
  const isChanged = (entity: AnyEntity): boolean => {
    const { __meta: meta, __originalEntityData: original } = helper(entity)
    return original === undefined || !comparator.matching(meta.class, original, comparator.prepareEntity(entity))
  }
  const known = new Set([...uow.getIdentityMap(), ...uow.getPersistStack()])
  return [...known.values().filter(isChanged), ...uow.getRemoveStack(), ...uow.getOrphanRemoveStack()]
}

/** Names the rows that a run writes, except new ones whose key the database generates. */
export const changedRows = (em: EntityManager): ReadonlyArray<string> =>
  changedEntities(em)
    .map((entity) => helper(entity))
    .filter((entity) => entity.hasPrimaryKey())
    .map((entity) => `${entity.__meta.root.tableName} ${entity.getSerializedPrimaryKey()}`)
