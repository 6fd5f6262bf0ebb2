/*
 * A monitor's history is a few rows. New values are appended, so that a sample costs a small write, and now and then all
 * rows are replaced by one that is thinned. `weight` orders them, and says how much was appended since then.
 * Only the points up to a row's `to_primary` count, which lets a rollback remove points without reading them.
 */
import { Effect, Struct } from "effect"
import { type Cursor, nextOf } from "../../model/cursor.ts"
import { emptyHistory, mergeHistory, sizeOf, thinHistory, type ValueHistory } from "../../model/value-history.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { MonitorValuesEntity } from "../entities/activity.ts"
import type { NetworkRow, Owner } from "../network-row.ts"
import { all, type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { listedRows, sql } from "../sql.ts"

export interface ValuesPart {
  readonly monitor: string
  readonly revision: string
  readonly history: ValueHistory
}

export interface MonitorValuesOperations {
  /** The thinned history of the numbers in the samples of one revision of a monitor. */
  readonly monitorValues: (network: string, monitor: string, revision: string) => Read<ValueHistory>
  /** Appends values, and returns the monitors whose rows should now be replaced. Adding a part twice does no harm. */
  readonly addValues: (owner: Owner, parts: ReadonlyArray<ValuesPart>) => Write<ReadonlyArray<string>>
  /** Replaces a monitor's stored values of all revisions with this history, unless they have been deleted. */
  readonly replaceValues: (owner: Owner, whole: ValuesPart) => Write<void>
}

/** What a row weighs besides its points, and the weight at which a monitor's rows are replaced, both in points. */
const WEIGHT = { row: 100, limit: 6_000 }

const PART = rowOf(Struct.pick(columnsOf(MonitorValuesEntity), ["toPrimary", "history"]))

export const monitorValuesSql = {
  monitorValues: sql`SELECT ${PART} FROM monitor_values WHERE network = $1 AND monitor = $2 AND revision = $3 ORDER BY weight`,
  addValues: sql`INSERT INTO monitor_values (network, monitor, weight, revision, to_primary, history)
    SELECT $1, u.monitor, u.weight + coalesce((SELECT v.weight FROM monitor_values v
      WHERE v.network = $1 AND v.monitor = u.monitor ORDER BY v.weight DESC LIMIT 1), 0), u.revision, CAST($6 AS bigint), u.history
    FROM ${listedRows({ monitor: "text", weight: "bigint", revision: "text", history: "text" })}
    WHERE (SELECT r.network = $1 FROM monitors r WHERE r.id = u.monitor) RETURNING monitor, weight`,
  deleteValues: sql`DELETE FROM monitor_values WHERE network = $1 AND monitor = $2`,
  rollBackValues: sql`UPDATE monitor_values SET to_primary = $2 WHERE network = $1 AND to_primary > $2`,
}

export const rollBackValues = (network: string, from: Cursor): Queries<number> =>
  run(monitorValuesSql.rollBackValues, network, nextOf(from) - 1)

const append = (network: NetworkRow, parts: ReadonlyArray<ValuesPart>, weigh: (history: ValueHistory) => number) =>
  all<[monitor: string, weight: number]>(
    monitorValuesSql.addValues,
    network.id,
    parts.map(({ monitor }) => monitor),
    parts.map(({ history }) => weigh(history)),
    parts.map(({ revision }) => revision),
    parts.map(({ history }) => JSON.stringify(history)),
    network.committed?.primary ?? -1,
  )

export const monitorValuesOperations = ({ read, write }: Database): MonitorValuesOperations => ({
  monitorValues: (network, monitor, revision) =>
    read("monitorValues", () => PART.all(monitorValuesSql.monitorValues, network, monitor, revision)).pipe(
      Effect.map((parts) => {
        const whole = emptyHistory()
        for (const { history, toPrimary } of parts) mergeHistory(whole, JSON.parse(history), toPrimary)
        thinHistory(whole, "recent")
        return { ...whole, skipped: [] }
      }),
    ),

  addValues: (owner, parts) =>
    write("addValues", owner, function* (network) {
      const added = yield* append(network, parts, (history) => WEIGHT.row + sizeOf(history))
      return added.flatMap(([monitor, weight]) => (weight >= WEIGHT.limit ? [monitor] : []))
    }),

  replaceValues: (owner, whole) =>
    write("replaceValues", owner, function* (network) {
      const deleted = yield* run(monitorValuesSql.deleteValues, network.id, whole.monitor)
      if (deleted > 0) yield* append(network, [whole], () => 0)
    }),
})
