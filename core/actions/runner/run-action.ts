import { Clock, type Context, Effect, type Exit, Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import { deliveryId, gateFieldsOf } from "../../model/sink-event.ts"
import type { Action, ActionContext, EventOf, Subscription } from "../define/action.ts"
import type { MatchStates, RunEmitOptions } from "../define/context.ts"
import type { EventType } from "../define/event-type.ts"
import { writerOf } from "../define/payload.ts"
import { identifyEvent } from "../emit/event-identity.ts"
import { currentTraceparent, spanOf } from "../emit/trace.ts"
import type { Claimed } from "../store/claim.ts"
import type { NewEvent } from "../store/outbox.ts"
import type { Store } from "../store/store.ts"
import { RunCalls } from "./calls.ts"
import type { Job } from "./job.ts"
import type { RunVerdict } from "./verdict.ts"
import type { RunWrites } from "./writes.ts"

/** A run exceeded its action's `timeoutMs`. */
class RunTimedOut extends Schema.TaggedError<RunTimedOut>()("RunTimedOut", { ms: Schema.Int }) {
  override get message() {
    return `the run took longer than the action's timeoutMs, which is ${this.ms}; raise it, or do less in one run`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The result of a run, before it is committed. */
interface FinishedRun {
  readonly exit: Exit.Exit<unknown, unknown>
  /** Overrides `exit` if set. */
  readonly verdict: RunVerdict | null
  readonly emitted: ReadonlyArray<NewEvent>
  /** How long the run took, in ms. */
  readonly ms: number
}

/** The dependencies that all runs share. */
export interface Environment {
  readonly written: Store
  readonly matches: MatchStates
  /** The services that actions require. */
  readonly services: Context.Context<never>
}

export const eventOf = (subscription: Subscription, claimed: Claimed, payload: unknown): EventOf<Subscription> => {
  if (subscription.kind === "event") return { type: claimed.type, id: claimed.event, payload }
  const { kind, matchId, life, network, emission } = claimed
  const type = kind ?? "match"
  return {
    type,
    id: deliveryId(matchId ?? "", life ?? 1, type),
    monitor: subscription.monitor,
    network: network ?? "",
    matchId: matchId ?? "",
    life: life ?? 1,
    emission,
    payload,
    ...gateFieldsOf(claimed.payload ?? ""),
  }
}

const emitter =
  (claimed: Claimed, written: Store, emitted: Array<NewEvent>) =>
  <A>(type: EventType<string, A>, payload: A, options: RunEmitOptions = {}) =>
    Effect.gen(function* () {
      const text = yield* Effect.fromResult(writerOf(type)(payload))
      // An action cannot emit for another tenant.
      const tenant = claimed.tenant ?? options.tenant ?? null
      emitted.push({
        ...(yield* Effect.orDie(identifyEvent(written, type.name, tenant, options))),
        type: type.name,
        version: type.version,
        payload: text,
        tenant,
        traceparent: yield* currentTraceparent,
        depth: claimed.depth + 1,
        emitter: yield* Effect.context<never>(),
      })
    })

/** Runs an action once, in its own scope and span. Only its calls are stored at this point. */
export const runAction = Effect.fnUntraced(function* (
  job: Job,
  action: Action,
  event: ActionContext["event"],
  writes: RunWrites,
  { written, matches, services }: Environment,
): Effect.fn.Return<FinishedRun> {
  const { claimed } = job
  const emitted: Array<NewEvent> = []
  const runCalls = new RunCalls(written, job, action.calls)
  const context: Omit<ActionContext, "em"> = {
    event,
    tenant: claimed.tenant,
    emit: emitter(claimed, written, emitted),
    matches,
    calls: runCalls.calls as ActionContext["calls"],
  }
  const parent = spanOf(claimed.traceparent)
  const began = yield* Clock.currentTimeMillis
  const exit = yield* Effect.suspend(() => {
    // If this throws, the delivery was claimed without its key and must not run.
    action.oneAtATime?.(event)
    return writes.run(context)
  }).pipe(
    Effect.timeoutOrElse({
      duration: action.timeoutMs,
      orElse: () => Effect.fail(new RunTimedOut({ ms: action.timeoutMs })),
    }),
    Effect.withSpan(
      `action ${action.name}`,
      {
        kind: "consumer",
        attributes: { action: action.name, event: event.id },
        ...(parent === undefined ? { root: true } : { parent }),
      },
      // The stack trace would be captured on every run and would only show the runner.
      { captureStackTrace: false },
    ),
    Effect.provideContext(services),
    Effect.exit,
  )
  for (const joined of writes.joinedEvents) emitted.push({ ...joined, depth: claimed.depth + 1 })
  const ms = (yield* Clock.currentTimeMillis) - began
  return { exit, verdict: yield* runCalls.finish(exit), emitted, ms }
})
