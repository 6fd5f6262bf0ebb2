import { Effect, Layer } from "effect"
import { reportOptions, unknownOptions } from "../../plugin/config/unknown-options.ts"
import type { OpenError } from "../open-error.ts"
import type { Storage } from "../storage.ts"

/**
 * Storage in an SQLite file, or in memory with `":memory:"` (lost when the layer closes). Creates the file and its
 * folder, and migrates an older database.
 */
export const layerSqlite = (options: { readonly path: string }): Layer.Layer<Storage, OpenError> =>
  Layer.unwrap(
    Effect.promise(async () => (await import("./service.ts")).layer(options.path)).pipe(
      Effect.tap(reportOptions(unknownOptions<typeof options>("layerSqlite", options, { path: true }))),
    ),
  )
