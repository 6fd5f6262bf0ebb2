import { Effect, Schedule } from "effect"
import { isTransient, type RpcFailure } from "../rpc/errors.ts"
import type { Nodes } from "../rpc/nodes.ts"
import type { SourceError } from "../../../../core/plugin/index.ts"

/** An inspection makes dozens of requests, so one that fails now and then must neither end it nor hide what it asked for. */
export const retryTransient = <A, E extends RpcFailure | SourceError>(
  request: Effect.Effect<A, E>,
): Effect.Effect<A, E> =>
  Effect.retry(request, {
    times: 3,
    schedule: Schedule.exponential(200),
    while: (error: RpcFailure | SourceError) => error._tag === "RpcFailure" && isTransient(error),
  })

export const withRetries = (nodes: Nodes): Nodes => ({
  ...nodes,
  use: (ask, choice) => retryTransient(nodes.use(ask, choice)),
})
