import type { ExecutionArgs, ExecutionResult } from "graphql"
import type { GraphqlContext } from "./builder.ts"
import type { SharedEvent } from "./shared-results.ts"

/** Returns the next result for a transport. `take` waits for results as JSON; if it has none, ask `results`. */
export type Next = (
  take: () => Promise<ReadonlyArray<string>>,
  results: AsyncIterator<ExecutionResult>,
) => Promise<IteratorResult<ExecutionResult>>

/**
 * Lets a transport take the results of a subscription to the feed as JSON, which subscribers share. Errors and the end
 * of the subscription still come from the executor. `frame` adds what the transport sends with each result.
 */
export const withSerialised = (
  executed: AsyncIterable<ExecutionResult>,
  args: ExecutionArgs,
  next: Next,
  frame: (json: string, event: SharedEvent) => string,
): AsyncIterableIterator<ExecutionResult> | undefined => {
  const { items, shared } = (args.contextValue as GraphqlContext).subscription
  if (items === undefined) return undefined
  const results = executed[Symbol.asyncIterator]()
  const serialise = shared.serialiserOf(args)
  const framed = (event: SharedEvent) => {
    const json = serialise(event)
    return json === null ? null : frame(json, event)
  }
  const take = () => items.takeSerialised(framed)
  return {
    next: () => next(take, results),
    return: () => results.return!(),
    [Symbol.asyncIterator]() {
      return this
    },
  }
}
