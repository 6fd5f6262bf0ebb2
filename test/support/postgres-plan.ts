import assert from "node:assert/strict"
import { Effect } from "effect"
import type { Session } from "../../core/storage/postgres/connection.ts"

/**
 * The planner's steps for a statement, prepared as a pipeline prepares it. The session's settings make the plan
 * generic, so it does not depend on the values. `EXPLAIN (GENERIC_PLAN)` needs PostgreSQL 16.
 */
export const genericPlanOf = Effect.fnUntraced(function* (session: Session, statement: string) {
  const [prepared] = yield* session.say<readonly [number]>(
    `PREPARE planned AS ${statement}`,
    "SELECT cardinality(parameter_types) FROM pg_prepared_statements WHERE name = 'planned'",
  )
  const values = prepared![0] === 0 ? "" : `(${Array(prepared![0]).fill("NULL").join()})`
  const lines = yield* session.say<readonly [string]>(`EXPLAIN EXECUTE planned${values}`)
  const [used] = yield* session.say("SELECT generic_plans::int FROM pg_prepared_statements WHERE name = 'planned'")
  assert.deepStrictEqual(used, [1], `the plan is not generic: ${statement}`)
  yield* session.say("DEALLOCATE planned")
  return lines.map(([line]) => line)
})
