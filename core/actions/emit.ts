import { randomUUID } from "node:crypto"
import type { EntityManager } from "@mikro-orm/core"
import { Clock, Effect, Predicate } from "effect"
import type { DatabaseClient } from "./client/client.ts"
import { clientFailed } from "./client/failure.ts"
import { type JoinedRun, joinedRun } from "./client/mikro-orm.ts"
import { findReach, sessionThrough } from "./client/session.ts"
import { EmitRefused, type InvalidPayload } from "./error.ts"
import type { EventType } from "./event-type.ts"
import { writerOf } from "./payload.ts"
import type { Registry } from "./registry.ts"
import type { Runner } from "./runner/runner.ts"
import { currentTraceparent, spanOf } from "./runner/trace.ts"
import { currentRun } from "./staging/contexts.ts"
import type { StoreFailed } from "./store/error.ts"
import { storeFailed } from "./store/failure.ts"
import { type NewEvent, writeEvents } from "./store/outbox.ts"
import { sessionIn } from "./store/session.ts"
import type { Store } from "./store/store.ts"
import type { Kind } from "./store/transactions.ts"

export interface EmitOptions {
  /** The event's tenant. Actions that receive the event see only that tenant's entities. Default: none. */
  readonly tenant?: string
  /** An EntityManager of the store with an open transaction. The event commits with that transaction. */
  readonly em?: EntityManager
  /** The program's own client of the store's database. The event commits with its transaction `tx`. */
  readonly client?: DatabaseClient
  /** An open transaction of `client`. With `fromEffectSql`, leave it out, and emit within `sql.withTransaction`. */
  readonly tx?: unknown
  /** The `traceparent` header of the request that caused the event. If it is missing or invalid, the current span is used. */
  readonly traceparent?: string | null | undefined
}

/** Emits an event of the host program and returns its id. */
export type Emit = <Name extends string, A>(
  type: EventType<Name, A>,
  payload: A,
  options?: EmitOptions,
) => Effect.Effect<string, InvalidPayload | EmitRefused | StoreFailed>

const emits: Kind<{ readonly event: NewEvent; readonly now: number }> = {
  operation: "emit an event",
  each: (session, { event, now }) => writeEvents(session, [event], now),
  canCombine: () => true,
  combined: (session, all) =>
    writeEvents(
      session,
      all.map(({ event }) => event),
      all.at(-1)!.now,
    ),
}

/**
 * Writes an event in a transaction of the program's client. It cannot be interrupted, because a statement could then follow
 * the program's rollback, and commit by itself.
 */
const emitThroughClient = Effect.fnUntraced(function* (
  written: Store,
  event: NewEvent,
  now: number,
  { client, tx: given, em }: EmitOptions,
) {
  const refused = (reason: string) => new EmitRefused({ type: event.type, reason })
  const tx = client?.isContextual ? yield* Effect.context<never>() : given
  if (typeof client?.query !== "function" || tx == null || em !== undefined)
    return yield* refused("pass client and tx together and without em, as in { client: fromPg(pool), tx }")
  const reach = yield* findReach(written, client, tx)
  if ("problem" in reach) return yield* refused(`its client ${reach.problem}. ${reach.advice}`)
  return yield* Effect.tryPromise({
    try: () => writeEvents(sessionThrough(client, tx, reach.schema), [event], now),
    catch: (cause) => clientFailed(written.name, "emit an event", cause),
  })
}, Effect.uninterruptible)

/** Writes an event at once in the transaction of a run, so that a savepoint can roll it back. It inherits the run's tenant. */
const emitInRun = ({ store, session, cause }: JoinedRun, event: NewEvent, now: number) =>
  Effect.tryPromise({
    try: () => writeEvents(session, [{ ...event, tenant: cause.tenant ?? event.tenant, depth: cause.depth + 1 }], now),
    catch: (error) => clientFailed(store.name, "emit an event", error),
  }).pipe(Effect.uninterruptible)

const WITHOUT_EM = ". Without em, the event commits even if your writes roll back"

/** Writes an event in the transaction of `em`. If `em` stands for an action's manager, the event commits with that run. */
const emitThroughManager = Effect.fnUntraced(function* (
  written: Store,
  event: NewEvent,
  now: number,
  em: EntityManager,
) {
  const refused = (reason: string) => new EmitRefused({ type: event.type, reason })
  const run = currentRun()
  if (run !== undefined && run.phase !== "writing" && em.getContext(false) === run.em) {
    if (run.phase === "ended")
      return yield* refused(
        run.noteRefused("the run of its action has ended; await emit, and stay within the action's timeoutMs"),
      )
    return void run.events.push(event)
  }
  if (em.config !== written.orm.config)
    return yield* refused(
      `its em belongs to another database than the event store ${written.name}; omit em, or use the store's${WITHOUT_EM}`,
    )
  if (!em.isInTransaction())
    return yield* refused(`its em is not in a transaction; emit within em.transactional, or omit em${WITHOUT_EM}`)
  return yield* Effect.tryPromise({
    try: () => writeEvents(sessionIn(em, written.database), [event], now),
    catch: (cause) => storeFailed(written.name, "emit an event", cause),
  })
})

/** The event types that were emitted without a subscriber. */
const typesWithoutSubscriber = new WeakSet<object>()

/** Keys that show a transaction which was passed as the options, or under a wrong name. The event would commit without it. */
const MISPLACED_TRANSACTION_KEYS = ["transaction", "trx", "query", "$queryRaw", "transactional", "sequelize"]

export const makeEmit = (written: Store, registry: Registry, runner: Runner): Emit =>
  Effect.fnUntraced(
    function* (type, payload, options = {}) {
      const { tenant, em, client, tx } = options
      if (
        client === undefined &&
        em === undefined &&
        MISPLACED_TRANSACTION_KEYS.some((key) => Predicate.hasProperty(options, key))
      )
        return yield* new EmitRefused({ type: type.name, reason: "pass its transaction as { client, tx } or { em }" })
      const event: NewEvent = {
        id: randomUUID(),
        type: type.name,
        version: type.version,
        payload: yield* Effect.fromResult(writerOf(type)(payload)),
        tenant: tenant ?? null,
        traceparent: yield* currentTraceparent,
        depth: 0,
        actions: registry.subscribers(type.name),
      }
      if (event.actions.length === 0 && !typesWithoutSubscriber.has(type)) {
        typesWithoutSubscriber.add(type)
        yield* Effect.logWarning(
          `no action of this process subscribes to "${type.name}", so these events are never delivered; add one to the option actions`,
        )
      }
      const now = yield* Clock.currentTimeMillis
      const run = joinedRun(tx ?? em)
      if (run?.store === written) yield* emitInRun(run, event, now)
      else if (client !== undefined || tx !== undefined) yield* emitThroughClient(written, event, now, options)
      else if (em !== undefined) yield* emitThroughManager(written, event, now, em)
      else {
        currentRun()?.reports.outsideWrite("the runtime's emit, instead of the action's")
        yield* written.writeOf(emits, { event, now })
      }
      yield* client === undefined && em === undefined ? runner.wake : runner.expectCommit
      return event.id
    },
    (emit, _type, _payload, options) =>
      Effect.withSpan(emit, "Actions.emit", { parent: spanOf(options?.traceparent ?? null) }),
  )
