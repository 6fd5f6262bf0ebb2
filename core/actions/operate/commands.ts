import { Clock, Effect, PubSub, Result, Schema } from "effect"
import { MAYBE_DUPLICATE } from "../../storage/events.ts"
import { type DeliveryNotFound, DeliveryRefused, ResultInvalid } from "../error.ts"
import { deliveryKey } from "../model/keys.ts"
import { payloadProblems } from "../model/payload-problems.ts"
import { NO_RESULT, type RecordedOutcome } from "../provider/outcome.ts"
import { shownId } from "../runner/job.ts"
import { readCalls, reopenRefusals, resolveIntent } from "../store/calls.ts"
import type { StoreFailed } from "../store/error.ts"
import { readRecords } from "../store/records.ts"
import { forgetRefusedRepeat, withRefusedRepeat } from "../store/refused-repeats.ts"
import {
  cancelDelivery,
  cancelMany,
  cancelManyDuplicates,
  readAbandonedTwins,
  startAgain,
  startManyAgain,
} from "../store/retry-and-cancel.ts"
import type { Store } from "../store/store.ts"
import { type DeliveryRow, type DeliveryState, readDeliveries, readDelivery } from "../store/views.ts"
import { CANCELLABLE, isCancellable, isResolvable, isRetryable, RETRYABLE } from "./allowed-commands.ts"
import { viewOfRow } from "./delivery-view.ts"
import type { ProcessParts } from "../subscribers/parts.ts"
import {
  type LocatedDelivery,
  type InternalQueries,
  type ListError,
  makeQueries,
  parseId,
  type Part,
  type Queries,
} from "./queries.ts"
import type { CallOutcome, DeliveryChange, DeliveryView, ManyOutcome, ManyRequest } from "./views.ts"

type Decision<E = never> = Effect.Effect<DeliveryView, DeliveryNotFound | DeliveryRefused | StoreFailed | E>

const LIMIT = { usual: 500, most: 10_000 }

/** The most deliveries that a bulk operation changes in one transaction, which keeps that to a few ms. */
const STEP = 200

/** Operations on many deliveries, oldest first. */
interface BulkCommands {
  /** Retries deliveries in these states, except those of unknown outcome. Possible duplicates need `action`. */
  readonly retryAll: (request: ManyRequest<(typeof RETRYABLE)[number]>) => Effect.Effect<ManyOutcome, ListError>
  /** Cancels deliveries in these states. Those that wait for the hold need the `code` "held". */
  readonly cancelAll: (request: ManyRequest<(typeof CANCELLABLE)[number]>) => Effect.Effect<ManyOutcome, ListError>
}

interface Change {
  readonly operation: string
  readonly to: DeliveryState
  /** Whether to skip a delivery. */
  readonly leaves: (row: DeliveryRow) => boolean
  readonly write: typeof startManyAgain
}

const RETRY: Change = {
  operation: "retry deliveries",
  to: "waiting",
  // A cancelled duplicate was judged to be done under another name, so only its id retries it.
  leaves: (row) => isResolvable(row) || (row.state === "cancelled" && row.code === MAYBE_DUPLICATE.code),
  write: startManyAgain,
}
/** A retry of every action's deliveries would run both names of a renamed one. */
const RETRY_OF_ANY_ACTION: Change = {
  ...RETRY,
  leaves: (row) => RETRY.leaves(row) || row.code === MAYBE_DUPLICATE.code,
}
const CANCEL: Change = { operation: "cancel deliveries", to: "cancelled", leaves: () => false, write: cancelMany }
/** The operator of a restore cancels the parked payouts of the backup, and must not lose the new requests with them. */
const CANCEL_UNLESS_HELD: Change = { ...CANCEL, leaves: (row) => row.code === "held" }
const CANCEL_DUPLICATES: Change = { ...CANCEL, write: cancelManyDuplicates }

const cancellationOf = (code: string | undefined): Change => {
  if (code === undefined) return CANCEL_UNLESS_HELD
  return code === MAYBE_DUPLICATE.code ? CANCEL_DUPLICATES : CANCEL
}

const makeBulkCommands = (
  parts: InternalQueries["parts"],
  written: Store,
  changes: PubSub.PubSub<DeliveryChange>,
  wake: Effect.Effect<void>,
): BulkCommands => {
  /** Leaves out the deliveries with a refused repeat that nobody has checked, which a retry would pay under a new key. */
  const withoutRefusedRepeats = Effect.fnUntraced(function* ({ name }: Store, rows: ReadonlyArray<DeliveryRow>) {
    if (rows.length === 0) return rows
    const pks = rows.map(({ pk }) => pk)
    const unchecked = yield* written.read("read refused repeats", (session) => withRefusedRepeat(session, name, pks))
    return rows.filter(({ pk }) => !unchecked.has(pk))
  })

  /** Changes the eligible deliveries of a page and returns their number. */
  const step = Effect.fnUntraced(function* (
    { store, filter }: Part,
    page: ReadonlyArray<DeliveryRow>,
    { operation, to, leaves, write }: Change,
  ) {
    const eligible = page.filter((row) => !leaves(row))
    const rows = to === "waiting" ? yield* withoutRefusedRepeats(store, eligible) : eligible
    const pks = rows.map(({ pk }) => pk)
    if (pks.length === 0) return 0
    if (to === "waiting") {
      const keys = rows.map((row) => deliveryKey(store.name, row))
      yield* written.write("reopen refused calls", (session) => reopenRefusals(session, keys))
    }
    const now = yield* Clock.currentTimeMillis
    const changed = yield* store.write(operation, (session) => write(session, pks, filter.states ?? [], now))
    for (const { pk, action, event, code } of rows) {
      if (!changed.has(pk)) continue
      const id = shownId(store.name, pk)
      const kept = to === "cancelled" ? code : null
      yield* PubSub.publish(changes, { id, store: store.name, action, event, state: to, code: kept })
    }
    yield* wake
    return changed.size
  })

  const changeAll = (name: string, change: Change) =>
    Effect.fn(name)(function* <State extends DeliveryState>({
      limit = LIMIT.usual,
      code,
      ...request
    }: ManyRequest<State>): Effect.fn.Return<ManyOutcome, ListError> {
      const most = Math.min(Math.max(limit, 1), LIMIT.most)
      let changed = 0
      let scanned = 0
      for (const part of yield* parts(request)) {
        let { afterPk } = part
        while (true) {
          const size = Math.min(STEP, most - changed)
          // Read one extra row to see whether there is a next page.
          const rows = yield* part.store.read("list deliveries", (session) =>
            readDeliveries(session, part.filter, afterPk, size + 1),
          )
          if (size === 0 && rows.length > 0) {
            return { changed, skipped: scanned - changed, next: shownId(part.store.name, afterPk) }
          }
          const page = rows.slice(0, size)
          changed += yield* step(part, code === undefined ? page : page.filter((row) => row.code === code), change)
          scanned += page.length
          if (rows.length <= size) break
          afterPk = page.at(-1)!.pk
        }
      }
      return { changed, skipped: scanned - changed, next: null }
    })

  return {
    retryAll: (request) =>
      changeAll("Actions.retryAll", request.action === undefined ? RETRY_OF_ANY_ACTION : RETRY)(request),
    cancelAll: (request) => changeAll("Actions.cancelAll", cancellationOf(request.code))(request),
  }
}

/** All operations for operators. */
export interface Commands extends Queries, BulkCommands {
  /** Retries a failed, parked or cancelled delivery with a fresh attempt count. A waiting one becomes due at once. */
  readonly retry: (id: string) => Decision
  /** Resumes a delivery that is parked as `outcome_unknown`. Its call counts as done or as never sent. */
  readonly resolve: (id: string, outcome: CallOutcome) => Decision<ResultInvalid>
  /** Cancels a delivery that is not running. Its earlier effects remain. */
  readonly cancel: (id: string) => Decision
  /**
   * Ends a fault that an operator has checked: `action_repeat_refused` by a delivery's id, even after its retention, or
   * by the action's name `action_blocks_skipped`, `action_keys_elsewhere`, and `action_writes_lost` if no repair can end it.
   */
  readonly dismiss: (id: string) => Effect.Effect<void, DeliveryRefused | StoreFailed>
}

const AFTER_RESTORE =
  "But a restore may have lost the record of its call; if the provider has carried that out, cancel the delivery, and book the result yourself"

const refuse = (id: string, reason: string) => new DeliveryRefused({ id, reason })

/** Makes the `Commands` for these stores. `wake` makes the runner check for due deliveries. */
export const makeCommands = (
  sources: ProcessParts,
  changes: PubSub.PubSub<DeliveryChange>,
  wake: Effect.Effect<void>,
): Commands => {
  const { stores, written, registry } = sources
  const { viewsOf, find, parts, ...queries } = makeQueries(sources)
  const { get } = queries

  /** Changes a delivery and publishes the change. Returns the new view, or null if its state was not in `from`. */
  const decide = Effect.fnUntraced(function* (
    { store, row }: LocatedDelivery,
    operation: string,
    change: typeof startAgain,
    from: ReadonlyArray<DeliveryState>,
  ) {
    // Nothing is read after the commit, because a failure would then report a change that was made as not made.
    const { payload } = (yield* viewsOf(store, [row]))[0]!
    const now = yield* Clock.currentTimeMillis
    const decided = yield* store.write(operation, async (session) =>
      // Read in the same transaction, because a runner may claim it right after the commit.
      (await change(session, row.pk, from, now)) ? readDelivery(session, row.pk) : null,
    )
    if (decided === null) return null
    const { pk, action, event, state, code } = decided
    yield* PubSub.publish(changes, { id: shownId(store.name, pk), store: store.name, action, event, state, code })
    yield* wake
    return { ...viewOfRow(store, decided), payload, resultSchema: null }
  })

  /** Refuses to run a possible duplicate whose twin may have paid, because its calls would get other idempotency keys. */
  const refuseIfTwinHasCalled = Effect.fnUntraced(function* (id: string, { store, row }: LocatedDelivery) {
    for (const twin of yield* store.read("list deliveries", (session) => readAbandonedTwins(session, row.pk))) {
      const key = deliveryKey(store.name, twin)
      const calls = yield* written.read("read calls", (session) => readCalls(session, [key]))
      if (calls.get(key)?.some(({ state }) => state === "intent" || state === "done")) {
        return yield* refuse(
          id,
          `the action "${twin.action}" has called a provider for the same event, so a retry could pay twice; after a rename, list that name in formerly, retry ${shownId(store.name, twin.pk)}, and cancel this delivery. If the two do different work, retry this one with --action instead of its id`,
        )
      }
    }
  })

  const retry = Effect.fn("Actions.retry")(function* (id: string) {
    const found = yield* find(id)
    const { row } = found
    if (isResolvable(row)) {
      return yield* refuse(id, "the outcome of its call is unknown, so it cannot be retried: resolve it, or cancel it")
    }
    const refused = (state: string) => refuse(id, `it is ${state}; a running or succeeded delivery cannot be retried`)
    if (!isRetryable(row)) return yield* refused(row.state)
    if (row.code === MAYBE_DUPLICATE.code) yield* refuseIfTwinHasCalled(id, found)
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

  const dismiss = Effect.fn("Actions.dismiss")(function* (id: string) {
    const delivery = parseId(id)
    const wasNamed =
      delivery !== null &&
      stores.some(({ name }) => name === delivery.store) &&
      (yield* written.write("dismiss a refused repeat", (session) => forgetRefusedRepeat(session, delivery)))
    if (!wasNamed) yield* refuse(id, "no fault's remedy says to dismiss it, so there is nothing to dismiss")
  })

  const operationsOf = (action: string) => Object.values(registry.actions.get(action)?.calls ?? {})

  /** Validates a call's result and encodes it for storage. */
  const resultOf = Effect.fnUntraced(function* (id: string, action: string, name: string, result: unknown) {
    const operation = operationsOf(action).find((one) => one.name === name)
    if (operation === undefined) {
      return yield* refuse(
        id,
        `this program's action ${action} declares no operation ${name}, so the result cannot be checked; resolve it at a process that has this action and operation`,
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
          `it was resolved as ${done ? "done" : "not done"} before; resolve it the same way, or cancel it. ${AFTER_RESTORE}`,
        )
      }
    } else {
      const resolved: RecordedOutcome = outcome.done
        ? { state: "done", result: yield* resultOf(id, row.action, call.operation, outcome.result) }
        : { state: "key_spent", result: NO_RESULT }
      const first = yield* written.write("resolve a call", (session) => resolveIntent(session, key, call, resolved))
      if (!first) return yield* refuse(id, "someone else has resolved it meanwhile; check its state")
    }
    return (yield* decide(found, "resume a delivery", startAgain, ["parked"])) ?? (yield* get(id))
  })

  return { ...queries, ...makeBulkCommands(parts, written, changes, wake), retry, resolve, cancel, dismiss }
}
