import { globSync } from "node:fs"
import { join } from "node:path"
import { EntitySchema, type EntityMetadata, type MikroORM } from "@mikro-orm/core"

const files = globSync(join(import.meta.dirname, "../../../core/storage/entities/*.ts"))
const modules: Array<object> = await Promise.all(files.map((file) => import(file)))

/** The entity of each of the runtime's tables. */
export const runtimeEntities = modules.flatMap(Object.values).filter((value) => value instanceof EntitySchema)

/** What the entities say about their tables on this database. */
export const describedTables = (orm: Pick<MikroORM, "discoverEntity" | "getMetadata">): Array<EntityMetadata> => {
  orm.discoverEntity(runtimeEntities.filter(({ meta }) => !orm.getMetadata().has(meta.class)))
  return [...orm.getMetadata().getAll().values()]
}
