import { Effect } from "effect"
import { callBulk } from "../../bulk.ts"
import type { Queries, Query, Value, Writes } from "../../queries.ts"
import type { Session } from "../connection.ts"
import type { QueryFailed } from "../error.ts"
import type { Group } from "../group.ts"
import { storable } from "../native.ts"
import { hitsOf } from "./gates.ts"
import { insertsOf } from "./inserts.ts"

type Running<A = unknown> = Effect.Effect<A, QueryFailed>

const execute = (session: Session, { method, statement, values }: Query): Running =>
  session[method](statement.postgres, values)

const resume = Effect.fnUntraced(function* <Step, A>(
  steps: Generator<Step, A, unknown>,
  resultOf: (step: Step) => Running,
): Effect.fn.Return<A, QueryFailed> {
  let next = steps.next()
  while (next.done !== true) next = steps.next(yield* resultOf(next.value))
  return next.value
})

/** Runs the logic that both databases share. */
export const runQueries = <A>(session: Session, queries: Queries<A>): Running<A> =>
  resume(queries, (query) => execute(session, query))

const storableScalar = <A>(value: A) => (typeof value === "string" ? storable(value) : value)

const storableValue = (value: Value): Value =>
  Array.isArray(value) ? value.map(storableScalar) : storableScalar(value)

/**
 * Runs reads that both databases share, and replaces the characters in their parameters that PostgreSQL cannot store.
 * Reads look for names that come from outside, and such a name must find nothing instead of failing.
 */
export const runReads = <A>(session: Session, queries: Queries<A>): Running<A> =>
  resume(queries, (query) => execute(session, { ...query, values: query.values.map(storableValue) }))

export const runWrites = <A>(group: Group, writes: Writes<A>): Running<A> => {
  const members = { ...insertsOf(group), ...hitsOf(group) }
  return resume(writes, (step) =>
    step.method === "bulk" ? callBulk<Running>(members, step) : execute(group.session, step),
  )
}
