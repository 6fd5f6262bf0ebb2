import { readdirSync } from "node:fs"
import { letterKinds } from "../../../core/storage/dead-letter.ts"
import {
  deadLetterCountSql,
  deadLettersSql,
  letterKeysSql,
  lettersBetweenSql,
} from "../../../core/storage/operations/dead-letters.ts"
import { openActionsSql, undeliveredCountSql } from "../../../core/storage/operations/resources.ts"
import type { Sql } from "../../../core/storage/sql.ts"

const either = [false, true]

const statements: Record<string, Sql> = {}

// Every exported table of statements is found, so that a new statement cannot miss the plan tests.
const operations = new URL("../../../core/storage/operations/", import.meta.url)
const files = readdirSync(operations, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"))
for (const file of files) {
  const exported: Record<string, Record<string, Sql>> = await import(new URL(file, operations).href)
  for (const [table, ofTable] of Object.entries(exported)) {
    for (const [name, statement] of table.endsWith("Sql") ? Object.entries(ofTable) : []) {
      if (name in statements) throw new Error(`two statements are named ${name}`)
      statements[name] = statement
    }
  }
}

for (const sink of either) {
  for (const monitor of either) {
    const filter = `sink=${sink} monitor=${monitor}`
    for (const kinds of [letterKinds, letterKinds.slice(1), letterKinds.slice(2)]) {
      const parts = `${filter} kinds=${kinds.length}`
      statements[`deadLetters ${parts}`] = deadLettersSql({ sink, monitor, kinds })
      statements[`deadLetterKeys ${parts}`] = letterKeysSql({ sink, monitor, kinds })
      statements[`deadLettersBetween ${parts}`] = lettersBetweenSql({ sink, monitor, kinds })
    }
    if (sink) {
      const parts = { sink, monitor, summary: true, kinds: letterKinds }
      statements[`deadLetters of a group monitor=${monitor}`] = deadLettersSql(parts)
      statements[`deadLetterKeys of a group monitor=${monitor}`] = letterKeysSql(parts)
      statements[`deadLettersBetween of a group monitor=${monitor}`] = lettersBetweenSql(parts)
    }
    for (const network of either) {
      statements[`deadLetterCount network=${network} ${filter}`] = deadLetterCountSql({ network, sink, monitor })
      statements[`undeliveredCount network=${network} ${filter}`] = undeliveredCountSql({ network, sink, monitor })
      statements[`unconfirmedCount network=${network} ${filter}`] = undeliveredCountSql(
        { network, sink, monitor },
        "unconfirmed",
      )
    }
  }
}
for (const network of either) {
  for (const type of either)
    statements[`openActions network=${network} type=${type}`] = openActionsSql({ network, type })
}

/** The statements of the operations that both databases share, by name. */
export const sharedStatements = (database: keyof Sql): Record<string, string> =>
  Object.fromEntries(Object.entries(statements).map(([name, statement]) => [name, statement[database]]))
