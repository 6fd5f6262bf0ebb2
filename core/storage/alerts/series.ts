import type { EntityManager } from "@mikro-orm/core"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { NewSeries, Series } from "../operations/alerts.ts"
import { all, type Queries, run } from "../queries.ts"
import { alertSql } from "./sql.ts"

interface StoredSeries extends Series {
  /** No row of it is after this primary; null until pruning has seen that it ended. */
  readonly endPrimary: number | null
  readonly isFiring: boolean
}

type SeriesTuple = readonly [number, string, string, 0 | 1, number, Series["endReason"], number | null, 1 | null]

export function* readSeries(network: string): Queries<ReadonlyArray<StoredSeries>> {
  const found = yield* all<SeriesTuple>(alertSql.series, network)
  return found.map(([id, monitor, revision, expectsKeys, listVersion, endReason, endPrimary, firing]) => ({
    id,
    monitor,
    revision,
    expectsKeys: expectsKeys === 1,
    listVersion,
    endReason,
    endPrimary,
    isFiring: firing !== null,
  }))
}

export function* unfinishedSeries(network: string): Queries<ReadonlyArray<Series>> {
  return (yield* readSeries(network)).filter(({ endReason, isFiring }) => endReason === null || isFiring)
}

export function* endedSeries(network: string): Queries<ReadonlyArray<Series>> {
  return (yield* readSeries(network)).filter(({ endReason }) => endReason !== null)
}

function* addSeries(network: string, series: NewSeries, endReason: Series["endReason"]): Queries<Series> {
  const { monitor, revision, expectsKeys } = series
  const id = ((yield* readSeries(network)).at(-1)?.id ?? 0) + 1
  yield* run(alertSql.addSeries, network, id, monitor, revision, expectsKeys ? 1 : 0, endReason)
  return { id, monitor, revision, expectsKeys, listVersion: 0, endReason }
}

export function* startSeries(network: string, series: NewSeries): Queries<Series | null> {
  const [stored] = yield* all<readonly [string]>(alertSql.monitor, network, series.monitor, series.revision)
  if (stored === undefined || !(JSON.parse(stored[0]) as MonitorDefinition).enabled) return null
  const open = (yield* readSeries(network)).find((each) => each.monitor === series.monitor && each.endReason === null)
  return open ?? (yield* addSeries(network, series, null))
}

export function* removeKeys(
  network: string,
  series: Series,
  keys: ReadonlyArray<string>,
  to: number | null,
): Queries<number> {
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
  em.getConnection().execute(
    `UPDATE alert_series SET end_reason = ?
      WHERE network = (SELECT network FROM monitors WHERE id = ?) AND monitor = ? AND end_reason IS NULL`,
    [reason, monitor, monitor],
    "run",
    em.getTransactionContext(),
  )
