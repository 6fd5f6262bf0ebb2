import { Array as Arr, Effect, Redacted } from "effect"
import { connection, type Session } from "../../core/storage/postgres/connection.ts"
import { open } from "../../core/storage/postgres/open.ts"
import { contend, startClock } from "../contender.ts"
import type { InsertsTask } from "./inserts.ts"

/**
 * As `inserts`, on PostgreSQL. A group is one prepared statement that commits by itself, so it costs one round trip. Its
 * parameters are one array per column, which the runtime's own session encodes.
 */

const GROUP = 100

type Row = ReadonlyArray<string | number | null>

const sessionAt = (url: string) => Effect.flatMap(open(Redacted.make(url)), (opened) => connection(opened).session)

/** Reads a table, without the columns that are always null. */
const readTable = Effect.fnUntraced(function* (session: Session, table: string, order: string) {
  const columns = yield* session.all<readonly [name: string, type: string]>(
    `SELECT attname, atttypid::regtype FROM pg_attribute
      WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
    [table],
  )
  const rows = yield* session.all<Row>(`SELECT * FROM ${table} ORDER BY ${order}`, [])
  const used = columns
    .map(([name, type], place) => ({ name, type, place }))
    .filter(({ place }) => rows.some((row) => row[place] !== null))
  return {
    width: used.length,
    length: rows.length,
    /** The statement, with its parameters numbered after `before`. */
    insert: (before: number) => `INSERT INTO ${table} (${used.map(({ name }) => name).join(", ")})
      SELECT ${used.map(({ type }, i) => `unnest($${before + i + 1}::${type}[])`).join(", ")}`,
    groups: Arr.chunksOf(rows, GROUP).map((group) => used.map(({ place }) => group.map((row) => row[place]!))),
  }
})

const insertAll = Effect.fnUntraced(function* ({ from, database }: InsertsTask) {
  const source = yield* sessionAt(from)
  const matches = yield* readTable(source, "matches", "pk")
  const deliveries = yield* readTable(source, "deliveries", "seq")
  const session = yield* sessionAt(database)
  const insert = `WITH committed AS (${matches.insert(0)}) ${deliveries.insert(matches.width)}`
  const read = startClock()
  for (const [i, columns] of matches.groups.entries())
    yield* session.run(insert, [...columns, ...deliveries.groups[i]!])
  return read(matches.length)
})

await contend((task: InsertsTask) => Effect.runPromise(Effect.scoped(insertAll(task))))
