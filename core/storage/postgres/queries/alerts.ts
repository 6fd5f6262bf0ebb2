import { Effect } from "effect"
import { alertSql, type Queries } from "../../alerts/sql.ts"
import type { Session } from "../connection.ts"
import type { QueryFailed } from "../error.ts"

const sql = alertSql("postgres")

/** Runs the queries for alerts. */
export const runQueries = Effect.fnUntraced(function* <A>(
  session: Session,
  queries: Queries<A>,
): Effect.fn.Return<A, QueryFailed> {
  let step = queries.next()
  while (step.done !== true) {
    const [name, values] = step.value
    step = queries.next(yield* session.all(sql[name], values))
  }
  return step.value
})
