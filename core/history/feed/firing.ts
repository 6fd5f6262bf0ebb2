/* The open alerts by monitor, so that one with thousands of keys hides no other. */
import { Array as Arrays, Effect } from "effect"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import { jsonSize } from "../../model/json-size.ts"
import { Severity } from "../../model/message.ts"
import { levelsOf, severityOf } from "../../model/resource.ts"
import { Storage } from "../../storage/storage.ts"
import type { FiringMonitor, FiringMonitors } from "./item.ts"
import { firingMatch } from "./open-alerts.ts"
import { clampPage, MAX_PAGE_SIZE } from "./page-size.ts"
import { awaitSlice } from "./time-slices.ts"

const SHOWN = 3

const groupOf = Effect.fnUntraced(function* (monitor: string, count = 0) {
  if (count === 0) return null
  yield* awaitSlice
  const storage = yield* Storage
  const open = yield* storage.openAlerts({ monitor }, null, Math.min(count, SHOWN))
  if (open[0] === undefined) return null
  // Three payrolls that wait in a timelock must not hide a takeover behind them.
  const critical = count > SHOWN ? yield* storage.criticalAlerts(monitor, SHOWN) : []
  const shown = Arrays.unionWith(critical, open, (a, b) => a.id === b.id).slice(0, SHOWN)
  return { monitor, count, since: open[0].alert.since * 1000, alerts: shown.map(firingMatch) } satisfies FiringMonitor
})

export const firingOf = Effect.fn("Feed.firingOf")(function* (monitors: ReadonlyArray<string>) {
  const counts = yield* (yield* Storage).firingMonitors()
  return yield* Effect.forEach(monitors, (monitor) => groupOf(monitor, counts.get(monitor)))
})

export const firingMonitors = Effect.fn("Feed.firing")(function* (table: MonitorTable, first?: number) {
  const counts = yield* (yield* Storage).firingMonitors()
  const bySeverity = Map.groupBy(counts.keys(), (id) => {
    const definition = table.get(id)?.stored.definition
    return severityOf(definition && levelsOf(definition).at(-1))
  })
  const ids = Severity.literals.toReversed().flatMap((severity) => bySeverity.get(severity)?.toSorted() ?? [])
  const groups: Array<FiringMonitor> = []
  let payload = 0
  for (const id of ids.slice(0, clampPage(first))) {
    const group = yield* groupOf(id, counts.get(id))
    if (group === null) continue
    groups.push(group)
    for (const { event } of group.alerts) payload += jsonSize(event, MAX_PAGE_SIZE)
    if (payload >= MAX_PAGE_SIZE) break
  }
  const rankOf = ({ monitor, alerts }: FiringMonitor) =>
    Severity.literals.indexOf(
      alerts.find(({ alert }) => alert!.severity)?.alert!.severity ?? severityOf(table.get(monitor)?.stored.definition),
    )
  groups.sort((a, b) => rankOf(b) - rankOf(a))
  return { groups, totalCount: counts.values().reduce((sum, count) => sum + count, 0) } satisfies FiringMonitors
})
