import { Context, Effect } from "effect"
import { Actions } from "../actions/actions.ts"
import { StoreFailed } from "../actions/store/error.ts"
import { RUNTIME } from "../actions/store/store.ts"
import { currentRequester } from "../audit/changes.ts"
import type { Arguments } from "../audit/request.ts"
import { Cluster } from "../cluster/cluster.ts"
import { StorageError } from "../storage/error.ts"
import { AuditLog } from "./audit-log.ts"
import { DeadLetters } from "./dead-letters.ts"
import { Resources } from "./resources.ts"

const byId = (id: string) => ({ id })

/**
 * The services for programs: each operation gets a row in the audit log, under the name of its mutation. Stored changes
 * are not listed here, because the engine records them.
 */
export const auditedServices = Effect.gen(function* () {
  const log = yield* AuditLog
  const resources = yield* Resources
  const letters = yield* DeadLetters
  const actions = yield* Actions
  const cluster = yield* Cluster

  const audited =
    <P extends ReadonlyArray<unknown>, A, E>(
      operation: string,
      method: (...values: P) => Effect.Effect<A, E>,
      argumentsOf: (...values: NoInfer<P>) => Arguments,
    ) =>
    (...values: P): Effect.Effect<A, E | StorageError> =>
      Effect.flatMap(currentRequester, ({ actor, operation: open }) =>
        open === null
          ? log.record({ actor, operation, args: argumentsOf(...values) }, method(...values))
          : method(...values),
      )

  /** Actions have their own error for a database that fails. */
  const auditedAction =
    <P extends ReadonlyArray<unknown>, A, E>(...how: Parameters<typeof audited<P, A, E>>) =>
    (...values: P): Effect.Effect<A, E | StoreFailed> =>
      Effect.mapError(audited(...how)(...values), (error) =>
        error instanceof StorageError
          ? new StoreFailed({
              store: RUNTIME,
              operation: how[0],
              failure: error.retryable ? "away" : "refused",
              reason: error.reason,
              cause: error,
            })
          : error,
      )

  return Context.make(Resources, {
    ...resources,
    pauseNetwork: audited("pauseNetwork", resources.pauseNetwork, byId),
    resumeNetwork: audited("resumeNetwork", resources.resumeNetwork, byId),
    rewindNetwork: audited("rewindNetwork", resources.rewindNetwork, (...[id, to, options]) => ({
      ...options,
      id,
      to,
    })),
    recheckNetwork: audited("recheckNetwork", resources.recheckNetwork, (id, range) => ({ ...range, id })),
  }).pipe(
    Context.add(DeadLetters, {
      ...letters,
      replay: audited("replayDeadLetter", letters.replay, byId),
      replayAll: audited("replayDeadLetters", letters.replayAll, (...[filter, first]) => ({ ...filter, first })),
      discard: audited("discardDeadLetter", letters.discard, byId),
      discardAll: audited("discardDeadLetters", letters.discardAll, (...[filter, options]) => ({
        ...filter,
        ...options,
      })),
      offerRetractions: audited("offerRetractions", letters.offerRetractions, (network, sink) => ({ network, sink })),
    }),
    Context.add(Actions, {
      ...actions,
      retry: auditedAction("retryActionDelivery", actions.retry, byId),
      resolve: auditedAction("resolveActionDelivery", actions.resolve, (id, { done }) => ({ id, done })),
      cancel: auditedAction("cancelActionDelivery", actions.cancel, byId),
      retryAll: auditedAction("retryActionDeliveries", actions.retryAll, (request) => ({ ...request })),
      cancelAll: auditedAction("cancelActionDeliveries", actions.cancelAll, (request) => ({ ...request })),
    }),
    Context.add(Cluster, {
      ...cluster,
      moveNetwork: audited("moveNetwork", cluster.moveNetwork, (id, to) => ({ id, to })),
      drainServer: audited("drainServer", cluster.drainServer, (address, draining) => ({ address, draining })),
    }),
  )
})
