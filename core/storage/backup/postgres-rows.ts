import { RUNTIME_TABLES, TABLE_ID } from "../operations/copies.ts"
import { type NativeClient, storable } from "../postgres/native.ts"
import type { Native } from "../sqlite/native.ts"
import { column, query } from "./postgres-client.ts"
import { columnsOf, counterOf, lastKeyOf, raiseLastKey, tablesOf } from "./sqlite-file.ts"
import { COUNTERS, counterSequence, COUNTS_TABLES, GENERATED_KEYS, keySequence, TABLES } from "./tables.ts"

/** How many rows are held in memory at a time while a table is copied. */
const BATCH = 500

const TABLE_IDS = "blockwatcher_table_ids"

/** The highest number that may have been used. A value of a sequence reserves the numbers up to the next one. */
const lastNumber = async (client: NativeClient, sequence: string): Promise<number> => {
  const [last] = await column<number | null>(
    client,
    `SELECT pg_sequence_last_value(seqrelid) + seqincrement - 1 FROM pg_sequence WHERE seqrelid = to_regclass(${sequence})`,
  )
  return last ?? 0
}

/** Copies PostgreSQL's rows to an SQLite database with the same migrations. Call it in a transaction of each. */
export const exportRows = async (client: NativeClient, prefix: string, to: Native, pace: () => void): Promise<void> => {
  const tables = tablesOf(to).filter((table) => TABLES.includes(table))
  to.exec("DELETE FROM counters")
  for (const table of tables) {
    const columns = columnsOf(to, table)
    const insert = to.prepare(`INSERT INTO ${table} VALUES (${columns.map(() => "?").join()})`)
    await query(client, `DECLARE exported NO SCROLL CURSOR FOR SELECT ${columns.join()} FROM ${prefix}${table}`)
    while (true) {
      const batch = await query(client, `FETCH ${BATCH} FROM exported`)
      for (const row of batch) insert.run(...row)
      if (batch.length < BATCH) break
      pace()
    }
    await query(client, "CLOSE exported")
  }
  if (tables.includes(TABLE_IDS)) {
    // The backup may move to other tables. An id that differs stays, because no start has yet held the database for it.
    const [current] = await column(client, TABLE_ID.postgres)
    to.prepare(`DELETE FROM ${TABLE_IDS} WHERE store = ? AND table_id = ?`).run(RUNTIME_TABLES.store, current!)
  }
  for (const name of COUNTERS) {
    to.prepare("UPDATE counters SET value = ? WHERE name = ?").run(
      await lastNumber(client, counterSequence(name)),
      name,
    )
  }
  for (const keyed of GENERATED_KEYS) {
    if (tables.includes(keyed.table)) raiseLastKey(to, keyed.table, await lastNumber(client, keySequence(keyed)))
  }
}

/** Replaces PostgreSQL's rows with those of an SQLite database with the same migrations. Call it in a transaction. */
export const importRows = async (client: NativeClient, from: Native): Promise<void> => {
  await query(client, `TRUNCATE ${[...TABLES, ...COUNTS_TABLES].join()}`)
  for (const table of TABLES) {
    const batch: Array<unknown> = []
    const insert = () =>
      query(
        client,
        `INSERT INTO ${table} OVERRIDING SYSTEM VALUE SELECT * FROM json_populate_recordset(NULL::${table}, $1)`,
        JSON.stringify(batch.splice(0), (_, value: unknown) => (typeof value === "string" ? storable(value) : value)),
      )
    for (const row of from.prepare(`SELECT * FROM ${table}`).iterate()) if (batch.push(row) === BATCH) await insert()
    await insert()
  }
  // Otherwise a dump from before the next start could be restored unnoticed.
  const recordTables = `INSERT INTO ${TABLE_IDS} SELECT $1, $2, id FROM (${TABLE_ID.postgres}) t ON CONFLICT DO NOTHING`
  await query(client, recordTables, RUNTIME_TABLES.store, RUNTIME_TABLES.action)
  // A rollback does not undo setval, so a sequence must never be lowered.
  const raise = async (sequence: string, last: number) => {
    if (last > (await lastNumber(client, sequence))) await query(client, `SELECT setval(${sequence}, ${last})`)
  }
  for (const name of COUNTERS) await raise(counterSequence(name), counterOf(from, name)!)
  for (const keyed of GENERATED_KEYS) await raise(keySequence(keyed), lastKeyOf(from, keyed.table))
}
