/*
 * Bounds the memory that all operations take together, so that a crowd cannot end the process and its deliveries.
 * Each scope has its own capacity, so the visitors of a public page never delay an operator.
 *
 * - A query reserves room for its result before it runs, and waits in a queue if there is none. When it has run, it keeps
 *   only what its result really takes, until the caller has received that.
 * - A waiting query, and the subscription of a public token, count against a share of the heap. Beyond that, further ones
 *   are refused.
 *
 * For example, 300 visitors ask for a page of 1 MB. Five reserve 25 MB each and run, and the others wait. A result
 * that is ready keeps only 1 MB, so four queries still run while 25 visitors download theirs slowly.
 */
import { getHeapStatistics } from "node:v8"
import { Effect, Semaphore } from "effect"
import { type ExecutionResult, getOperationAST, GraphQLError, OperationTypeNode } from "graphql"
import type { Plugin } from "graphql-yoga"
import { jsonSize } from "../../core/model/for-server.ts"
import type { Caller, Scope } from "../access/caller.ts"
import { MAX_RESULT_BYTES, tooCostly } from "./budget.ts"
import type { Views } from "./views.ts"

/** The room for the results of one scope, in bytes of JSON. */
const RESULT_ROOM = 125_000_000

/** The least that a query reserves. Its estimate assumes small events, and one page of large ones takes this much. */
const MIN_RESERVED = 4_000_000

/** The most queries of one scope that wait. */
const MAX_WAITING = 2_000

/** How long a caller may take to receive a result, before its connection is closed. */
const RECEIVE_TIMEOUT = "2 minutes"

/** What a request takes while it is open: its connection and a page of the feed, and each byte once it is parsed. */
const REQUEST_BYTES = { fixed: 48_000, perByte: 100 }

/** The other end of an operation, as its transport sees it. */
export interface Recipient {
  /** Waits until the operation's result has been sent, or the caller has left. */
  readonly ended: Effect.Effect<void>
  readonly disconnect: () => void
}

/** What the capacity needs of an operation's context. */
export interface QueuedContext {
  readonly caller: Caller
  readonly recipient: Recipient
  readonly views: Views
  /** The operation as the caller sent it. Yoga adds it. */
  readonly params?: object
  /** The size that `checkCost` expects of the result. */
  estimatedBytes?: number
}

const overloaded = (): GraphQLError =>
  new GraphQLError("The server is busy with too many other requests of this scope. Try again later.", {
    extensions: { code: "UNAVAILABLE", http: { status: 503, headers: { "retry-after": "5" } } },
  })

/** What the operations of one scope may take together. */
export class Capacity {
  readonly #room = Semaphore.makeUnsafe(RESULT_ROOM)
  #waiting = 0
  #freeBytes = getHeapStatistics().heap_size_limit / 4

  /** Counts a request's memory until the scope closes. One request always fits, because an admin's may be very large. */
  hold({ params }: QueuedContext) {
    const take = Effect.suspend(() => {
      if (this.#freeBytes <= 0) return Effect.fail(overloaded())
      const bytes = REQUEST_BYTES.fixed + REQUEST_BYTES.perByte * jsonSize(params, this.#freeBytes)
      this.#freeBytes -= bytes
      return Effect.succeed(bytes)
    })
    return Effect.acquireRelease(take, (bytes) => Effect.sync(() => (this.#freeBytes += bytes)))
  }

  /** Takes room as soon as there is some. It fails if the queue is full, or the caller leaves first. */
  readonly #reserve = Effect.fnUntraced(
    { self: this },
    function* (this: Capacity, context: QueuedContext, bytes: number) {
      if (this.#waiting === 0 && (yield* this.#room.takeIfAvailable(bytes))) return
      if (this.#waiting >= MAX_WAITING) return yield* Effect.fail(overloaded())
      yield* this.hold(context)
      // The estimate has read these, and they can be large.
      context.views.forget()
      this.#waiting++
      yield* Effect.addFinalizer(() => Effect.sync(() => this.#waiting--))
      yield* Effect.raceFirst(
        this.#room.take(bytes),
        Effect.andThen(context.recipient.ended, Effect.fail(overloaded())),
      )
    },
    Effect.scoped,
  )

  /** Runs a query in its turn, and refuses a result that is too large. */
  readonly query = Effect.fnUntraced(
    { self: this },
    function* (this: Capacity, context: QueuedContext, execute: () => Promise<ExecutionResult>) {
      const { caller, recipient, estimatedBytes = 0 } = context
      // The public could choose an operation whose estimate is far too low.
      let reserved = caller.scope === "subscribe" ? MAX_RESULT_BYTES : Math.max(estimatedBytes, MIN_RESERVED)
      yield* this.#reserve(context, reserved)
      const releaseWhenSent = recipient.ended.pipe(
        Effect.timeoutOrElse({ duration: RECEIVE_TIMEOUT, orElse: () => Effect.sync(recipient.disconnect) }),
        Effect.andThen(() => this.#room.release(reserved)),
      )
      // The transport sends the result only once this has returned. The fiber ends with the connection at the latest.
      yield* Effect.addFinalizer(() => Effect.forkDetach(releaseWhenSent))
      const result = yield* Effect.promise(execute)
      const size = jsonSize(result.data, MAX_RESULT_BYTES)
      if (size > MAX_RESULT_BYTES) return { errors: [tooCostly()] }
      const unused = Math.max(0, reserved - size)
      reserved -= unused
      yield* this.#room.release(unused)
      return result
    },
    Effect.scoped,
    Effect.catch((refusal) => Effect.succeed({ errors: [refusal] })),
  )
}

export type Capacities = Readonly<Record<Scope, Capacity>>

export const makeCapacities = (): Capacities => ({
  subscribe: new Capacity(),
  read: new Capacity(),
  operate: new Capacity(),
  admin: new Capacity(),
})

/** Runs each query within the capacity of its caller's scope. */
export const queueQueries: Plugin<QueuedContext & { readonly capacity: Capacity }> = {
  onExecute: ({ args, executeFn, setExecuteFn }) => {
    if (getOperationAST(args.document, args.operationName)?.operation !== OperationTypeNode.QUERY) return
    const context = args.contextValue
    setExecuteFn((given) => Effect.runPromise(context.capacity.query(context, async () => executeFn(given))))
  },
}
