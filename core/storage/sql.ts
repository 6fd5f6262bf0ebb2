/*
 * Each statement is an index lookup, and tests check the plans. Neither planner has statistics: SQLite is told the join
 * order and the index, and PostgreSQL plans once per connection, perhaps for empty tables (see postgres/session.ts).
 */

/** A statement or a part of one, in the dialect of each database. Parameters are `$1`, `$2` and so on in both. */
export interface Sql {
  readonly sqlite: string
  readonly postgres: string
}

/** Writes a statement once for both databases. Parts that differ are inserted as `Sql`. */
export const sql = (texts: TemplateStringsArray, ...parts: ReadonlyArray<Sql | string>): Sql => {
  const inDialect = (database: keyof Sql) =>
    String.raw({ raw: texts }, ...parts.map((part) => (typeof part === "string" ? part : part[database])))
  return { sqlite: inDialect("sqlite"), postgres: inDialect("postgres") }
}

export const indexedBy = (index: string): Sql => ({ sqlite: `INDEXED BY ${index}`, postgres: "" })

/** Hides a column from PostgreSQL's planner, which would otherwise pick an unsuitable index. */
export const unindexed = (column: string): Sql => ({ sqlite: column, postgres: `coalesce(${column})` })

/** Ends a subquery that PostgreSQL must not turn into a join. */
export const FENCE: Sql = { sqlite: "", postgres: "OFFSET 0" }

/** A join that reads its left side first. */
export const JOIN: Sql = { sqlite: "CROSS JOIN", postgres: "JOIN" }

export const GREATEST: Sql = { sqlite: "max", postgres: "greatest" }

export const LEAST: Sql = { sqlite: "min", postgres: "least" }

export const ROW_ID: Sql = { sqlite: "rowid", postgres: "ctid" }

/** Compares with the items of a list parameter. */
export const anyOf = (parameter: string, type: "bigint" | "text" = "bigint"): Sql => ({
  sqlite: `= ${parameter}`,
  postgres: `= ANY(${parameter}::${type}[])`,
})

/** Compares with the rows of a subquery, which is read first. */
export const among = (subquery: Sql): Sql => ({
  sqlite: `IN (${subquery.sqlite})`,
  postgres: `= ANY(ARRAY(${subquery.postgres}))`,
})

/** Compares with the texts of a JSON array. Unlike a list parameter, it is bound as a whole, and may be null. */
export const amongJson = (parameter: string): Sql =>
  among({
    sqlite: `SELECT value FROM json_each(${parameter})`,
    postgres: `SELECT jsonb_array_elements_text(${parameter}::jsonb)`,
  })

/** Whether a column contains the text of a parameter, in any case. */
export const hasText = (column: string, parameter: string): Sql => ({
  sqlite: `${column} LIKE '%' || replace(replace(replace(${parameter}, '!', '!!'), '%', '!%'), '_', '!_') || '%' ESCAPE '!'`,
  postgres: `strpos(lower(${column} COLLATE "C"), lower(${parameter}::text COLLATE "C")) > 0`,
})

/** The rows of an INSERT: the network `$1`, then a list parameter of each type. */
export const insertedRows = (...types: ReadonlyArray<"bigint" | "text">): Sql => ({
  sqlite: `VALUES ($1, ${types.map((_, i) => `$${i + 2}`).join(", ")})`,
  postgres: `SELECT $1, u.* FROM unnest(${types.map((type, i) => `$${i + 2}::${type}[]`).join(", ")}) u`,
})

/** An `AND column = $n` for each of the columns that are true. Their parameters are numbered from `first`. */
export const equalities = (first: number, columns: Readonly<Record<string, boolean>>): string =>
  Object.keys(columns)
    .filter((column) => columns[column])
    .map((column, i) => `AND ${column} = $${first + i}`)
    .join(" ")

/** Joins a delivery `d` with its match `m`. */
export const MATCH_OF = sql`${JOIN} matches m ON m.pk = d.match_pk`

/** The rows `u` of a query: a list parameter for each column, from `$2` on. */
export const listedRows = (columns: Readonly<Record<string, "bigint" | "text">>): Sql => {
  const names = Object.keys(columns)
  const types = Object.values(columns)
  return {
    sqlite: `(SELECT ${names.map((name, i) => `$${i + 2} AS ${name}`).join(", ")}) u`,
    postgres: `unnest(${types.map((type, i) => `$${i + 2}::${type}[]`).join(", ")}) u(${names.join(", ")})`,
  }
}

/** The greater of two values, of which either may be null. */
export const greatestKnown = (a: string, b: string): Sql => sql`coalesce(${GREATEST}(${a}, ${b}), ${a}, ${b})`
