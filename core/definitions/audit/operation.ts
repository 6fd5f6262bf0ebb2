import { Context, Effect } from "effect"
import type { StorageError } from "../../storage/error.ts"
import type { AuditRequest } from "./request.ts"

/** A request that is being carried out. Whatever it calls adds no row of its own. */
export interface OpenOperation {
  readonly request: AuditRequest
  /** Writes the operation's row with an unknown outcome, unless that was done. A crash leaves the row like that. */
  readonly begin: Effect.Effect<void, StorageError>
  /** Whether a stored change has completed its row. */
  isCommitted: boolean
  /** Whether the operation has ended. Fibers that it started inherit it, and may outlive it. */
  isOver: boolean
}

const Current = Context.Reference<OpenOperation | null>("blockwatcher/OpenOperation", { defaultValue: () => null })

export const openOperation: Effect.Effect<OpenOperation | null> = Current.useSync((operation) =>
  operation?.isOver === false ? operation : null,
)

export const makeOperation = (request: AuditRequest, begin: OpenOperation["begin"] = Effect.void): OpenOperation => ({
  request,
  begin,
  isCommitted: false,
  isOver: false,
})

/** Runs an effect as the work of an operation. */
export const carryOut = <A, E, R>(operation: OpenOperation, work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(work, Current, operation).pipe(
    Effect.ensuring(
      Effect.sync(() => {
        operation.isOver = true
      }),
    ),
  )
