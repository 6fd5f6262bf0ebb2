import { Effect, Layer, type Redacted } from "effect"
import { reportOptions, unknownOptions } from "../../plugin/config/unknown-options.ts"
import type { OpenError } from "../open-error.ts"
import type { Storage } from "../storage.ts"

/**
 * Storage in a PostgreSQL database, which several processes may share. Creates or migrates the tables. The driver is
 * slow to load, so it is imported on demand.
 *
 * @param options.url `postgres://user:password@host:port/database`, with libpq parameters such as `sslmode`
 */
export const layerPostgres = (options: { readonly url: string | Redacted.Redacted }): Layer.Layer<Storage, OpenError> =>
  Layer.unwrap(
    Effect.map(
      Effect.promise(() => import("./service.ts")),
      ({ layer }) => layer(options.url),
    ).pipe(Effect.tap(reportOptions(unknownOptions<typeof options>("layerPostgres", options, { url: true })))),
  )
