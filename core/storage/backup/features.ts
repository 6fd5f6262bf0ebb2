/* Tells which features a restored database uses, so that the report of the restore has no advice about the others. */
import type { Native } from "../sqlite/native.ts"
import { column } from "./sqlite-file.ts"

/** The features about which the report of a restore has advice. Each is true if the database may have used it. */
export interface UsedFeatures {
  readonly actions: boolean
  readonly lists: boolean
  /** Whether a gate or a fault can have alerts, which stay open at a receiver until they are resolved. */
  readonly alerts: boolean
}

/**
 * Reads the backup, which is `main`, and the replaced database, which shows what has come into use since.
 * @param isContinued whether the replaced database continues the backup. If not, any feature may have come into use.
 */
export const readUsedFeatures = (native: Native, isContinued: boolean): UsedFeatures => {
  if (!isContinued) return { actions: true, lists: true, alerts: true }
  const databases = ["main", "replaced"]
  const hasRow = (table: string, condition = "true") =>
    databases.some((name) => column(native, `SELECT 1 FROM ${name}.${table} WHERE ${condition} LIMIT 1`).length > 0)
  return {
    // Release 7fd116e announced no actions, so there only its deliveries tell.
    actions: hasRow("blockwatcher_known_actions") || hasRow("blockwatcher_action_deliveries"),
    lists: hasRow("list_entries"),
    alerts:
      hasRow("alert_series") ||
      hasRow("blockwatcher_fault_alerts") ||
      hasRow("monitors", "json_valid(definition) AND definition ->> '$.gate.type' IN ('edge', 'absence')"),
  }
}
