import { Effect, Schedule } from "effect"
import { isTransient, type RpcFailure } from "../rpc/errors.ts"
import type { Nodes, RpcNode } from "../rpc/nodes.ts"
import type { SourceError } from "../../../../core/plugin/index.ts"

/** Repeats a request after a failure that may pass. An inspection makes dozens of requests, and one bad moment must neither end it nor hide an answer. */
export const retryTransient = <A, E extends RpcFailure | SourceError>(
  request: Effect.Effect<A, E>,
): Effect.Effect<A, E> =>
  Effect.retry(request, {
    times: 3,
    schedule: Schedule.exponential(200),
    while: (error: RpcFailure | SourceError) => error._tag === "RpcFailure" && isTransient(error),
  })

/** The nodes for a request that goes past `nodes.use`. There is always one, even if another request has just failed at all of them. */
export const nodesToTry = (nodes: Nodes): Effect.Effect<ReadonlyArray<RpcNode>> =>
  Effect.map(nodes.preferred, (preferred) => [...new Set([...nodes.ready({}), preferred])])

export const withRetries = (nodes: Nodes): Nodes => ({
  ...nodes,
  use: (ask, choice) => retryTransient(nodes.use(ask, choice)),
})
