// oxlint-disable no-underscore-dangle -- MikroORM's names
/*
 * Notices the conflicts that a second read hides from MikroORM's check of versions.
 *
 * Suppose a run reads an account at version 1, another writer makes it version 2, and a query of the run finds it again.
 * MikroORM then gives the loaded entity version 2, so a change that is based on version 1 would overwrite the other one.
 */
import { type AnyEntity, helper, type UnitOfWork, Utils } from "@mikro-orm/core"

/** The values that MikroORM compares with the row before it updates an entity. */
const checkedValues = (entity: AnyEntity): ReadonlyArray<unknown> => {
  const { __meta: meta, __originalEntityData: original } = helper(entity)
  const values = Array.from(meta.concurrencyCheckKeys, (name) => original?.[name])
  return meta.versionProperty === undefined ? values : [entity[meta.versionProperty], ...values]
}

/** The versions on which the changes of a run are based. */
export class ReadVersions {
  readonly #values = new WeakMap<AnyEntity, ReadonlyArray<unknown>>()

  /**
   * Notes that an entity has just been loaded, refreshed or written as a whole. MikroORM's `onInit` is the event for it,
   * because it follows the first read and a query with `refresh: true`, but no other query.
   */
  note(entity: AnyEntity): void {
    const values = checkedValues(entity)
    if (values.length > 0) this.#values.set(entity, values)
  }

  /** Finds an entity that a flush is about to write, although another writer has changed it between two reads. */
  findConflict(unitOfWork: UnitOfWork): AnyEntity | undefined {
    return unitOfWork.getChangeSets().find(({ entity }) => this.#hasNewVersion(entity))?.entity
  }

  #hasNewVersion(entity: AnyEntity): boolean {
    const noted = this.#values.get(entity)
    // A new entity was never read.
    if (noted === undefined || !helper(entity).__managed) return false
    const current = checkedValues(entity)
    return noted.some((value, index) => value !== undefined && !Utils.equals(value, current[index]))
  }
}
