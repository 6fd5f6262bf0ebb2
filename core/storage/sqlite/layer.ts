import { Effect, Layer } from "effect"
import { refuseUnknownOptions } from "../../plugin/config/unknown-options.ts"
import type { OpenError } from "../open-error.ts"
import type { Storage } from "../storage.ts"

/**
 * Stores the runtime's state in an SQLite file. Pass it as the option `storage`. It creates the file and its folder,
 * and migrates an older database. With the path `":memory:"`, everything is lost when the layer closes.
 *
 * It fails with `DatabaseUnusable` if the file cannot be opened, and with `DatabaseTooNew` if a newer version of
 * blockwatcher wrote it.
 *
 * @example
 * ```ts
 * import { Blockwatcher, layerSqlite } from "blockwatcher"
 *
 * const runtime = Blockwatcher.layer({ storage: layerSqlite({ path: "data/watch.db" }) })
 * ```
 */
export const layerSqlite = (options: { readonly path: string }): Layer.Layer<Storage, OpenError> => {
  refuseUnknownOptions("layerSqlite", options, { path: true })
  return Layer.unwrap(Effect.promise(async () => (await import("./service.ts")).layer(options.path)))
}
