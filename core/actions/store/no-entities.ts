import type { MikroORM } from "@mikro-orm/core"

/**
 * Makes the use of an unknown entity fail with advice. MikroORM accepts one that it was never given, and later fails
 * with a TypeError that names no cause.
 */
export const explainMissingStore = (orm: MikroORM): void => {
  const metadata = orm.getMetadata()
  const get = metadata.get.bind(metadata)
  metadata.get = (entity, init) => {
    const meta = get(entity, init)
    // Only discovery sets `relations`.
    if (init || metadata.has(meta.class) || meta.relations !== undefined) return meta
    throw new Error(
      `entity ${meta.className} has no database, because the option eventStore is missing; ` +
        `set it to EventStore.layerRuntime({ entities: [${meta.className}], prepare: (orm) => orm.schema.update({ safe: true }) })`,
    )
  }
}

/** The options of an ORM that only runs the statements of a store. */
export const NO_ENTITIES = { entities: [], discovery: { warnWhenNoEntities: false } }
