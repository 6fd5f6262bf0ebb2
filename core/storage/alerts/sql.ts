import type { Dialect } from "../migrations/dialect.ts"

const KEY = ["series", "gate_key"]
const ROW = [...KEY, "primary_pos", "secondary_pos"]
const STATE = [...ROW, "seen_primary", "seen_secondary", "since", "opened", "firing"]
const ALL = [...STATE, "status", "last_primary", "last_secondary", "expires"]
const TEXTS = new Set(["gate_key", "opened", "firing", "status"])

/**
 * The statements for alerts. `$1` is always the network, and lists of rows are passed as JSON. Each `ORDER BY` follows an
 * index, so that PostgreSQL picks that index even when it plans for an empty table.
 */
export const alertSql = (database: Dialect["database"]) => {
  const isSqlite = database === "sqlite"
  const rowId = isSqlite ? "rowid" : "ctid"
  const among = (ids: string) => (isSqlite ? `rowid IN (${ids})` : `ctid = ANY(ARRAY(${ids}))`)
  const input = (columns: ReadonlyArray<string>) =>
    `(SELECT ${columns.map((name, i) => `CAST(value ->> ${i} AS ${TEXTS.has(name) ? "text" : "bigint"}) AS ${name}`).join()}
      FROM ${isSqlite ? "jsonb_each($2)" : "jsonb_array_elements($2::jsonb)"}) u`
  /** For each row of the input, the first or last stored row of its key. */
  const oneEach = (order: "ASC" | "DESC", columns = KEY, where = "") =>
    among(`SELECT (SELECT s.${rowId} FROM alert_states s
      WHERE s.network = $1 AND s.series = u.series AND s.gate_key = u.gate_key ${where}
      ORDER BY s.primary_pos ${order}, s.secondary_pos ${order} LIMIT 1) FROM ${input(columns)}`)
  // An equality would leave nothing to order by.
  const atCursor = "AND s.primary_pos = u.primary_pos AND s.secondary_pos BETWEEN u.secondary_pos AND u.secondary_pos"
  const states = `SELECT ${STATE.join()} FROM alert_states`

  return {
    series: `SELECT series, monitor, revision, expects_keys, list_version, end_reason, end_primary,
      (SELECT 1 FROM alert_states s WHERE s.network = $1 AND s.series = a.series AND s.status = 'firing'
        ORDER BY s.primary_pos LIMIT 1)
      FROM alert_series a WHERE network = $1 ORDER BY series`,
    addSeries: `INSERT INTO alert_series (network, series, monitor, revision, expects_keys, end_reason)
      VALUES ($1, $2, $3, $4, $5, $6)`,
    setListVersion: `UPDATE alert_series SET list_version = $3 WHERE network = $1 AND series = $2`,
    setEnd: `UPDATE alert_series SET end_primary = $3 WHERE network = $1 AND series = $2`,
    deleteSeries: `DELETE FROM alert_series WHERE network = $1 AND series = $2`,
    monitor: `SELECT definition FROM monitors WHERE network = $1 AND id = $2 AND match_revision = $3`,

    newest: `${states} WHERE ${oneEach("DESC")}`,
    waiting: `${states} WHERE network = $1 AND series = $2 AND status = 'waiting'
      AND EXISTS (SELECT 1 FROM alert_series a WHERE a.network = $1 AND a.series = $2 AND a.end_reason IS NULL)
      ORDER BY since, gate_key LIMIT $3`,
    firing: `${states} WHERE network = $1 AND series = $2 AND status = 'firing'
      ORDER BY primary_pos, secondary_pos LIMIT $3`,
    unsent: `${states} WHERE network = $1 AND series = $2 AND status = 'firing' AND firing LIKE '{"unsent":%'
      ORDER BY primary_pos, secondary_pos LIMIT $3`,
    active: `${states} WHERE network = $1 AND series = $2 AND gate_key >= $3 AND expires IS NULL
      ORDER BY gate_key, primary_pos, secondary_pos LIMIT $4`,
    after: `${states} WHERE network = $1 AND (last_primary, last_secondary) > ($2, $3)
      ORDER BY last_primary DESC, last_secondary DESC LIMIT $4`,
    expired: `SELECT status, ${ROW.join()} FROM alert_states WHERE network = $1 AND expires < $2 ORDER BY expires LIMIT $3`,

    put: `INSERT INTO alert_states (network, ${ALL.join()}) SELECT $1, u.* FROM ${input(ALL)} WHERE true
      ON CONFLICT (network, ${ROW.join()})
      DO UPDATE SET ${ALL.slice(ROW.length)
        .map((name) => `${name} = excluded.${name}`)
        .join()}`,
    moveKey: `UPDATE alert_states SET series = $4 WHERE ${among(`SELECT ${rowId} FROM alert_states
      WHERE network = $1 AND series = $2 AND gate_key = $3 ORDER BY primary_pos, secondary_pos`)}`,
    deleteRows: `DELETE FROM alert_states WHERE ${oneEach("ASC", ROW, atCursor)}`,
    deleteOldest: `DELETE FROM alert_states WHERE ${oneEach("ASC")}`,
    deleteOfSeries: `DELETE FROM alert_states WHERE ${among(`SELECT ${rowId} FROM alert_states
      WHERE network = $1 AND series = $2 ORDER BY gate_key, primary_pos, secondary_pos LIMIT $3`)} RETURNING 1`,
  }
}

export type StatementName = keyof ReturnType<typeof alertSql>

type Value = string | number | null

/**
 * Logic that both databases share. It yields statements and is resumed with their rows: synchronously by SQLite, and
 * asynchronously by PostgreSQL.
 */
export type Queries<A> = Generator<readonly [StatementName, ReadonlyArray<Value>], A, ReadonlyArray<unknown>>

export function* query<Row>(name: StatementName, ...values: ReadonlyArray<Value>): Queries<ReadonlyArray<Row>> {
  return (yield [name, values]) as ReadonlyArray<Row>
}

/** Runs a statement for a list of rows, unless that is empty. */
export function* queryEach<Row>(
  name: StatementName,
  network: string,
  rows: ReadonlyArray<ReadonlyArray<Value>>,
): Queries<ReadonlyArray<Row>> {
  return rows.length === 0 ? [] : yield* query<Row>(name, network, JSON.stringify(rows))
}
