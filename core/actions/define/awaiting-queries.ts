import { Effect, Predicate } from "effect"
import { ignoreRejection, isThenable } from "../../plugin/guard/shape.ts"
import type { DatabaseClient } from "./database-client.ts"

/** The key in a run's context of the function that is told of the action's promise, if its connection must be kept for that. */
export const ON_PROMISE = Symbol("onPromise")

/** An action may have written outside its transaction. Its delivery fails at once, because a retry could write that again. */
export class LeftTransaction extends Error {
  override readonly name = "LeftTransaction"

  constructor(mistake: string, remedy: string) {
    super(
      `the action ${mistake}, so a retry could repeat its writes; ${remedy}, check what it wrote, and then retry or cancel the delivery`,
    )
  }
}

export const endedItsTransaction = (): LeftTransaction =>
  new LeftTransaction("ended its transaction itself", "remove its commit or rollback")

const refuseUnexecuted = (value: unknown): unknown => {
  if (!Predicate.hasProperty(value, "toOperationNode")) return value
  throw new Error("the action returned a query of Kysely without running it; add .execute()")
}

/** Wraps a function of an action that has a client. Most libraries run a query only when it is awaited. */
export const awaitingQueries = (
  client: DatabaseClient | undefined,
  handler: (context: any) => unknown,
): ((context: object) => unknown) => {
  if (client === undefined) return handler
  return (context: { readonly [ON_PROMISE]?: (promise: Promise<unknown>) => void }) => {
    const result = refuseUnexecuted(handler(context))
    if (Effect.isEffect(result)) return result
    if (!isThenable(result) && handler.length > 0)
      throw new Error("an action with a client must return a promise or an Effect; make it async, and await each query")
    if (client.isContextual && isThenable(result)) {
      ignoreRejection(result)
      throw new LeftTransaction(
        "returned a promise, which cannot join a transaction of fromEffectSql",
        "return an Effect",
      )
    }
    // Drizzle would run a returned query again for each `then`.
    const promise = Promise.resolve(result).then(refuseUnexecuted)
    context[ON_PROMISE]?.(promise)
    return promise
  }
}
