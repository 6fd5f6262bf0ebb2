import { Effect } from "effect"
import { needsUpgrade, tooNew, unknownMigration } from "../migrations/index.ts"
import type { MaintenanceError } from "./database.ts"
import { MaintenanceFailed, missing } from "./error.ts"

/** Only this version's newest migration can be undone. A second downgrade must not replace the backup of the first. */
export const checkDowngrade = (
  database: string,
  executed: ReadonlyArray<string>,
): Effect.Effect<void, MaintenanceError> => {
  if (executed.length === 0) return Effect.fail(missing(database))
  const found = unknownMigration(executed)
  if (found !== undefined) return Effect.fail(tooNew(database, found))
  const reason = `database ${database} already has the tables of an older version. Start that version`
  return needsUpgrade(executed) ? Effect.fail(new MaintenanceFailed({ reason })) : Effect.void
}
