import { Cause, Effect, type Scope } from "effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { ClusterStorage } from "../storage/operations/cluster.ts"

/** Runs `use` on a database session, and on a new one whenever it fails. Logs one warning until `use` runs `working`. */
export const reconnecting = <E>(
  storage: ClusterStorage,
  consequence: string,
  use: (sql: SqlClient, working: Effect.Effect<void>) => Effect.Effect<unknown, E, Scope.Scope>,
): Effect.Effect<never> => {
  let isFailing = false
  const working = Effect.sync(() => {
    isFailing = false
  })
  const warning = `a database session of the cluster failed; until it is back, ${consequence}`
  return storage.session.pipe(
    Effect.flatMap(({ sql, lost }) => Effect.raceFirst(use(sql, working), lost)),
    Effect.scoped,
    Effect.catchCause((cause) => {
      if (isFailing) return Effect.sleep("500 millis")
      isFailing = true
      return Effect.logWarning(warning, Cause.squash(cause))
    }),
    Effect.forever,
    Effect.withTracerEnabled(false),
  )
}
