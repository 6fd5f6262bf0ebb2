import { among, ROW_ID, type Sql, sql } from "../sql.ts"

const KEY = ["series", "gate_key"]
const ROW = [...KEY, "primary_pos", "secondary_pos"]
const STATE = [...ROW, "seen_primary", "seen_secondary", "since", "opened", "firing"]
const ALL = [...STATE, "status", "last_primary", "last_secondary", "expires"]
const TEXTS = new Set(["gate_key", "opened", "firing", "status"])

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
const states = `SELECT ${STATE.join()} FROM alert_states`

/**
 * The statements for alerts. `$1` is always the network, and lists of rows are passed as JSON. Each `ORDER BY` follows an
 * index, so that PostgreSQL picks that index even when it plans for an empty table.
 */
export const alertSql = {
  series: sql`SELECT series, monitor, revision, expects_keys, list_version, end_reason, end_primary,
    (SELECT 1 FROM alert_states s WHERE s.network = $1 AND s.series = a.series AND s.status = 'firing'
      ORDER BY s.primary_pos LIMIT 1)
    FROM alert_series a WHERE network = $1 ORDER BY series`,
  addSeries: sql`INSERT INTO alert_series (network, series, monitor, revision, expects_keys, end_reason)
    VALUES ($1, $2, $3, $4, $5, $6)`,
  setListVersion: sql`UPDATE alert_series SET list_version = $3 WHERE network = $1 AND series = $2`,
  setEnd: sql`UPDATE alert_series SET end_primary = $3 WHERE network = $1 AND series = $2`,
  deleteSeries: sql`DELETE FROM alert_series WHERE network = $1 AND series = $2`,
  monitor: sql`SELECT definition FROM monitors WHERE network = $1 AND id = $2 AND match_revision = $3`,

  newest: sql`${states} WHERE ${oneEach("DESC")}`,
  waiting: sql`${states} WHERE network = $1 AND series = $2 AND status = 'waiting'
    AND EXISTS (SELECT 1 FROM alert_series a WHERE a.network = $1 AND a.series = $2 AND a.end_reason IS NULL)
    ORDER BY since, gate_key LIMIT $3`,
  firing: sql`${states} WHERE network = $1 AND series = $2 AND status = 'firing'
    ORDER BY primary_pos, secondary_pos LIMIT $3`,
  unsent: sql`${states} WHERE network = $1 AND series = $2 AND status = 'firing' AND firing LIKE '{"unsent":%'
    ORDER BY primary_pos, secondary_pos LIMIT $3`,
  active: sql`${states} WHERE network = $1 AND series = $2 AND gate_key >= $3 AND expires IS NULL
    ORDER BY gate_key, primary_pos, secondary_pos LIMIT $4`,
  after: sql`${states} WHERE network = $1 AND (last_primary, last_secondary) > ($2, $3)
    ORDER BY last_primary DESC, last_secondary DESC LIMIT $4`,
  expired: sql`SELECT status, ${ROW.join()} FROM alert_states WHERE network = $1 AND expires < $2 ORDER BY expires LIMIT $3`,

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
}
