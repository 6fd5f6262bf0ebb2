import { Clock, Effect, PubSub, Result, Schema } from "effect"
import { CANCELLABLE, isCancellable, isResolvable, isRetryable, RETRYABLE } from "./decisions.ts"
import { type DeliveryNotFound, DeliveryRefused, ResultInvalid } from "./error.ts"
import { deliveryKey } from "./keys.ts"
import { type Found, type Queries, makeQueries, viewOf } from "./queries.ts"
import { makeBulkCommands, type BulkCommands } from "./bulk-commands.ts"
import { payloadProblems } from "./payload-problems.ts"
import { NO_RESULT, type Outcome } from "./provider/outcome.ts"
import type { Registry } from "./registry.ts"
import { reopenRefusals, resolveIntent } from "./store/calls.ts"
import { cancelDelivery, startAgain } from "./store/decide.ts"
import type { StoreFailed } from "./store/error.ts"
import { readRecords } from "./store/records.ts"
import type { Store } from "./store/store.ts"
import { type DeliveryState, readDelivery } from "./store/views.ts"
import type { CallOutcome, DeliveryChange, DeliveryView } from "./views.ts"

type Decision<E = never> = Effect.Effect<DeliveryView, DeliveryNotFound | DeliveryRefused | StoreFailed | E>

/** All operations for operators. */
export interface Commands extends Queries, BulkCommands {
  /** Retries a failed, parked or cancelled delivery with a fresh attempt count. A waiting one becomes due at once. */
  readonly retry: (id: string) => Decision
  /** Resumes a delivery that is parked as `outcome_unknown`. Its call counts as done or as never sent. */
  readonly resolve: (id: string, outcome: CallOutcome) => Decision<ResultInvalid>
  /** Cancels a delivery that is not running. Its earlier effects remain. */
  readonly cancel: (id: string) => Decision
}

const refuse = (id: string, reason: string) => new DeliveryRefused({ id, reason })

/** @param wake makes the runner check for due deliveries */
export const makeCommands = (
  stores: ReadonlyArray<Store>,
  written: Store,
  registry: Registry,
  changes: PubSub.PubSub<DeliveryChange>,
  wake: Effect.Effect<void>,
): Commands => {
  const { find, parts, ...queries } = makeQueries(stores, written, registry)
  const { get } = queries

  /** Changes a delivery and publishes the change. Returns the new view, or null if its state was not in `from`. */
  const decide = Effect.fnUntraced(function* (
    { store, row }: Found,
    operation: string,
    change: typeof startAgain,
    from: ReadonlyArray<DeliveryState>,
  ) {
    const now = yield* Clock.currentTimeMillis
    const decided = yield* store.write(operation, async (session) =>
      // Read in the same transaction, because a runner may claim it right after the commit.
      (await change(session, row.pk, from, now)) ? readDelivery(session, row.pk) : null,
    )
    if (decided === null) return null
    const view = viewOf(store.name, decided)
    const { id, action, event, state, code } = view
    yield* PubSub.publish(changes, { id, store: store.name, action, event, state, code })
    yield* wake
    return view
  })

  const retry = Effect.fn("Actions.retry")(function* (id: string) {
    const found = yield* find(id)
    const { row } = found
    if (isResolvable(row)) {
      return yield* refuse(id, `${row.reason}. It cannot be retried: resolve it, or cancel it`)
    }
    const refused = (state: string) => refuse(id, `it is ${state}; a running or succeeded delivery cannot be retried`)
    if (!isRetryable(row)) return yield* refused(row.state)
    yield* written.write("reopen a refused call", (session) =>
      reopenRefusals(session, [deliveryKey(found.store.name, row)]),
    )
    return (yield* decide(found, "retry a delivery", startAgain, RETRYABLE)) ?? (yield* refused("running"))
  })

  const cancel = Effect.fn("Actions.cancel")(function* (id: string) {
    const found = yield* find(id)
    // It may have begun to run since it was read.
    const state = isCancellable(found.row) ? "running" : found.row.state
    const reason = `it is ${state}; only a waiting, failed or parked delivery can be cancelled`
    return (yield* decide(found, "cancel a delivery", cancelDelivery, CANCELLABLE)) ?? (yield* refuse(id, reason))
  })

  const operationsOf = (action: string) => Object.values(registry.actions.get(action)?.calls ?? {})

  /** Validates a call's result and encodes it for storage. */
  const resultOf = Effect.fnUntraced(function* (id: string, action: string, name: string, result: unknown) {
    const operation = operationsOf(action).find((one) => one.name === name)
    if (operation === undefined) {
      return yield* refuse(
        id,
        `this program's action ${action} declares no operation ${name}, so the result cannot be checked`,
      )
    }
    const read = Schema.decodeUnknownResult(Schema.toCodecJson(operation.output))(result, { errors: "all" })
    if (Result.isSuccess(read)) return JSON.stringify(result) ?? null
    return yield* new ResultInvalid({ id, operation: name, problems: payloadProblems(read.failure.issue) })
  })

  const resolve = Effect.fn("Actions.resolve")(function* (id: string, outcome: CallOutcome) {
    const found = yield* find(id)
    const { store, row } = found
    if (!isResolvable(row)) {
      return yield* refuse(
        id,
        `it is ${row.code ?? row.state}; only an unknown outcome (outcome_unknown) can be resolved`,
      )
    }
    const key = deliveryKey(store.name, row)
    const { calls } = yield* written.read("read delivery records", (session) => readRecords(session, [key]))
    const recorded = calls.get(key) ?? []
    const call = recorded.find(({ state }) => state === "intent")
    if (call === undefined) {
      // An earlier resolve recorded its outcome and crashed before requeueing. Do not accept a different outcome.
      const safe = operationsOf(row.action).filter(({ repeat }) => repeat === "safe")
      const done = recorded.findLast(({ operation }) => !safe.some(({ name }) => name === operation))?.state === "done"
      if (done !== outcome.done) {
        return yield* refuse(
          id,
          `it was resolved as ${done ? "done" : "not done"} before; resolve it the same way, or cancel it`,
        )
      }
    } else {
      const resolved: Outcome = outcome.done
        ? { state: "done", result: yield* resultOf(id, row.action, call.operation, outcome.result) }
        : { state: "key_spent", result: NO_RESULT }
      const first = yield* written.write("resolve a call", (session) => resolveIntent(session, key, call, resolved))
      if (!first) return yield* refuse(id, "someone else has resolved it meanwhile; check its state")
    }
    return (yield* decide(found, "resume a delivery", startAgain, ["parked"])) ?? (yield* get(id))
  })

  return { ...queries, ...makeBulkCommands(parts, written, changes, wake), retry, resolve, cancel }
}
