/* A failed delivery to an action is kept until somebody gives it up. Deleting a monitor gives up those of its matches. */
import { setImmediate } from "node:timers/promises"
import type { EntityManager } from "@mikro-orm/core"
import { counted } from "../base/format.ts"
import { matchType } from "./events.ts"
import { execute, select } from "./orm.ts"
import type { ResourceChanges } from "./stored.ts"

/** How many failed deliveries to one action were cancelled with one monitor. */
export interface CancelledFailures {
  readonly monitor: string
  readonly action: string
  readonly count: number
}

/** Rows per statement. On SQLite, a statement blocks everything else. */
const PAGE = 1_000

/** A page of the failed deliveries. Only those of matches have a `type`. */
const FAILED = `SELECT d.pk, d.due, d.action,
    (SELECT e.type FROM blockwatcher_events e WHERE e.seq = d.event_seq AND e.kind = 'match') AS type
  FROM blockwatcher_action_deliveries d WHERE d.state = 'failed' AND (d.due, d.pk) > (?, ?)
  ORDER BY d.due, d.pk LIMIT ${PAGE}`

/** The deleted monitors, except the renamed ones: those for which a new monitor matches the same events. */
const droppedMonitors = async (em: EntityManager, { deleteMonitors = [], putMonitors = [] }: ResourceChanges) => {
  if (putMonitors.length === 0) return deleteMonitors
  const rows = await select(em, "SELECT id, match_revision FROM monitors")
  const revisions = new Map<string, string>(rows.map(({ id, match_revision }) => [id, match_revision]))
  const created = putMonitors.filter(({ definition }) => !revisions.has(definition.id))
  const continued = new Set<string | undefined>(created.map(({ matchRevision }) => matchRevision))
  return deleteMonitors.filter((id) => !continued.has(revisions.get(id)))
}

/**
 * Cancels the failed deliveries of the matches of the monitors that a change is about to delete. Those of retractions
 * stay, because an action still has to revert what it has applied.
 */
export const cancelFailedActions = async (
  em: EntityManager,
  changes: ResourceChanges,
  now: number,
): Promise<ReadonlyArray<CancelledFailures>> => {
  let page = changes.deleteMonitors?.length ? await select(em, FAILED, Number.MIN_SAFE_INTEGER, 0) : []
  if (page.length === 0) return []
  const monitorByType = new Map((await droppedMonitors(em, changes)).map((id) => [matchType(id), id]))
  const cancelled = new Map<string, CancelledFailures>()
  while (page.length > 0) {
    const dropped = page.filter(({ type }) => monitorByType.has(type))
    for (const [key, rows] of Map.groupBy(dropped, ({ type, action }) => `${type} ${action}`)) {
      // The state is tested again because of a concurrent retry. The concatenation keeps the database from using its index.
      const changed = await execute(
        em,
        `UPDATE blockwatcher_action_deliveries SET state = 'cancelled', settled_at = ?
          WHERE pk IN (${rows.map(() => "?").join()}) AND state || '' = 'failed'`,
        now,
        ...rows.map(({ pk }) => pk),
      )
      const { type, action } = rows[0]!
      const count = changed + (cancelled.get(key)?.count ?? 0)
      if (count > 0) cancelled.set(key, { monitor: monitorByType.get(type)!, action, count })
    }
    await setImmediate()
    const { due, pk } = page.at(-1)!
    page = await select(em, FAILED, due, pk)
  }
  return [...cancelled.values()]
}

/** The warning that takes the place of the fault of these deliveries. */
export const cancelledWarning = ({ monitor, action, count }: CancelledFailures): string =>
  `deleting monitor ${monitor} has cancelled ${counted(count, "failed delivery", "failed deliveries")} to action ${action}; ` +
  `until the retention ends, \`blockwatcher actions list --action ${action} --state cancelled\` shows what was not done, ` +
  "and you can retry that while the action subscribes to this monitor"
