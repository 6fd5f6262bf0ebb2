import type { NewMatch } from "../../gates/emission.ts"
import { type Cursor, isAfter, minCursor } from "../../model/cursor.ts"
import type { NetworkRow } from "../network-row.ts"
import { type KeyState, type SeriesKey, type StateChanges, UNSTARTED } from "../operations/alerts.ts"
import { all, type Queries, run } from "../queries.ts"
import type { Sql } from "../sql.ts"
import { readSeries } from "./series.ts"
import { alertSql } from "./sql.ts"

type RowId = readonly [series: number, key: string, primary: number, secondary: number]
type StateTuple = readonly [...RowId, number, number, number | null, string | null, string | null]

export const nameOfKey = ({ series, key }: SeriesKey): string => `${series} ${key}`

const idOf = ({ series, key, cursor }: KeyState): RowId => [series, key, cursor.primary, cursor.secondary]

const decode = ([
  series,
  key,
  primary,
  secondary,
  seenPrimary,
  seenSecondary,
  since,
  opened,
  firing,
]: StateTuple): KeyState => ({
  series,
  key,
  cursor: { primary, secondary },
  seen: { primary: seenPrimary, secondary: seenSecondary },
  since,
  opened: opened === null ? null : JSON.parse(opened),
  firing: firing === null ? null : JSON.parse(firing),
  until: null,
})

const statusOf = ({ since, firing, until }: KeyState) => {
  if (until !== null) return "replaced"
  if (firing !== null) return "firing"
  return since === null ? "empty" : "waiting"
}

const encode = (state: KeyState) => {
  const { cursor, seen, since, opened, firing, until } = state
  const status = statusOf(state)
  const last = isAfter(seen, cursor) ? seen : cursor
  const json = [opened, firing].map((value) => (value === null ? null : JSON.stringify(value)))
  const expires = status === "empty" ? last.primary : until
  return [...idOf(state), seen.primary, seen.secondary, since, ...json, status, last.primary, last.secondary, expires]
}

function* runForRows(statement: Sql, network: string, rows: ReadonlyArray<ReadonlyArray<unknown>>): Queries<void> {
  if (rows.length > 0) yield* run(statement, network, JSON.stringify(rows))
}

export function* newestStates(network: string, keys: ReadonlyArray<SeriesKey>): Queries<ReadonlyArray<KeyState>> {
  const input = keys.map(({ series, key }) => [series, key])
  return keys.length === 0 ? [] : (yield* all<StateTuple>(alertSql.newest, network, JSON.stringify(input))).map(decode)
}

export function* statesByStatus(
  status: "waiting" | "firing" | "unsent" | "active",
  ...values: ReadonlyArray<string | number>
): Queries<ReadonlyArray<KeyState>> {
  return (yield* all<StateTuple>(alertSql[status], ...values)).map(decode)
}

/** Stores the rows of a mint. Returns its matches, without those of a series that has ended in the meantime. */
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
  return matches.filter(isKept)
}

/** Deletes the rows after `from` and lowers `seen` to it. Handles up to `limit` rows and returns their number. */
export function* rollBackStates(network: string, from: Cursor, limit: number): Queries<number> {
  const found = (yield* all<StateTuple>(alertSql.after, network, from.primary, from.secondary, limit)).map(decode)
  if (found.length === 0) return 0
  yield* runForRows(alertSql.deleteRows, network, found.filter(({ cursor }) => isAfter(cursor, from)).map(idOf))
  const keys = [...new Map(found.map((state) => [nameOfKey(state), state])).values()]
  const remaining = new Map((yield* newestStates(network, keys)).map((state) => [nameOfKey(state), state]))
  const expecting = new Set((yield* readSeries(network)).flatMap(({ id, expectsKeys }) => (expectsKeys ? [id] : [])))
  const restored = keys.flatMap((key): ReadonlyArray<KeyState> => {
    const state = remaining.get(nameOfKey(key))
    if (state !== undefined) return isAfter(state.cursor, from) ? [] : [{ ...state, seen: minCursor(state.seen, from) }]
    return expecting.has(key.series) ? [{ ...key, cursor: from, seen: from, since: UNSTARTED, firing: null }] : []
  })
  yield* runForRows(alertSql.put, network, restored.map(encode))
  return found.length
}

/** Deletes up to `limit` rows that no rollback to `bound` or later needs, and returns their number. */
export function* pruneStates({ id: network, minted }: NetworkRow, bound: number, limit: number): Queries<number> {
  const allSeries = yield* readSeries(network)
  if (allSeries.length === 0) return 0
  const expired = yield* all<readonly [status: string, ...RowId]>(alertSql.expired, network, bound, limit)
  const withStatus = (wanted: string) => expired.flatMap(([status, ...id]) => (status === wanted ? [id] : []))
  yield* runForRows(alertSql.deleteRows, network, withStatus("replaced"))
  // An empty row must be the last of its key to go, or an earlier row would hold the state again.
  yield* runForRows(alertSql.deleteOldest, network, withStatus("empty"))
  let left = limit - expired.length
  for (const { id, endReason, endPrimary, isFiring } of allSeries) {
    if (endReason === null || isFiring || left === 0) continue
    if (endPrimary === null) yield* run(alertSql.setEnd, network, id, minted!.primary)
    else if (endPrimary < bound) {
      left -= yield* run(alertSql.deleteOfSeries, network, id, left)
      if (left > 0) yield* run(alertSql.deleteSeries, network, id)
    }
  }
  return limit - left
}
