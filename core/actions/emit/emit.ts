import type { EntityManager } from "@mikro-orm/core"
import { Clock, Effect, Predicate, Schedule } from "effect"
import { problemsText } from "../../model/problem.ts"
import { type OptionKeys, unknownOptions } from "../../plugin/config/unknown-options.ts"
import type { RunEmitOptions } from "../define/context.ts"
import { backoffSchedule } from "../../base/backoff.ts"
import { clientFailed } from "../client/failure.ts"
import { type JoinedRun, joinedRun } from "../client/mikro-orm.ts"
import { findReach, sessionThrough } from "../client/session.ts"
import type { DatabaseClient } from "../define/database-client.ts"
import type { EventKey, EventType } from "../define/event-type.ts"
import { writerOf } from "../define/payload.ts"
import { EmitRefused, type InvalidPayload } from "../error.ts"
import type { Runner } from "../model/runner-handle.ts"
import { currentRun } from "../staging/contexts.ts"
import { holdsConnection } from "../store/callers-transaction.ts"
import type { StoreFailed } from "../store/error.ts"
import { isKeyHeld } from "../store/event-keys.ts"
import { storeFailed } from "../store/failure.ts"
import { RUNTIME } from "../store/name.ts"
import type { NewEvent } from "../store/outbox.ts"
import { sessionIn } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { Kind } from "../store/transactions.ts"
import { identifyEvent } from "./event-identity.ts"
import type { EventWriter } from "./event-writer.ts"
import type { KeysElsewhere } from "./keys-elsewhere.ts"
import { currentTraceparent, spanOf } from "./trace.ts"

/** The options of `Actions.emit`: a key that makes it safe to repeat, and the transaction to store the event in. */
export interface EmitOptions extends EventKey {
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

/** Emits an event of the host program and returns its id. A repeat of a key returns the id of the first event. */
export type Emit = <Name extends string, A>(
  type: EventType<Name, A>,
  payload: A,
  options?: EmitOptions,
) => Effect.Effect<string, InvalidPayload | EmitRefused | StoreFailed>

export const RUN_EMIT_OPTIONS: OptionKeys<RunEmitOptions> = { key: true, samePayload: true, tenant: true }
const OPTIONS: OptionKeys<EmitOptions> = { ...RUN_EMIT_OPTIONS, em: true, client: true, tx: true, traceparent: true }

/** An event on its way into a store. */
interface Emission {
  readonly write: EventWriter
  readonly event: NewEvent
  readonly now: number
}

const emits: Kind<Emission> = {
  operation: "emit an event",
  each: (session, { write, event, now }) => write(session, [event], now),
  canCombine: () => true,
  combined: (session, all) =>
    all[0]!.write(
      session,
      all.map(({ event }) => event),
      all.at(-1)!.now,
    ),
}

/** How an emit waits for the transaction that holds its key. The wait ends, because that may be its caller's transaction. */
const whileKeyHeld = backoffSchedule(10, 1_000).pipe(Schedule.jittered, Schedule.upTo({ duration: "30 seconds" }))

const KEY_HELD =
  "an open transaction has emitted the same key; try again when it has ended, or pass it as { client, tx } or { em }"

/** Writes an event that commits by itself. */
const emitAlone = Effect.fnUntraced(function* (written: Store, emission: Emission) {
  const { event } = emission
  const write = written.writeOf(emits, emission)
  if (!event.isKeyed) return yield* write
  yield* write.pipe(
    Effect.retry({ while: isKeyHeld, schedule: whileKeyHeld }),
    Effect.mapError((error) => (isKeyHeld(error) ? new EmitRefused({ type: event.type, reason: KEY_HELD }) : error)),
  )
})

/**
 * Writes an event in a transaction of the program's client. It cannot be interrupted, because a statement could then follow
 * the program's rollback, and commit by itself.
 */
const emitThroughClient = Effect.fnUntraced(function* (
  written: Store,
  { write, event, now }: Emission,
  { client, tx: given, em }: EmitOptions,
) {
  const refused = (reason: string) => new EmitRefused({ type: event.type, reason })
  const tx = client?.isContextual ? yield* Effect.context<never>() : given
  if (typeof client?.query !== "function" || tx == null || em !== undefined)
    return yield* refused("pass client and tx together and without em, as in { client: fromPg(pool, options), tx }")
  const reach = yield* findReach(written, client, tx)
  if ("problem" in reach) return yield* refused(`its client ${reach.problem}. ${reach.advice}`)
  return yield* Effect.tryPromise({
    try: () => write(sessionThrough(client, tx, reach.schema), [event], now),
    catch: (cause) => clientFailed(written.name, "emit an event", cause),
  })
}, Effect.uninterruptible)

/** Writes an event at once in the transaction of a run, so that a savepoint can roll it back. */
const emitInRun = ({ store, session, cause }: JoinedRun, { write, event, now }: Emission) =>
  Effect.tryPromise({
    try: () => write(session, [{ ...event, depth: cause.depth + 1 }], now),
    catch: (error) => clientFailed(store.name, "emit an event", error),
  }).pipe(Effect.uninterruptible)

/** The current run, if `em` stands for its action's manager. */
const stagedRunOf = (em: EntityManager | undefined) => {
  const run = currentRun()
  return run !== undefined && run.phase !== "writing" && em?.getContext(false) === run.em ? run : undefined
}

const COMMITS_ALONE =
  "it would commit outside the run of its action, so each rerun would emit it again; use the action's emit, or pass the run's em or tx"

/**
 * Checks an event that the current run, if any, emits outside its transaction. Without a key it fails the run, because a rerun
 * would emit a second payout. With a key it is only reported.
 */
const checkOutsideRun = ({ type, isKeyed }: NewEvent, through: string): Effect.Effect<void, EmitRefused> => {
  const run = currentRun()
  if (run?.phase !== "running" || isKeyed) return Effect.sync(() => run?.reports.outsideWrite(through))
  run.forbidCommit(`the event "${type}" was refused: ${COMMITS_ALONE}`)
  return Effect.fail(new EmitRefused({ type, reason: COMMITS_ALONE }))
}

const WITHOUT_EM = ". Without em, the event commits even if your writes roll back"

/** Writes an event in the transaction of `em`. If `em` stands for an action's manager, the event commits with that run. */
const emitThroughManager = Effect.fnUntraced(function* (
  written: Store,
  { write, event, now }: Emission,
  em: EntityManager,
) {
  const refused = (reason: string) => new EmitRefused({ type: event.type, reason })
  const run = stagedRunOf(em)
  if (run !== undefined) {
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
  if (currentRun()?.phase === "running") yield* checkOutsideRun(event, "an emit in a transaction of its own")
  return yield* Effect.tryPromise({
    try: () => write(sessionIn(em, written.database), [event], now),
    catch: (cause) => storeFailed(written.name, "emit an event", cause),
  })
}, Effect.uninterruptible)

/** Keys that show a transaction which was passed as the options, or under a wrong name. The event would commit without it. */
const MISPLACED_TRANSACTION_KEYS = ["transaction", "trx", "query", "$queryRaw", "transactional", "sequelize"]

/** Takes the writer's refusal of an event out of the failure of the write. */
const asRefusal = (error: InvalidPayload | EmitRefused | StoreFailed) =>
  error._tag === "StoreFailed" && error.cause instanceof EmitRefused ? error.cause : error

export const makeEmit = (written: Store, write: EventWriter, runner: Runner, keysElsewhere: KeysElsewhere): Emit =>
  Effect.fnUntraced(
    function* (type, payload, options = {}) {
      const { em, client, tx } = options
      if (
        client === undefined &&
        em === undefined &&
        MISPLACED_TRANSACTION_KEYS.some((name) => Predicate.hasProperty(options, name))
      )
        return yield* new EmitRefused({ type: type.name, reason: "pass its transaction as { client, tx } or { em }" })
      const unknown = unknownOptions(options, OPTIONS)
      if (unknown.length > 0) return yield* new EmitRefused({ type: type.name, reason: problemsText(unknown) })
      const run = joinedRun(tx ?? em)
      const tenantOfRun = run?.store === written ? run.cause.tenant : stagedRunOf(em)?.limit?.tenant
      const tenant = tenantOfRun ?? options.tenant ?? null
      const emittingRun = run ?? currentRun()
      // The sender of a request can be told of a refusal. In a run, it would also stop the run's writes, such as a credit.
      const isRequest = options.key !== undefined && emittingRun === undefined
      const event: NewEvent = {
        ...(yield* identifyEvent(written, type.name, tenant, options, isRequest)),
        needsRecipient: isRequest,
        type: type.name,
        version: type.version,
        payload: yield* Effect.fromResult(writerOf(type)(payload)),
        tenant,
        traceparent: yield* currentTraceparent,
        depth: 0,
        doubt: emittingRun?.doubts?.[options.key === undefined ? "unkeyed" : "keyed"],
        emitter: yield* Effect.context<never>(),
      }
      const emission = { write, event, now: yield* Clock.currentTimeMillis }
      if (run?.store === written) yield* emitInRun(run, emission)
      else if (client !== undefined || tx !== undefined) yield* emitThroughClient(written, emission, options)
      else if (em !== undefined) yield* emitThroughManager(written, emission, em)
      else {
        yield* checkOutsideRun(event, "the runtime's emit, instead of the action's")
        yield* emitAlone(written, emission)
      }
      yield* client === undefined && em === undefined ? runner.wake : runner.expectCommit
      // A script may exit right after its emit. But the check cannot end while `em` holds the runtime's only connection.
      if (event.isKeyed && !(written.name === RUNTIME && holdsConnection(em, written))) yield* keysElsewhere.checked
      return event.id
    },
    Effect.mapError(asRefusal),
    (emit, _type, _payload, options) =>
      Effect.withSpan(emit, "Actions.emit", { parent: spanOf(options?.traceparent ?? null) }),
  )
