import { EntitySchema } from "@mikro-orm/core"
import { Effect } from "effect"

/**
 * Runs migrations, and then removes the entity that MikroORM's migrator defines for each of its statements from a
 * registry that lasts as long as the process. Each backtest migrates a scratch database, and would leave about 70 kB
 * behind.
 */
export const forgettingMigratorEntities = <A, E, R>(migrate: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.suspend(() => {
    const { REGISTRY } = EntitySchema
    const known = new Set(REGISTRY.keys())
    const forget = Effect.sync(() => {
      for (const [key, { meta }] of REGISTRY)
        if (!known.has(key) && meta.className === "Migration") REGISTRY.delete(key)
    })
    return Effect.ensuring(migrate, forget)
  })
