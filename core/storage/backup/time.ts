import { Effect } from "effect"
import { attempt } from "./error.ts"
import { column, columnsOf, useFile } from "./sqlite-file.ts"

/** The columns that hold the server's time of a write. Older backups lack some of these tables. */
const WRITTEN_AT = [
  ["pipelines", "checkpoint_at"],
  ["blockwatcher_audit", "created_at"],
  ["blockwatcher_signs_of_life", "seen_at"],
] as const

/**
 * A time up to which a backup has every change, in ISO 8601; null if it has none. It comes from the rows, because a backup
 * of a replica, or of the copy that an upgrade kept, is older than its file. Too late a time would lose payments.
 */
export const timeOfBackup = Effect.fnUntraced(function* (file: string) {
  const { native } = yield* useFile(file)
  const times = yield* attempt(`read ${file}`, () =>
    WRITTEN_AT.filter(([table, name]) => columnsOf(native, table).includes(name)).flatMap(([table, name]) =>
      column<number>(native, `SELECT coalesce(max(${name}), 0) FROM ${table}`),
    ),
  )
  const newest = Math.max(0, ...times)
  return newest === 0 ? null : new Date(newest).toISOString()
}, Effect.scoped)
