import { Context, Effect } from "effect"
import { Actions } from "../actions/actions.ts"
import { StoreFailed } from "../actions/store/error.ts"
import { RUNTIME } from "../actions/store/name.ts"
import { currentRequester } from "../definitions/audit/changes.ts"
import { Cluster } from "../runtime/cluster/cluster.ts"
import { StorageError } from "../storage/error.ts"
import { AuditLog } from "./audit-log.ts"
import { DeadLetters } from "./dead-letters.ts"
import { Feed } from "./feed.ts"
import { type Services, wrapOperations } from "./operation-table.ts"
import { Resources } from "./resources.ts"

/** Turns a `StorageError` into `StoreFailed`, which is how actions report a database that fails. */
const asStoreFailed = (error: unknown, operation: string) => {
  if (!(error instanceof StorageError)) return error
  const failure = error.retryable ? "away" : "refused"
  return new StoreFailed({ store: RUNTIME, operation, failure, reason: error.reason, cause: error })
}

/** The services for programs: a call of an operation that declares an `audit` gets a row in the audit log. */
export const auditedServices = Effect.gen(function* () {
  const log = yield* AuditLog

  const audited = <S extends keyof Services>(name: S, service: Services[S], mapError?: typeof asStoreFailed) =>
    wrapOperations(name, service, (method, { audit }) => {
      if (audit === undefined) return method
      const [operation, argumentsOf] = audit
      return (...values) => {
        const call = Effect.flatMap(currentRequester, ({ actor, operation: open }) =>
          open === null
            ? log.record({ actor, operation, args: argumentsOf(...values) }, method(...values))
            : method(...values),
        )
        return mapError === undefined ? call : Effect.mapError(call, (error) => mapError(error, operation))
      }
    })

  return Context.make(Resources, audited("resources", yield* Resources)).pipe(
    Context.add(DeadLetters, audited("deadLetters", yield* DeadLetters)),
    Context.add(Actions, audited("actions", yield* Actions, asStoreFailed)),
    Context.add(Feed, audited("feed", yield* Feed)),
    Context.add(Cluster, audited("cluster", yield* Cluster)),
  )
})
