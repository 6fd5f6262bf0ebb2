import { Effect } from "effect"
import { needsUpgrade, RELEASED, tooNew, unknownMigration } from "../migrations/index.ts"
import type { MaintenanceError } from "./database.ts"
import { attempt, MaintenanceFailed, missing } from "./error.ts"
import { migrationsOf, useFile } from "./sqlite-file.ts"

/** The migrations in a backup; none if the file is missing or is something else. */
const migrationsIn = (file: string): Effect.Effect<ReadonlyArray<string>> =>
  useFile(file).pipe(
    Effect.flatMap(({ native }) => attempt(`read ${file}`, () => migrationsOf(native))),
    Effect.scoped,
    Effect.orElseSucceed(() => []),
  )

/** The migration to which a downgrade returns: the last one of the released format before the database's own. */
export const downgradeTarget = Effect.fnUntraced(function* (
  database: string,
  executed: ReadonlyArray<string>,
  file: string,
): Effect.fn.Return<string, MaintenanceError> {
  if (executed.length === 0) return yield* missing(database)
  const found = unknownMigration(executed)
  if (found !== undefined) return yield* tooNew(database, found)
  const target = executed.slice(0, -1).findLast((name) => RELEASED.includes(name))
  const reason = `database ${database} already has the tables of an older version. Start that version`
  if (target === undefined) return yield* new MaintenanceFailed({ reason })
  // A command that is repeated by mistake must neither go back further nor replace the backup of the first.
  if (needsUpgrade(executed) && (yield* migrationsIn(file)).length > executed.length) {
    return yield* new MaintenanceFailed({
      reason: `${reason}. To go back one more format, name another file than ${file}`,
    })
  }
  return target
})
