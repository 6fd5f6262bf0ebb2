/* What became of an alert. No index leads to its updates or its resolution, so its monitor's later matches are read, once for all that are asked. */
import { Effect } from "effect"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import type { MatchView } from "../../definitions/views.ts"
import { isFollowUp } from "../../model/acknowledgement.ts"
import { type MatchRow, Storage } from "../../storage/storage.ts"
import { PageSize } from "./page-size.ts"
import { awaitSlice } from "./time-slices.ts"
import { matchView } from "./view.ts"

export type AlertMatch = Pick<MatchView, "network" | "monitor" | "alert">

const MAX_STEP = 256

export const isFiring = Effect.fnUntraced(function* ({ alert }: AlertMatch) {
  if (alert === undefined) return false
  yield* awaitSlice
  return (yield* (yield* Storage).openAlert(alert.id)) !== null
})

/** Finds the resolutions of `ended`, which are firing matches of one monitor. */
const search = Effect.fnUntraced(function* (ended: ReadonlyArray<AlertMatch>) {
  const storage = yield* Storage
  const { network, monitor } = ended[0]!
  const wanted = new Set(ended.map(({ alert }) => alert!.id))
  const since = ended.reduce((least, { alert }) => Math.min(least, alert!.since * 1000), Infinity)
  const range = { network, after: 0, upTo: Number.MAX_SAFE_INTEGER, newestFirst: false }
  const size = new PageSize<MatchRow>(MAX_STEP, ({ payload }) => payload.length)
  const found: Array<MatchView> = []
  let next = yield* storage.positionInPeriod(range, since, Number.MAX_SAFE_INTEGER)
  while (next !== null && wanted.size > 0) {
    yield* awaitSlice
    const keys = yield* storage.matchKeys({ ...range, after: next - 1 }, size.limit, [monitor])
    const rows = yield* storage.matchRows(keys.map(({ pk }) => pk))
    size.adaptTo(rows)
    for (const match of rows.filter(({ isRetracted }) => !isRetracted).map(matchView))
      if (match.alert?.status === "resolved" && wanted.delete(match.alert.id)) found.push(match)
    next = keys.length === 0 ? null : keys.at(-1)!.position + 1
  }
  return found
})

export const resolutionsOf = Effect.fn("Feed.resolutions")(function* (matches: ReadonlyArray<AlertMatch>) {
  const ended: Array<AlertMatch> = []
  for (const match of matches) if (match.alert?.status === "firing" && !(yield* isFiring(match))) ended.push(match)
  const found = new Map<string, MatchView>()
  for (const ofMonitor of Map.groupBy(ended, ({ network, monitor }) => `${network} ${monitor}`).values())
    for (const resolution of yield* search(ofMonitor)) found.set(resolution.alert!.id, resolution)
  return matches.map(({ alert }) => (alert?.status === "firing" ? (found.get(alert.id) ?? null) : null))
})

/** Finds the newest update of each match's alert, among the last `MAX_STEP` matches of its monitor. */
export const lastUpdatesOf = Effect.fn("Feed.lastUpdates")(function* (
  matches: ReadonlyArray<AlertMatch>,
  table: MonitorTable,
) {
  const storage = yield* Storage
  const found = new Map<string | undefined, MatchView>()
  const alerts = matches.filter(({ alert, monitor }) => {
    const gate = table.get(monitor)?.stored.definition.gate
    return alert !== undefined && gate?.type === "edge" && (gate.repeatWhen ?? gate.criticalWhen) != null
  })
  for (const own of Map.groupBy(alerts, ({ network, monitor }) => `${network} ${monitor}`).values()) {
    const { network, monitor } = own[0]!
    const wanted = new Set(own.map(({ alert }) => alert!.id))
    const range = { network, after: 0, upTo: Number.MAX_SAFE_INTEGER, newestFirst: true }
    const keys = yield* storage.matchKeys(range, MAX_STEP, [monitor])
    for (const { pk } of keys) {
      yield* awaitSlice
      const [row] = yield* storage.matchRows([pk])
      if (row === undefined || row.isRetracted) continue
      const match = matchView(row)
      // The firing match ends the search for its alert, because no update is older.
      if (isFollowUp(match.alert) || !wanted.delete(match.alert?.id ?? "")) continue
      if (match.alert!.update) found.set(match.alert!.id, match)
      if (wanted.size === 0) break
    }
  }
  return matches.map(({ alert }) => found.get(alert?.id) ?? null)
})
