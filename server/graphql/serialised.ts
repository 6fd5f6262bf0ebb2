import type { ExecutionArgs, ExecutionResult } from "graphql"
import { isAsyncIterable, type Plugin } from "graphql-yoga"
import type { GraphqlContext } from "./builder.ts"

/** Returns the next result for a transport. `take` waits for results as JSON; if it has none, ask `results`. */
type Next = (
  take: () => Promise<ReadonlyArray<string>>,
  results: AsyncIterator<ExecutionResult>,
) => Promise<IteratorResult<ExecutionResult>>

/**
 * Lets a transport take the results of a subscription to the feed as JSON, which subscribers share. Errors and the end
 * of the subscription still come from the executor.
 */
export const withSerialised = (
  executed: AsyncIterable<ExecutionResult>,
  args: ExecutionArgs,
  next: Next,
): AsyncIterableIterator<ExecutionResult> | undefined => {
  const { items, shared } = (args.contextValue as GraphqlContext).subscription
  if (items === undefined) return undefined
  const results = executed[Symbol.asyncIterator]()
  const serialise = shared.serialiserOf(args)
  const take = () => items.takeSerialised(serialise)
  return {
    next: () => next(take, results),
    return: () => results.return!(),
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

/** Yoga writes what `stringify` returns as the data of one event. Further events are appended to it. */
const nextEvents: Next = async (take, results) => {
  const ready = await take()
  if (ready.length === 0) return results.next()
  const value = { data: null, stringify: () => ready.join("\n\nevent: next\ndata: ") }
  return { done: false, value }
}

/** Over HTTP, subscriptions are always server-sent events. */
export const serialisedOverSse: Plugin = {
  onSubscribe: ({ args }) => {
    // Operations over WebSocket have no request.
    if (args.contextValue.request === undefined) return
    return {
      onSubscribeResult: ({ result, setResult }) => {
        if (isAsyncIterable(result)) setResult(withSerialised(result, args, nextEvents) ?? result)
      },
    }
  },
}
