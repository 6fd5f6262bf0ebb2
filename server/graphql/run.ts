import { Effect, type Stream } from "effect"
import { GraphQLError } from "graphql"
import { awaitSlice } from "../../core/feed/time-slices.ts"
import { type EngineError, fromCause } from "./errors.ts"
import { PacedItems } from "./paced.ts"
import type { Services, WithServices } from "./services.ts"

/** Runs a resolver's effect. A known failure rejects with its GraphQLError, a defect with a masked one. */
export const run = async <A>(
  context: WithServices,
  effect: Effect.Effect<A, EngineError | GraphQLError, Services>,
): Promise<A> => {
  const outcome = await Effect.runPromiseWith(context.services)(Effect.catchCause(effect, fromCause))
  if (outcome instanceof GraphQLError) throw outcome
  return outcome
}

/** Like `run`, for the read of a page. Many of them at once take turns. */
export const readPage: typeof run = (context, effect) => run(context, Effect.andThen(awaitSlice, effect))

/**
 * Runs a subscription's effect and returns its stream as an async iterable. A failure of the effect rejects the
 * subscribe operation; one of the stream ends the subscription with its error. Ending the iteration ends the stream.
 */
export const subscribe = async <A>(
  context: WithServices,
  effect: Effect.Effect<Stream.Stream<A, EngineError>, EngineError | GraphQLError, Services>,
): Promise<PacedItems<A>> => new PacedItems(context, await run(context, effect))
