import { Effect, Layer, type Redacted } from "effect"
import { refuseUnknownOptions } from "../../plugin/config/unknown-options.ts"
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
export const layerPostgres = (options: {
  readonly url: string | Redacted.Redacted
}): Layer.Layer<Storage, OpenError> => {
  refuseUnknownOptions("layerPostgres", options, { url: true })
  return Layer.unwrap(Effect.promise(async () => (await import("./service.ts")).layer(options.url)))
}
