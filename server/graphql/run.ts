import { Effect, Semaphore, type Stream } from "effect"
import { GraphQLError } from "graphql"
import { awaitSlice } from "../../core/history/feed/for-server.ts"
import { jsonSize } from "../../core/model/for-server.ts"
import { Budget, tooCostly } from "./budget.ts"
import { type EngineError, fromCause } from "./errors.ts"
import { PacedItems } from "./paced.ts"
import type { Services, WithServices } from "./services.ts"

/** Runs a resolver's effect. A known failure rejects with its GraphQLError, a defect with a masked one. */
export const run = async <A>(
  context: WithServices,
  effect: Effect.Effect<A, EngineError | GraphQLError, Services>,
): Promise<A> => {
  const outcome = await Effect.runPromiseWith(context.services)(
    Effect.catchCause(effect, (cause) => fromCause(cause, context.caller)),
  )
  if (outcome instanceof GraphQLError) throw outcome
  return outcome
}

/** Reads the pages of one operation one after another, and no more of them once they exceed the limit of a result. */
export class PageReads {
  readonly #budget = new Budget()
  readonly #mutex = Semaphore.makeUnsafe(1)

  read<A, E, R>(page: Effect.Effect<A, E, R>): Effect.Effect<A, E | GraphQLError, R> {
    const budget = this.#budget
    const spend = (value: unknown) =>
      Effect.try({ try: () => budget.spend(jsonSize(value, budget.left)), catch: tooCostly })
    return this.#mutex.withPermit(spend(null).pipe(Effect.andThen(awaitSlice), Effect.andThen(page), Effect.tap(spend)))
  }
}

/** Runs a resolver's effect that reads a page, and fails as `run` does. The pages of all operations take turns. */
export const readPage = <A>(
  context: WithServices & { readonly pages: PageReads },
  effect: Effect.Effect<A, EngineError | GraphQLError, Services>,
): Promise<A> => run(context, context.pages.read(effect))

/**
 * Runs a subscription's effect and returns its stream as an async iterable. A failure of the effect rejects the
 * subscribe operation; one of the stream ends the subscription with its error. Ending the iteration ends the stream.
 */
export const subscribe = async <A>(
  context: WithServices,
  effect: Effect.Effect<Stream.Stream<A, EngineError | GraphQLError>, EngineError | GraphQLError, Services>,
): Promise<AsyncIterable<A>> => new PacedItems(context, await run(context, effect))
