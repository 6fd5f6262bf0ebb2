import type { Layer } from "effect"
import type { OpenError } from "../../../core/storage/open-error.ts"
import { layerPostgres } from "../../../core/storage/postgres/layer.ts"
import { layerSqlite } from "../../../core/storage/sqlite/layer.ts"
import type { Storage } from "../../../core/storage/storage.ts"
import type { Database } from "../../environment/values.ts"

/** Opens, and if needed migrates, the database that the environment names. */
export const storageLayer = (database: Database): Layer.Layer<Storage, OpenError> => {
  if (database.kind === "postgres") return layerPostgres({ url: database.url })
  return layerSqlite({ path: database.kind === "memory" ? ":memory:" : database.path })
}
