import type { IMigrator } from "@mikro-orm/core"
import { type Context, Effect } from "effect"
import { migrations } from "./index.ts"

/**
 * Logs that an upgrade's backup begins, and later each migration. Returns the function that logs the end. It logs
 * synchronously, because each step on SQLite blocks the event loop.
 */
export const logUpgrade = (
  context: Context.Context<never>,
  database: string,
  migrator: IMigrator,
  executed: ReadonlyArray<string>,
): (() => void) => {
  const log = (message: string) => Effect.runSyncWith(context)(Effect.logInfo(message))
  const pending = migrations.map(({ name }) => name).filter((name) => !executed.includes(name))
  const start = performance.now()
  log(`backing up ${database} before its tables are upgraded`)
  migrator.on("migrating", ({ name }) =>
    log(`upgrading the tables: migration ${pending.indexOf(name) + 1} of ${pending.length} (${name})`),
  )
  return () => log(`upgraded ${database} in ${((performance.now() - start) / 1000).toFixed(1)} s`)
}
