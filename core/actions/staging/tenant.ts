import { type AnyEntity, type EntityManager, type EntityMetadata, Reference, Utils, wrap } from "@mikro-orm/core"
import { TenantViolation } from "../error.ts"

/** The tenant that a run is restricted to. */
export interface TenantLimit {
  readonly tenant: string
  /** The entity property that holds the tenant. Entities without it are shared. */
  readonly property: string
}

/** Whether entities of a kind belong to tenants. */
export const isOwned = (meta: EntityMetadata<any>, { property }: TenantLimit): boolean =>
  meta.properties[property] !== undefined

/** An entity's tenant, if it was loaded or set. */
export const tenantOf = (entity: AnyEntity, { property }: TenantLimit): string | undefined => {
  const value: unknown = Reference.unwrapReference((entity as { readonly [name: string]: any })[property])
  const key: unknown = Utils.isEntity(value, true) ? (wrap(value, true).getPrimaryKey() as unknown) : value
  return key === undefined || key === null ? undefined : String(key)
}

/** Refuses an entity of another tenant that was loaded despite the query filters. */
export const checkLoaded = (meta: EntityMetadata<any>, entity: AnyEntity, limit: TenantLimit): void => {
  if (!isOwned(meta, limit)) return
  const own = tenantOf(entity, limit)
  if (own !== undefined && own !== limit.tenant) {
    throw new TenantViolation({
      entity: meta.className,
      tenant: limit.tenant,
      reason: "an entity of another tenant was read",
    })
  }
}

interface Filtering {
  applyFilters(entity: any, where: object, options: any, type: any, findOptions?: any): Promise<object | undefined>
}

/** Adds the tenant to the condition of every query, even if the program disables filters. */
export const limitReads = (em: EntityManager, limit: TenantLimit): void => {
  const filtering = em as unknown as Filtering
  const applyFilters = filtering.applyFilters.bind(em)
  filtering.applyFilters = async (entity, where, options, type, findOptions) => {
    const condition = await applyFilters(entity, where, options, type, findOptions)
    if (!isOwned(em.getMetadata().get(entity), limit)) return condition
    const own = { [limit.property]: limit.tenant }
    return condition === undefined || Reflect.ownKeys(condition).length === 0 ? own : { $and: [own, condition] }
  }
}
