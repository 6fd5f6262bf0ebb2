import type { MikroORM } from "@mikro-orm/postgresql"
import { Effect } from "effect"

const LONGEST = "2 seconds"

/**
 * Closes a MikroORM, with a timeout. A connection that broke during COMMIT or ROLLBACK never returns to its pool, and
 * the pool would wait for it forever.
 */
export const closeOrm = (orm: Pick<MikroORM, "close">): Effect.Effect<void> =>
  Effect.promise(() => orm.close(true)).pipe(Effect.interruptible, Effect.timeoutOption(LONGEST), Effect.asVoid)
