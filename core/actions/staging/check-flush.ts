/*
 * Checks the entities that an action has staged, before they are written. MikroORM alone would let a write overwrite a
 * concurrent change, or reach another tenant's row.
 *
 * 1. An entity that was loaded and changed must have a version or a concurrency check, so that a conflict is detected.
 * 2. A removed entity must still have the version that was read, which MikroORM does not check when it deletes.
 * 3. If the action is limited to a tenant, new entities get that tenant. Those that are changed, removed or referred to
 *    must belong to it, if their type has a tenant.
 *
 * For example, an action reads an account at version 3 and removes it, while someone else raises it to version 4. The
 * check throws `OptimisticLockError`. Referring to an account of another tenant throws `TenantViolation`.
 */
import {
  type AnyEntity,
  ChangeSetType,
  type EntityManager,
  type EntityMetadata,
  LockMode,
  OptimisticLockError,
  Reference,
  ReferenceKind,
  type UnitOfWork,
  Utils,
  wrap,
} from "@mikro-orm/core"
import { StagingRefused, TenantViolation } from "../error.ts"
import { isOwned, type TenantLimit, tenantOf } from "./tenant.ts"

type ChangeSet = ReturnType<UnitOfWork["getChangeSets"]>[number]

const isCreated = ({ type }: ChangeSet): boolean => type === ChangeSetType.CREATE
const isRemoved = ({ type }: ChangeSet): boolean => type === ChangeSetType.DELETE || type === ChangeSetType.DELETE_EARLY

/**
 * Checks the staged changes inside their transaction, and assigns the tenant to new entities.
 * @param openReader opens an EntityManager in the same transaction that sees all tenants
 */
export const checkFlush = async (
  em: EntityManager,
  uow: UnitOfWork,
  limit: TenantLimit | null,
  database: "sqlite" | "postgres",
  openReader: () => EntityManager,
): Promise<void> => {
  const changes = uow.getChangeSets()
  requireVersions(changes)
  for (const change of changes) if (!isCreated(change)) refuseCoarseVersion(change.meta, database)
  const removed = changes.filter(isRemoved)
  if (removed.length > 0) await checkRemoved(removed, openReader(), database)
  if (limit === null) return
  fillIn(changes.filter(isCreated), em, uow, limit)
  const own = new OwnedEntities()
  for (const change of changes) {
    if (isOwned(change.meta, limit)) checkTenant(change, limit)
    if (!isCreated(change)) own.add(change.meta, change.entity, limit)
  }
  const created = new Set(changes.filter(isCreated).map(({ entity }) => entity))
  for (const target of targets(changes, em, uow)) {
    if (typeof target.value === "object" && created.has(target.value)) continue
    own.add(target.meta, target.value, limit)
  }
  await own.check(openReader(), limit)
}

/** MikroORM needs a version property to detect concurrent changes. */
const requireVersions = (changes: ReadonlyArray<ChangeSet>): void => {
  for (const change of changes) {
    const { meta, entity } = change
    if (isCreated(change) || isRemoved(change)) continue
    if (meta.versionProperty !== undefined || meta.concurrencyCheckKeys.size > 0) continue
    // An entity that was never loaded is overwritten unconditionally.
    if (!wrap(entity).isInitialized()) continue
    throw new StagingRefused({
      reason:
        `entity ${meta.className} was changed and has no version property, so that a change which someone else made ` +
        "since it was read would be lost: give it one (p.integer().version())",
    })
  }
}

/** Refuses a version that is a time in whole seconds. Of two changes within one second, MikroORM would lose the first. */
const refuseCoarseVersion = (meta: EntityMetadata<any>, database: "sqlite" | "postgres"): void => {
  const version = meta.properties[meta.versionProperty]
  if (version?.runtimeType !== "Date" || (database === "postgres" && (version.length ?? 3) >= 3)) return
  throw new StagingRefused({
    reason:
      `the version of entity ${meta.className} is a time that the database rounds, so that one of two changes within ` +
      "a second would be lost: give it an integer version (p.integer().version())",
  })
}

/** MikroORM does not check the version when it deletes. */
const checkRemoved = async (
  removed: ReadonlyArray<ChangeSet>,
  reader: EntityManager,
  database: "sqlite" | "postgres",
): Promise<void> => {
  for (const { meta, entity } of removed) {
    const version = meta.versionProperty as string | undefined
    const seen = version === undefined ? undefined : (entity as { readonly [name: string]: any })[version]
    if (version === undefined || seen === undefined) continue
    const found = await reader.find(
      meta.class,
      { ...keyOf(meta, entity), [version]: seen },
      { filters: false, ...(database === "postgres" ? { lockMode: LockMode.PESSIMISTIC_WRITE } : {}) },
    )
    if (found.length === 0) throw OptimisticLockError.lockFailed(entity)
  }
}

const fillIn = (created: ReadonlyArray<ChangeSet>, em: EntityManager, uow: UnitOfWork, limit: TenantLimit): void => {
  for (const { meta, entity } of created) {
    const property = meta.properties[limit.property as never] as EntityMetadata["props"][number] | undefined
    if (property === undefined || tenantOf(entity, limit) !== undefined) continue
    const tenant =
      property.kind === ReferenceKind.SCALAR
        ? limit.tenant
        : em.getReference(property.targetMeta!.class, limit.tenant as never)
    Object.assign(entity, { [limit.property]: tenant })
    uow.recomputeSingleChangeSet(entity)
  }
}

const checkTenant = ({ meta, entity }: ChangeSet, limit: TenantLimit): void => {
  const own = tenantOf(entity, limit)
  if (own === undefined || own === limit.tenant) return
  const reason = "the action tried to write it for another tenant"
  throw new TenantViolation({ entity: meta.className, tenant: limit.tenant, reason })
}

interface ReferencedEntity {
  readonly meta: EntityMetadata<any>
  /** The entity, or its key. */
  readonly value: any
}

/** The entities that the changes refer to. */
const targets = function* (
  changes: ReadonlyArray<ChangeSet>,
  em: EntityManager,
  uow: UnitOfWork,
): Generator<ReferencedEntity> {
  const target = (value: AnyEntity): ReferencedEntity => ({
    meta: em.getMetadata().get(value.constructor as never),
    value,
  })
  for (const change of changes) {
    if (isRemoved(change)) continue
    for (const { name, kind, targetMeta } of change.meta.relations) {
      if (kind !== ReferenceKind.MANY_TO_ONE && kind !== ReferenceKind.ONE_TO_ONE) continue
      if (targetMeta === undefined || (change.payload as { readonly [name: string]: unknown })[name] == null) continue
      const value: unknown = Reference.unwrapReference((change.entity as { readonly [name: string]: any })[name])
      if (value != null) yield { meta: targetMeta, value }
    }
  }
  for (const collection of uow.getCollectionUpdates()) {
    yield target(collection.owner)
    for (const item of collection.getItems(false)) yield target(item)
  }
}

const keyOf = (meta: EntityMetadata<any>, value: AnyEntity): object => {
  return Object.fromEntries(
    meta.primaryKeys.map((key) => [key, (value as { readonly [name: string]: any })[key as string]]),
  )
}

/** Existing entities that must belong to the tenant, grouped by type. */
class OwnedEntities {
  readonly #keys = new Map<EntityMetadata<any>, Map<string, object>>()

  add(meta: EntityMetadata<any>, value: any, limit: TenantLimit): void {
    if (!isOwned(meta, limit)) return
    const key = Utils.isEntity(value, true)
      ? keyOf(meta, value as AnyEntity)
      : { [meta.primaryKeys[0] as string]: value }
    const keys = this.#keys.get(meta) ?? new Map<string, object>()
    keys.set(JSON.stringify(Object.values(key).map(String)), key)
    this.#keys.set(meta, keys)
  }

  async check(reader: EntityManager, limit: TenantLimit): Promise<void> {
    for (const [meta, keys] of this.#keys) {
      const all = { $or: [...keys.values()] }
      const own = { $and: [{ [limit.property]: limit.tenant }, all] }
      if ((await reader.count(meta.class, own, { filters: false })) === keys.size) continue
      // A missing entity was deleted concurrently, so the run is repeated.
      if ((await reader.count(meta.class, all, { filters: false })) < keys.size) {
        throw new OptimisticLockError(`an entity ${meta.className} was deleted after it was read`)
      }
      const reason = "the action tried to change, remove or refer to an entity of another tenant"
      throw new TenantViolation({ entity: meta.className, tenant: limit.tenant, reason })
    }
  }
}
