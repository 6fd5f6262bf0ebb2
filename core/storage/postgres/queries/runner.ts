import { Effect } from "effect"
import type { Inserts, Queries, Query, Writes } from "../../queries.ts"
import type { Session } from "../connection.ts"
import type { QueryFailed } from "../error.ts"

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

export const runWrites = <A>(session: Session, inserts: Inserts<Running>, writes: Writes<A>): Running<A> =>
  resume(writes, (step) => (typeof step === "function" ? step(inserts) : execute(session, step)))
