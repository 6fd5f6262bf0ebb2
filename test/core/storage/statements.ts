import { alertSql } from "../../../core/storage/alerts/sql.ts"
import { letterKinds } from "../../../core/storage/dead-letter.ts"
import {
  deadLetterCountSql,
  deadLettersSql,
  letterKeysSql,
  lettersBetweenSql,
  letterSql,
} from "../../../core/storage/operations/dead-letters.ts"
import type { Sql } from "../../../core/storage/sql.ts"

const either = [false, true]

const statements: Record<string, Sql> = { ...letterSql }
for (const [name, statement] of Object.entries(alertSql)) statements[`alerts ${name}`] = statement
for (const sink of either) {
  for (const monitor of either) {
    const filter = `sink=${sink} monitor=${monitor}`
    for (const kinds of [letterKinds, letterKinds.slice(1), letterKinds.slice(2)]) {
      const parts = `${filter} kinds=${kinds.length}`
      statements[`deadLetters ${parts}`] = deadLettersSql({ sink, monitor, kinds })
      statements[`deadLetterKeys ${parts}`] = letterKeysSql({ sink, monitor, kinds })
      statements[`deadLettersBetween ${parts}`] = lettersBetweenSql({ sink, monitor, kinds })
    }
    for (const network of either) {
      statements[`deadLetterCount network=${network} ${filter}`] = deadLetterCountSql({ network, sink, monitor })
    }
  }
}

/** The statements of the operations that both databases share, by name. */
export const sharedStatements = (database: keyof Sql): Record<string, string> =>
  Object.fromEntries(Object.entries(statements).map(([name, statement]) => [name, statement[database]]))
