/*
 * Editing, disabling or deleting a monitor ends its series and resolves its alerts. When a take-over undoes that change,
 * a new series continues the old one. A recheck could not do that: a breach may have begun long before the backup.
 *
 * No alert fires again if the change was undone before the restore, or if a list of the monitor was deleted and created
 * again. If the change has left the journal, only the alerts of the backup fire again.
 */
import { hash } from "node:crypto"
import { Struct } from "effect"
import { compareCursors, type Cursor, formatCursor, minCursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Match } from "../../model/sink-event.ts"
import { columnsOf, cursorIn, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { alertSql, newestStates, readSeries, startSeries, statesByStatus, storeStates } from "../operations/alerts.ts"
import { type Firing, type KeyState, type Series, type SeriesKey, UNSTARTED } from "../../rules/gates/alert-state.ts"
import { type Native, rows } from "../sqlite/native.ts"
import { run } from "../queries.ts"
import { makeRunner } from "../sqlite/queries/runner.ts"
import { column } from "./sqlite-file.ts"

/** A series that had not ended in the backup, with its keys that were firing or waiting. */
interface BackedUpSeries extends Series {
  readonly network: string
  readonly states: ReadonlyArray<KeyState>
}

const NO_LIMIT = -1

/** Reads the series that had not ended in the backup. Call it before the backup's rows are replaced. */
export const readOpenSeries = (native: Native, networks: ReadonlyArray<string>): ReadonlyArray<BackedUpSeries> => {
  const { runQueries } = makeRunner(native)
  return networks.flatMap((network) =>
    runQueries(readSeries(network))
      .filter(({ endReason }) => endReason === null)
      .map((series) => ({
        ...series,
        network,
        states: runQueries(statesByStatus("active", network, series.id, "", NO_LIMIT)),
      })),
  )
}

const keysOf = (native: Native, network: string, { id }: Series): ReadonlyArray<SeriesKey> =>
  column(native, "SELECT DISTINCT gate_key FROM main.alert_states WHERE network = ? AND series = ?", network, id).map(
    (key) => ({ series: id, key }),
  )

/**
 * Identifies an alert by its cursor and key. An address is stored in lower case as a key but shown with its checksum,
 * so its case is ignored.
 */
const placeOf = (cursor: Cursor, key: string): string =>
  `${formatCursor(cursor)} ${/^0x[\da-f]{40}$/i.test(key) ? key.toLowerCase() : key}`

const m = columnsOf(MatchEntity)
const MATCH = rowOf({ cursor: cursorIn(m), time: m.eventTime.narrow<number>(), ended: m.ended, payload: m.payload })

/** What the stored matches of a monitor say about its alerts. */
const readAlerts = (native: Native, { network, monitor, revision }: BackedUpSeries) => {
  const matches = rows(
    native,
    `SELECT ${MATCH.sqlite} FROM main.matches
    WHERE network = ? AND monitor = ? AND revision = ? AND position IS NOT NULL ORDER BY position`,
  ).all(network, monitor, revision)
  /** The alerts that a change of the monitor resolved. Their resolving matches repeat the firing ones. */
  const cutShort = new Map<string, Firing>()
  /** By the alert's id: whether an event resolved it, or a reorg retracted it. */
  const isOver = new Map<string, boolean>()
  for (const tuple of matches) {
    const { cursor, time, ended, payload } = MATCH.decode(tuple)
    const { alert, event } = JSON.parse(payload) as Match
    if (alert === undefined || alert.reminder !== undefined) continue
    const { reason, ...opened } = alert
    if (alert.status === "firing") isOver.set(alert.id, ended === 1)
    else if (ended === 1) continue
    else if (reason === undefined || reason === "key_removed" || reason === "backfill_ended") isOver.set(alert.id, true)
    else cutShort.set(placeOf(cursor, alert.key), { alert: opened, event, time, sinks: [] })
  }
  return { cutShort, isOver }
}

/** Whether a list that the monitor names was deleted after the backup, and whether it was then created again. */
const fateOfLists = (native: Native, { monitor, listVersion }: BackedUpSeries): "kept" | "deleted" | "replaced" => {
  const areReplaced = column<number>(
    native,
    `SELECT list IN (SELECT list FROM replaced.list_entries WHERE kind = 'create') FROM replaced.list_entries
    WHERE kind = 'delete' AND seq > ? AND instr((SELECT definition FROM main.monitors WHERE id = ?), json_quote(list))`,
    listVersion,
    monitor,
  )
  if (areReplaced.length === 0) return "kept"
  return areReplaced.includes(1) ? "replaced" : "deleted"
}

/** Continues a series if it has ended since the backup. Returns whether an alert fires again. */
export const resumeSeries = (native: Native, backedUp: BackedUpSeries): boolean => {
  const { network, monitor, revision, expectsKeys } = backedUp
  const { runQueries } = makeRunner(native)
  const last = runQueries(readSeries(network)).findLast(
    (series) =>
      series.monitor === monitor &&
      series.revision === revision &&
      series.endReason !== "key_removed" &&
      series.endReason !== "backfill_ended",
  )
  if (last?.endReason === null) return false
  const lists = fateOfLists(native, backedUp)
  const series = lists === "replaced" ? null : runQueries(startSeries(network, backedUp))
  if (series === null) return false

  const { cutShort, isOver } = readAlerts(native, backedUp)
  const inBackup = new Map(backedUp.states.map((state) => [state.key, state]))
  const firingOf = ({ key, cursor, firing }: KeyState): Firing | null => {
    const before = inBackup.get(key)
    const unchanged = before !== undefined && compareCursors(before.cursor, cursor) === 0 ? before.firing : null
    const found = firing ?? cutShort.get(placeOf(cursor, key)) ?? unchanged
    return found === null || isOver.get(found.alert.id) === true ? null : found
  }

  // The rows of the ended series are newer than the backup's, but are pruned when its end leaves the journal.
  const ended = last === undefined ? [] : runQueries(newestStates(network, keysOf(native, network, last)))
  const newer = new Map(ended.map((state) => [state.key, state]))
  // A deleted list returns as it was in the backup, and so do the keys.
  const isCurrent = last !== undefined && lists === "kept"
  const states = isCurrent
    ? ended
    : backedUp.states.map((state) => newer.get(state.key) ?? { ...state, since: null, opened: null })

  // The receiver has seen the old id resolved. The position differs each time that a backup is restored.
  const [position] = column<number>(native, "SELECT feed_position FROM main.pipelines WHERE network = ?", network)
  const fireAgain = ({ alert, event, time }: Firing): Pick<KeyState, "firing" | "opened"> => {
    const id = hash("sha256", `resumed ${alert.id} ${position}`, "hex")
    return {
      firing: {
        unsent: "new",
        alert: { ...Struct.omit(alert, ["escalation"]), status: "firing", id },
        event,
        time,
        sinks: [],
      },
      opened: event["kind"] === "absence" ? (event["opened"] as JsonObject | null) : null,
    }
  }
  const put = states.map((state): KeyState => {
    const firing = firingOf(state)
    if (firing !== null) return { ...state, series: series.id, ...fireAgain(firing) }
    const cursor = minCursor(state.cursor, state.seen)
    return { ...state, series: series.id, cursor, firing, since: state.since ?? (expectsKeys ? UNSTARTED : null) }
  })
  runQueries(storeStates(network, { matches: [], states: { put, remove: [] } }))
  runQueries(run(alertSql.setListVersion, network, series.id, (isCurrent ? last : backedUp).listVersion))
  return put.some(({ firing }) => firing !== null)
}
