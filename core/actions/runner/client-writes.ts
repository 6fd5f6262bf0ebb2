import { Cause, type Context, Effect, type Scope } from "effect"
import { codeOf } from "../../storage/error.ts"
import type { Action, ActionContext } from "../action.ts"
import type { Begin, RunTransaction } from "../client/connections.ts"
import { clientFailed, databaseErrorIn } from "../client/failure.ts"
import { ON_PROMISE } from "../client/handler.ts"
import { StagingRefused } from "../error.ts"
import type { Store } from "../store/store.ts"
import { commitThroughClient } from "./commit-through-client.ts"
import type { OutsideWrites } from "./outside-writes.ts"
import { stagingOf } from "./staged-writes.ts"
import { type BeginWrites, RERUNS, type RunFailure, type RunWrites } from "./writes.ts"

/** How often a run is repeated after a duplicate key, which is mostly a mistake if it recurs. */
const RERUNS_OF_DUPLICATE = 4
const UNIQUE_VIOLATION = "23505"

const CHANGED_ENTITIES = "an action with a client cannot change entities: write through its tx"

/** Calls an action's `run` with the transaction of its client. */
const runIn = (
  { transaction, revokesTransactions }: RunTransaction,
  action: Action<unknown, Scope.Scope>,
  context: ActionContext,
) => {
  const onPromise = revokesTransactions ? undefined : (promise: Promise<unknown>) => transaction.keepFor(promise)
  const keeping = Object.assign(context, { [ON_PROMISE]: onPromise })
  return action.client!.isContextual
    ? Effect.provideContext(action.run(keeping), transaction.tx as Context.Context<never>)
    : action.run(Object.assign(keeping, { tx: transaction.tx }))
}

/** Judges a failure by the database's own error, which libraries wrap. */
const classify = (store: string, cause: Cause.Cause<unknown>): RunFailure => {
  const ofDatabase = databaseErrorIn(Cause.squash(cause))
  if (ofDatabase === undefined) return { kind: "error", cause }
  const error = clientFailed(store, "run an action", ofDatabase)
  return error.failure === "conflict" ? { kind: "conflict", error } : { kind: "error", cause: Cause.fail(ofDatabase) }
}

/** The writes of an action with a client, which holds a transaction open for each run. */
export const clientWrites =
  (action: Action<unknown, Scope.Scope>, begin: Begin, written: Store, outsideWrites: OutsideWrites): BeginWrites =>
  (job, event) =>
    Effect.map(begin, (open): RunWrites => {
      // The action may read through `em`. The staging notices a change of an entity, which the commit would lose.
      const staging = stagingOf(job, event, written, outsideWrites)
      return {
        run: (context) =>
          staging.collect(Effect.scoped(Effect.suspend(() => runIn(open, action, { ...context, em: staging.em })))),
        joinedEvents: staging.events,
        commit: (records) =>
          staging.hasChanges()
            ? Effect.die(new StagingRefused({ reason: CHANGED_ENTITIES }))
            : Effect.map(commitThroughClient(job, action, written, open, records), () => staging.noteCommitted()),
        abandon: () => {
          staging.noteDiscarded()
          void open.transaction.abandon()
        },
        classify: (cause) => classify(written.name, cause),
        rerunsAfter: ({ cause }) => (codeOf(cause) === UNIQUE_VIOLATION ? RERUNS_OF_DUPLICATE : RERUNS),
      }
    })
