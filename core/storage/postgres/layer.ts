import { Effect, Layer, type Redacted } from "effect"
import { reportOptions, unknownOptions } from "../../plugin/config/unknown-options.ts"
import type { OpenError } from "../open-error.ts"
import type { Storage } from "../storage.ts"

/**
 * Stores the runtime's state in a PostgreSQL database, which several processes may share. Pass it as the option
 * `storage`. It creates or migrates the tables. The driver is slow to load, so it is imported on demand.
 *
 * It fails with `DatabaseUnusable` if the database cannot be opened, and with `DatabaseTooNew` if a newer version of
 * blockwatcher wrote it.
 *
 * @param options.url `postgres://user:password@host:port/database`, with libpq parameters such as `sslmode`
 *
 * @example
 * ```ts
 * import { Config, Effect, Layer } from "effect"
 * import { Blockwatcher, layerPostgres } from "blockwatcher"
 *
 * const storage = Layer.unwrap(Effect.map(Config.Redacted("DATABASE_URL"), (url) => layerPostgres({ url })))
 * const runtime = Blockwatcher.layer({ storage })
 * ```
 */
export const layerPostgres = (options: { readonly url: string | Redacted.Redacted }): Layer.Layer<Storage, OpenError> =>
  Layer.unwrap(
    Effect.map(
      Effect.promise(() => import("./service.ts")),
      ({ layer }) => layer(options.url),
    ).pipe(Effect.tap(reportOptions(unknownOptions<typeof options>("layerPostgres", options, { url: true })))),
  )
