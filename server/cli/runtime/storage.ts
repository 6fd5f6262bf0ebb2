import type { Layer } from "effect"
import { layerPostgres, layerSqlite, type OpenError, type Storage } from "../../../core/storage/for-server.ts"
import type { Database } from "../../environment/values.ts"

/** Opens, and if needed migrates, the database that the environment names. */
export const storageLayer = (database: Database): Layer.Layer<Storage, OpenError> => {
  if (database.kind === "postgres") return layerPostgres({ url: database.url })
  return layerSqlite({ path: database.kind === "memory" ? ":memory:" : database.path })
}
