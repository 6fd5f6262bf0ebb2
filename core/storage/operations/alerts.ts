/*
 * Stores the state of alerts so that a reorg can undo it. A series holds the alerts of one monitor until that is
 * edited, disabled or deleted. Each key of a series, such as one vault, has a row for each change of its state, and the
 * newest counts.
 *
 * 1. `storeStates` writes a commit's rows. It drops the rows and matches of a series that has ended in the meantime.
 * 2. `rollBackStates` deletes the rows after a cursor, which makes each key's earlier row count again.
 * 3. `pruneStates` deletes the rows that no rollback can need any more.
 *
 * For example, a key fires in block 100 and resolves in block 110, which gives 2 rows. A rollback to block 105 deletes
 * the second, and the alert fires again, marked `isReopened`. Without a rollback, both rows are pruned once block 110
 * is too old to be rolled back.
 */
import type { EntityManager } from "@mikro-orm/core"
import { Struct } from "effect"
import type { NewMatch } from "../../rules/gates/emission.ts"
import {
  type KeyState,
  type NewSeries,
  type Reminder,
  type Series,
  type SeriesKey,
  type StateChanges,
  UNSTARTED,
  nameOfKey,
  nextReminder,
  remindedAt,
} from "../../rules/gates/alert-state.ts"
import { type Cursor, isAfter, minCursor, nextOf } from "../../model/cursor.ts"
import type { AddressFormat } from "../../model/fields.ts"
import { normalValue } from "../../model/lists.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { AlertReminderEntity, AlertSeriesEntity, AlertStateEntity } from "../entities/alerts.ts"
import type { NetworkRow, Owner } from "../network-row.ts"
import { execute } from "../orm.ts"
import { all, type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { among, indexedBy, ROW_ID, type Sql, sql } from "../sql.ts"
import { runningBackfills } from "./rereads.ts"

export interface AlertOperations {
  /** The series that have not ended, and those that have ended while alerts are still firing, except those of running backfills. */
  readonly alertSeries: (network: string) => Read<ReadonlyArray<Series>>
  /** All series of a monitor. The rows of an ended one stay until its end leaves the journal. */
  readonly seriesOf: (network: string, monitor: string) => Read<ReadonlyArray<Series>>
  /** Returns the monitor's series, which is created if necessary; null unless it is enabled with this revision. */
  readonly startSeries: (owner: Owner, series: NewSeries) => Write<Series | null>
  /** Moves keys to a series that has ended, and returns it. It is a new one unless `to` is given. */
  readonly removeKeys: (owner: Owner, series: Series, keys: ReadonlyArray<string>, to: number | null) => Write<number>
  readonly setListVersion: (owner: Owner, series: number, version: number) => Write<void>
  /** The newest row of each key that has one. */
  readonly keyStates: (network: string, keys: ReadonlyArray<SeriesKey>) => Read<ReadonlyArray<KeyState>>
  /** The row that holds a key's state at a cursor; null if it had none, or that is pruned. */
  readonly keyStateAt: (network: string, key: SeriesKey, cursor: Cursor) => Read<KeyState | null>
  /** Keys with a running clock and no alert, the oldest clock first, from `since` on. An ended series has none. */
  readonly waitingKeys: (
    network: string,
    series: number,
    limit: number,
    since?: number,
  ) => Read<ReadonlyArray<KeyState>>
  /** Keys with a firing alert, by `remindedAt`. An ended series has none. */
  readonly remindedKeys: (network: string, series: number, limit: number) => Read<ReadonlyArray<KeyState>>
  /** Keys with a running clock or an alert, in their own order, starting at `from`. */
  readonly activeKeys: (network: string, series: number, from: string, limit: number) => Read<ReadonlyArray<KeyState>>
  /** Keys with a firing alert, in cursor order. */
  readonly firingKeys: (network: string, series: number, limit: number) => Read<ReadonlyArray<KeyState>>
  /** The keys with a firing alert that is `unsent`. */
  readonly unsentKeys: (network: string, series: number, limit: number) => Read<ReadonlyArray<KeyState>>
  /** The distinct values of `silenced` among the firing keys. An ended series has none. */
  readonly silencedSinks: (network: string, series: number) => Read<ReadonlyArray<ReadonlyArray<string>>>
  /** The firing keys with this value of `silenced`, in cursor order. */
  readonly silencedKeys: (
    network: string,
    series: number,
    silenced: ReadonlyArray<string>,
    limit: number,
  ) => Read<ReadonlyArray<KeyState>>
}

const KEY = ["series", "gate_key"]
const ROW = [...KEY, "primary_pos", "secondary_pos"]
const STATE = [
  ...ROW,
  "seen_primary",
  "seen_secondary",
  "since",
  "opened",
  "firing",
  "silenced",
  "reminders",
  "reminded_at",
]
const REMINDER = ["primary_pos", ...KEY, "fired_primary", "fired_secondary", "reminder", "previous_at"]
const ALL = [...STATE, "status", "last_primary", "last_secondary", "expires"]
const TEXTS = new Set(["gate_key", "opened", "firing", "silenced", "status"])

const JSON_ROWS: Sql = { sqlite: "jsonb_each($2)", postgres: "jsonb_array_elements($2::jsonb)" }

const input = (columns: ReadonlyArray<string>) =>
  sql`(SELECT ${columns.map((name, i) => `CAST(value ->> ${i} AS ${TEXTS.has(name) ? "text" : "bigint"}) AS ${name}`).join()}
    FROM ${JSON_ROWS}) u`

/** For each row of the input, the first or last stored row of its key. */
const oneEach = (order: "ASC" | "DESC", columns = KEY, where = "") =>
  sql`${ROW_ID} ${among(sql`SELECT (SELECT s.${ROW_ID} FROM alert_states s
    WHERE s.network = $1 AND s.series = u.series AND s.gate_key = u.gate_key ${where}
    ORDER BY s.primary_pos ${order}, s.secondary_pos ${order} LIMIT 1) FROM ${input(columns)}`)}`

// An equality would leave nothing to order by.
const atCursor = "AND s.primary_pos = u.primary_pos AND s.secondary_pos BETWEEN u.secondary_pos AND u.secondary_pos"

const a = columnsOf(AlertSeriesEntity)
const r = columnsOf(AlertReminderEntity)
const s = columnsOf(AlertStateEntity)

const SERIES = rowOf({
  id: a.series,
  ...Struct.pick(a, ["monitor", "revision", "listVersion", "endPrimary"]),
  expectsKeys: a.expectsKeys.map(Boolean),
  endReason: a.endReason.narrow<Series["endReason"]>(),
  isFiring: computed(`(SELECT 1 FROM alert_states s WHERE s.network = $1 AND s.series = a.series AND s.status = 'firing'
      ORDER BY s.primary_pos LIMIT 1)`).map(Boolean),
})

const KEY_STATE = rowOf({
  ...Struct.pick(s, ["series", "gateKey", "since", "opened", "firing", "silenced", "reminders", "remindedAt"]),
  cursor: cursorIn(s),
  seen: rowOf({ primary: s.seenPrimary, secondary: s.seenSecondary }),
}).map(
  ({ series, gateKey: key, cursor, seen, since, opened, firing, silenced, reminders, remindedAt: time }): KeyState => ({
    series,
    key,
    cursor,
    seen,
    since,
    opened: opened === null ? null : JSON.parse(opened),
    firing:
      firing === null
        ? null
        : {
            ...JSON.parse(firing),
            ...(silenced !== null && { silenced: JSON.parse(silenced) }),
            ...(Boolean(reminders) && { reminded: { number: reminders, time } }),
          },
    until: null,
  }),
)

const EXPIRED = rowOf({ status: s.status, series: s.series, key: s.gateKey, cursor: cursorIn(s) })

const TAKEN_REMINDER = rowOf({
  series: r.series,
  key: r.gateKey,
  cursor: rowOf({ primary: r.firedPrimary, secondary: r.firedSecondary }),
  reminder: r.reminder,
  previousAt: r.previousAt,
})

const states = sql`SELECT ${KEY_STATE} FROM alert_states`
const IS_OPEN = "EXISTS (SELECT 1 FROM alert_series a WHERE a.network = $1 AND a.series = $2 AND a.end_reason IS NULL)"

/**
 * The statements for alerts. `$1` is always the network, and lists of rows are passed as JSON. Each `ORDER BY` follows an
 * index, so that PostgreSQL picks that index even when it plans for an empty table.
 */
export const alertSql = {
  series: sql`SELECT ${SERIES} FROM alert_series a WHERE network = $1 ORDER BY series`,
  seriesOf: sql`SELECT ${SERIES} FROM alert_series a ${indexedBy("alert_series_monitor")}
    WHERE network = $1 AND monitor = $2`,
  lastSeries: sql`SELECT series FROM alert_series WHERE network = $1 ORDER BY series DESC LIMIT 1`,
  addSeries: sql`INSERT INTO alert_series (network, series, monitor, revision, expects_keys, end_reason)
    VALUES ($1, $2, $3, $4, $5, $6)`,
  setListVersion: sql`UPDATE alert_series SET list_version = $3 WHERE network = $1 AND series = $2`,
  setEnd: sql`UPDATE alert_series SET end_primary = $3 WHERE network = $1 AND series = $2`,
  deleteSeries: sql`DELETE FROM alert_series WHERE network = $1 AND series = $2`,
  monitor: sql`SELECT definition FROM monitors WHERE network = $1 AND id = $2 AND match_revision = $3`,

  newest: sql`${states} WHERE ${oneEach("DESC")}`,
  stateAt: sql`${states} WHERE network = $1 AND series = $2 AND gate_key = $3 AND (primary_pos, secondary_pos) <= ($4, $5)
    ORDER BY primary_pos DESC, secondary_pos DESC LIMIT 1`,
  withAlert: sql`${states} WHERE ${oneEach("DESC", [...KEY, "firing"], "AND s.firing LIKE u.firing")}`,
  waiting: sql`${states} WHERE network = $1 AND series = $2 AND status = 'waiting' AND since >= $3 AND ${IS_OPEN}
    ORDER BY since, gate_key LIMIT $4`,
  reminded: sql`${states} ${indexedBy("alert_states_reminded")}
    WHERE network = $1 AND series = $2 AND status = 'firing' AND reminded_at IS NOT NULL AND ${IS_OPEN}
    ORDER BY reminded_at, gate_key LIMIT $3`,
  firing: sql`${states} WHERE network = $1 AND series = $2 AND status = 'firing'
    ORDER BY primary_pos, secondary_pos LIMIT $3`,
  unsent: sql`${states} WHERE network = $1 AND series = $2 AND status = 'firing' AND firing LIKE '{"unsent":%'
    ORDER BY primary_pos, secondary_pos LIMIT $3`,
  nextSilenced: sql`SELECT silenced FROM alert_states ${indexedBy("alert_states_silenced")}
    WHERE network = $1 AND series = $2 AND status = 'firing' AND silenced > $3 AND ${IS_OPEN} ORDER BY silenced LIMIT 1`,
  // The range keeps `silenced` in the order, so that PostgreSQL does not pick the index of all firing keys.
  silenced: sql`${states} ${indexedBy("alert_states_silenced")}
    WHERE network = $1 AND series = $2 AND status = 'firing' AND silenced BETWEEN $3 AND $3
    ORDER BY silenced, primary_pos, secondary_pos LIMIT $4`,
  active: sql`${states} WHERE network = $1 AND series = $2 AND gate_key >= $3 AND expires IS NULL
    ORDER BY gate_key, primary_pos, secondary_pos LIMIT $4`,
  after: sql`${states} WHERE network = $1 AND (last_primary, last_secondary) > ($2, $3)
    ORDER BY last_primary DESC, last_secondary DESC LIMIT $4`,
  expired: sql`SELECT ${EXPIRED} FROM alert_states WHERE network = $1 AND expires < $2 ORDER BY expires LIMIT $3`,

  put: sql`INSERT INTO alert_states (network, ${ALL.join()}) SELECT $1, u.* FROM ${input(ALL)} WHERE true
    ON CONFLICT (network, ${ROW.join()})
    DO UPDATE SET ${ALL.slice(ROW.length)
      .map((name) => `${name} = excluded.${name}`)
      .join()}`,
  moveKey: sql`UPDATE alert_states SET series = $4 WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM alert_states
    WHERE network = $1 AND series = $2 AND gate_key = $3 ORDER BY primary_pos, secondary_pos`)}`,
  deleteRows: sql`DELETE FROM alert_states WHERE ${oneEach("ASC", ROW, atCursor)}`,
  deleteOldest: sql`DELETE FROM alert_states WHERE ${oneEach("ASC")}`,
  deleteOfSeries: sql`DELETE FROM alert_states WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM alert_states
    WHERE network = $1 AND series = $2 ORDER BY gate_key, primary_pos, secondary_pos LIMIT $3`)}`,

  addReminders: sql`INSERT INTO alert_reminders (network, ${REMINDER.join()}) SELECT $1, u.* FROM ${input(REMINDER)} WHERE true
    ON CONFLICT DO NOTHING`,
  takeReminders: sql`DELETE FROM alert_reminders WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM alert_reminders
    WHERE network = $1 AND primary_pos >= $2 ORDER BY primary_pos DESC LIMIT $3`)} RETURNING ${TAKEN_REMINDER}`,
  undoReminder: sql`UPDATE alert_states SET reminders = CAST($6 AS bigint) - 1, reminded_at = $7
    WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM alert_states WHERE network = $1 AND series = $2 AND gate_key = $3
      AND primary_pos = $4 AND secondary_pos BETWEEN $5 AND $5 ORDER BY secondary_pos LIMIT 1`)} AND reminders >= $6`,
  deleteReminders: sql`DELETE FROM alert_reminders WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM alert_reminders
    WHERE network = $1 AND primary_pos < $2 ORDER BY primary_pos LIMIT $3`)}`,
}

interface StoredSeries extends Series {
  /** A primary after which the series has no row. Null until pruning has seen that it ended. */
  readonly endPrimary: number | null
  readonly isFiring: boolean
}

export const readSeries = (network: string): Queries<ReadonlyArray<StoredSeries>> =>
  SERIES.all(alertSql.series, network)

function* unfinishedSeries(network: string): Queries<ReadonlyArray<Series>> {
  const unfinished = (yield* readSeries(network)).filter(({ endReason, isFiring }) => endReason === null || isFiring)
  if (!unfinished.some(({ endReason }) => endReason === "backfill_ended")) return unfinished
  const inUse = new Set((yield* runningBackfills(network)).map(({ monitor, series }) => `${monitor} ${series}`))
  return unfinished.filter(
    ({ id, monitor, endReason }) => endReason !== "backfill_ended" || !inUse.has(`${monitor} ${id}`),
  )
}

const seriesOf = (network: string, monitor: string): Queries<ReadonlyArray<Series>> =>
  SERIES.all(alertSql.seriesOf, network, monitor)

export function* addSeries(network: string, series: NewSeries, endReason: Series["endReason"]): Queries<Series> {
  const { monitor, revision, expectsKeys } = series
  const [last] = yield* all<readonly [series: number]>(alertSql.lastSeries, network)
  const id = (last?.[0] ?? 0) + 1
  yield* run(alertSql.addSeries, network, id, monitor, revision, expectsKeys ? 1 : 0, endReason)
  return { id, monitor, revision, expectsKeys, listVersion: 0, endReason }
}

export function* startSeries(network: string, series: NewSeries): Queries<Series | null> {
  const [stored] = yield* all<readonly [string]>(alertSql.monitor, network, series.monitor, series.revision)
  if (stored === undefined || !(JSON.parse(stored[0]) as MonitorDefinition).enabled) return null
  const open = (yield* seriesOf(network, series.monitor)).find(({ endReason }) => endReason === null)
  return open ?? (yield* addSeries(network, series, null))
}

function* removeKeys(network: string, series: Series, keys: ReadonlyArray<string>, to: number | null): Queries<number> {
  const ended = to ?? (yield* addSeries(network, series, "key_removed")).id
  for (const key of keys) yield* run(alertSql.moveKey, network, series.id, key, ended)
  return ended
}

/** Ends a monitor's series in the transaction that changes the monitor. The network's owner then resolves its alerts. */
export const endSeries = (
  em: EntityManager,
  monitor: string,
  reason: NonNullable<Series["endReason"]>,
): Promise<unknown> =>
  execute(
    em,
    `UPDATE alert_series SET end_reason = ?
      WHERE network = (SELECT network FROM monitors WHERE id = ?) AND monitor = ? AND end_reason IS NULL`,
    reason,
    monitor,
    monitor,
  )

type RowId = readonly [series: number, key: string, primary: number, secondary: number]

const idOf = ({ series, key, cursor }: Pick<KeyState, "series" | "key" | "cursor">): RowId => [
  series,
  key,
  cursor.primary,
  cursor.secondary,
]

const statusOf = ({ since, firing, until }: KeyState) => {
  if (until !== null) return "replaced"
  if (firing !== null) return "firing"
  return since === null ? "empty" : "waiting"
}

const encode = (state: KeyState) => {
  const { cursor, seen, since, opened, firing, until } = state
  const status = statusOf(state)
  const last = isAfter(seen, cursor) ? seen : cursor
  const json = [
    opened,
    firing && { ...firing, silenced: undefined, reminded: undefined },
    firing?.silenced ?? null,
  ].map((value) => (value === null ? null : JSON.stringify(value)))
  const expires = status === "empty" ? last.primary : until
  const reminded = [firing?.reminded?.number ?? null, firing && remindedAt(firing)]
  return [
    ...idOf(state),
    seen.primary,
    seen.secondary,
    since,
    ...json,
    ...reminded,
    status,
    last.primary,
    last.secondary,
    expires,
  ]
}

const encodeReminder = ({ primary, before }: Reminder) => {
  const firing = before.firing!
  return [primary, ...idOf(before), nextReminder(firing), remindedAt(firing)]
}

function* runForRows(statement: Sql, network: string, rows: ReadonlyArray<ReadonlyArray<unknown>>): Queries<void> {
  if (rows.length > 0) yield* run(statement, network, JSON.stringify(rows))
}

export function* newestStates(network: string, keys: ReadonlyArray<SeriesKey>): Queries<ReadonlyArray<KeyState>> {
  const input = keys.map(({ series, key }) => [series, key])
  return keys.length === 0 ? [] : yield* KEY_STATE.all(alertSql.newest, network, JSON.stringify(input))
}

/** The canonical form of an address as a network's source shows it; null for another text. */
export type ParseAddress = AddressFormat["parse"]

/** Where the states of a monitor's alert may be. An alert shows an address formatted, as with a checksum, and a key does not. */
export const keysOfAlert = (
  series: ReadonlyArray<Series>,
  monitor: string,
  key: string,
  parseAddress: ParseAddress | undefined,
): ReadonlyArray<SeriesKey> => {
  const keys = [...new Set([key, parseAddress?.(key) ?? normalValue(key)])]
  return series.flatMap((one) => (one.monitor === monitor ? keys.map((key) => ({ series: one.id, key })) : []))
}

/** For each key, a row in which the alert with this id fires, also if a later row has replaced it. */
export function* statesWithAlerts(
  network: string,
  alerts: ReadonlyArray<SeriesKey & { readonly id: string }>,
): Queries<ReadonlyArray<KeyState>> {
  const input = alerts.map(({ series, key, id }) => [series, key, `%"id":"${id}"%`])
  return yield* KEY_STATE.all(alertSql.withAlert, network, JSON.stringify(input))
}

export function* statesByStatus(
  status: "waiting" | "reminded" | "firing" | "unsent" | "silenced" | "active",
  ...values: ReadonlyArray<string | number>
): Queries<ReadonlyArray<KeyState>> {
  return yield* KEY_STATE.all(alertSql[status], ...values)
}

/** Reads the distinct values of `silenced` in a series, with one lookup for each value, however many keys have it. */
function* silencedSinks(network: string, series: number): Queries<ReadonlyArray<ReadonlyArray<string>>> {
  const found: Array<string> = []
  while (true) {
    const [next] = yield* all<[string]>(alertSql.nextSilenced, network, series, found.at(-1) ?? "")
    if (next === undefined) return found.map((sinks) => JSON.parse(sinks))
    found.push(next[0])
  }
}

/** Stores the rows of a commit. Returns its matches, without those of a series that has ended in the meantime. */
export function* storeStates<M extends NewMatch>(
  network: string,
  { matches, states }: { readonly matches: ReadonlyArray<M>; readonly states?: StateChanges | undefined },
): Queries<ReadonlyArray<M>> {
  if (states === undefined) return matches
  const allSeries = yield* readSeries(network)
  const open = new Set(
    allSeries.flatMap(({ id, endReason }) => (endReason === null || states.afterEnd === true ? [id] : [])),
  )
  const isKept = ({ series }: { readonly series?: number }) => series === undefined || open.has(series)
  yield* runForRows(alertSql.deleteRows, network, states.remove.filter(isKept).map(idOf))
  yield* runForRows(alertSql.put, network, states.put.filter(isKept).map(encode))
  const reminders = states.reminders?.filter(({ before }) => isKept(before)) ?? []
  yield* runForRows(alertSql.addReminders, network, reminders.map(encodeReminder))
  return matches.filter(isKept)
}

/**
 * Takes back up to `limit` reminders after `from`, the newest first, and returns their number. A key that has moved to an
 * ended series is not found, but gets no further reminder either.
 */
export function* rollBackReminders(network: string, from: Cursor, limit: number): Queries<number> {
  const found = yield* TAKEN_REMINDER.all(alertSql.takeReminders, network, nextOf(from), limit)
  for (const row of found) yield* run(alertSql.undoReminder, network, ...idOf(row), row.reminder, row.previousAt)
  return found.length
}

/** Deletes the rows after `from` and lowers `seen` to it. Handles up to `limit` rows and returns their number. */
export function* rollBackStates(network: string, from: Cursor, limit: number): Queries<number> {
  const found = yield* KEY_STATE.all(alertSql.after, network, from.primary, from.secondary, limit)
  if (found.length === 0) return 0
  const deleted = found.filter(({ cursor }) => isAfter(cursor, from))
  yield* runForRows(alertSql.deleteRows, network, deleted.map(idOf))
  const changed = new Set(deleted.map(nameOfKey))
  const keys = [...new Map(found.map((state) => [nameOfKey(state), state])).values()]
  const remaining = new Map((yield* newestStates(network, keys)).map((state) => [nameOfKey(state), state]))
  const expecting = new Set((yield* readSeries(network)).flatMap(({ id, expectsKeys }) => (expectsKeys ? [id] : [])))
  const restored = keys.flatMap((key): ReadonlyArray<KeyState> => {
    const state = remaining.get(nameOfKey(key))
    if (state !== undefined) {
      const firing = state.firing && changed.has(nameOfKey(key)) ? { ...state.firing, isReopened: true } : state.firing
      return isAfter(state.cursor, from) ? [] : [{ ...state, firing, seen: minCursor(state.seen, from) }]
    }
    return expecting.has(key.series) ? [{ ...key, cursor: from, seen: from, since: UNSTARTED, firing: null }] : []
  })
  yield* runForRows(alertSql.put, network, restored.map(encode))
  return found.length
}

/** Deletes up to `limit` rows that no rollback to `bound` or later needs, and returns their number. */
export function* pruneStates({ id: network, committed }: NetworkRow, bound: number, limit: number): Queries<number> {
  const allSeries = yield* readSeries(network)
  if (allSeries.length === 0) return 0
  const expired = yield* EXPIRED.all(alertSql.expired, network, bound, limit)
  const withStatus = (wanted: string) => expired.filter(({ status }) => status === wanted).map(idOf)
  yield* runForRows(alertSql.deleteRows, network, withStatus("replaced"))
  // An empty row must be the last of its key to go, or an earlier row would hold the state again.
  yield* runForRows(alertSql.deleteOldest, network, withStatus("empty"))
  let left = limit - expired.length
  left -= yield* run(alertSql.deleteReminders, network, bound, left)
  for (const { id, endReason, endPrimary, isFiring } of allSeries) {
    if (endReason === null || isFiring || left === 0) continue
    if (endPrimary === null) yield* run(alertSql.setEnd, network, id, committed!.primary)
    else if (endPrimary < bound) {
      left -= yield* run(alertSql.deleteOfSeries, network, id, left)
      if (left > 0) yield* run(alertSql.deleteSeries, network, id)
    }
  }
  return limit - left
}

export const alertOperations = ({ read, write }: Database): AlertOperations => ({
  alertSeries: (network) => read("alertSeries", () => unfinishedSeries(network)),
  seriesOf: (network, monitor) => read("seriesOf", () => seriesOf(network, monitor)),
  startSeries: (owner, series) => write("startSeries", owner, () => startSeries(owner.network, series)),
  removeKeys: (owner, series, keys, to) =>
    write("removeKeys", owner, () => removeKeys(owner.network, series, keys, to)),
  setListVersion: (owner, series, version) =>
    write("setListVersion", owner, function* () {
      yield* run(alertSql.setListVersion, owner.network, series, version)
    }),
  keyStates: (network, keys) => read("keyStates", () => newestStates(network, keys)),
  keyStateAt: (network, { series, key }, { primary, secondary }) =>
    read("keyStateAt", function* () {
      const [found] = yield* KEY_STATE.all(alertSql.stateAt, network, series, key, primary, secondary)
      return found ?? null
    }),
  waitingKeys: (network, series, limit, since = UNSTARTED) =>
    read("waitingKeys", () => statesByStatus("waiting", network, series, since, limit)),
  remindedKeys: (...input) => read("remindedKeys", () => statesByStatus("reminded", ...input)),
  activeKeys: (...input) => read("activeKeys", () => statesByStatus("active", ...input)),
  firingKeys: (network, series, limit) => read("firingKeys", () => statesByStatus("firing", network, series, limit)),
  unsentKeys: (network, series, limit) => read("unsentKeys", () => statesByStatus("unsent", network, series, limit)),
  silencedSinks: (network, series) => read("silencedSinks", () => silencedSinks(network, series)),
  silencedKeys: (network, series, silenced, limit) =>
    read("silencedKeys", () => statesByStatus("silenced", network, series, JSON.stringify(silenced), limit)),
})
