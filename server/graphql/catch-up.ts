import type { ExecutionArgs } from "graphql"
import { isAsyncIterable, type Plugin } from "graphql-yoga"
import type { GraphqlContext } from "./context.ts"
import { projectionOf } from "./projection.ts"

/**
 * The fast path for a subscriber that is catching up with the feed. After a result, a transport calls the returned
 * function for the JSON of the next ones, until it returns null. The executor then continues with the next item.
 */
export const catchUp = (args: ExecutionArgs): (() => string | null) => {
  const { subscription } = args.contextValue as GraphqlContext
  let project: ((item: unknown) => string) | undefined
  const render = (item: unknown) => (project ??= projectionOf(args))(item)
  return () => {
    try {
      return subscription.feed?.takeReady(render) ?? null
    } catch {
      // The item was not taken. The executor reports what is wrong with it.
      return null
    }
  }
}

/** Appends the results that are ready to each server-sent event. */
export const catchUpOverSse: Plugin = {
  onSubscribe: ({ args }) => {
    // Operations over WebSocket have no request.
    if (args.contextValue.request?.headers.get("accept") !== "text/event-stream") return
    const next = catchUp(args)
    const stringify = (result: unknown) => {
      let events = JSON.stringify(result)
      for (let json = next(); json !== null; json = next()) events += `\n\nevent: next\ndata: ${json}`
      return events
    }
    return {
      onSubscribeResult: ({ result: results }) =>
        isAsyncIterable(results) ? { onNext: ({ result }) => void Object.assign(result, { stringify }) } : undefined,
    }
  },
}
