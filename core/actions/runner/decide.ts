/* Decides what each delivery of a batch needs: a run, a change of its records, or nothing. */
import { Effect, Exit, Result } from "effect"
import { matchType } from "../../storage/events.ts"
import type { RowChange } from "../store/applied.ts"
import type { StoreFailed } from "../store/error.ts"
import { subscribedToFormer } from "../subscribers/registry.ts"
import { correctionStepOf, isCorrection } from "./correction.ts"
import type { Batch, Job } from "./job.ts"
import { checkRepeat, withDoubts } from "./repeats.ts"
import type { JobResult } from "./result.ts"
import { eventOf } from "./run-action.ts"
import { failedRun, type RunEvent } from "./run-once.ts"
import type { Running } from "./running.ts"
import { checkSecondDelivery } from "./second-delivery.ts"
import { isStanding, stepOf } from "./standing.ts"
import { CRASH_LIMIT } from "./suspects.ts"

/** The depth in a chain of events at which an event is no longer run. */
const CHAIN_LIMIT = 16

/** What a delivery has to do before it has a result. */
export interface Work {
  readonly kind: "work"
  readonly job: Job
  /** The event for the action. It is null if only the records change. */
  readonly event: RunEvent | null
  readonly changes: ReadonlyArray<RowChange>
}

/** Decides what a delivery has to do, or gives its result if that is nothing. */
export const decide = Effect.fnUntraced(function* (
  job: Job,
  running: Running,
): Effect.fn.Return<Work | JobResult, StoreFailed> {
  const { claimed } = job
  const { registry } = running
  if (job.handled) return { kind: "repeated" }
  if (claimed.crashes !== null && claimed.crashes.alone >= CRASH_LIMIT) {
    const reason =
      `its process ended or froze ${claimed.crashes.alone} times while it ran no other delivery; look in the program's output ` +
      "for the cause, such as a rejected promise that nobody awaits or a lack of memory, then fix it and retry"
    return { kind: "park", code: "crashed", reason, reader: null }
  }
  if (claimed.depth >= CHAIN_LIMIT) {
    const reason = `the event is ${claimed.depth} deep in a chain of events that lead to each other; ${CHAIN_LIMIT} is the limit`
    return { kind: "fail", code: "event_chain_limit", reason, usesAttempt: false }
  }
  const action = registry.actions.get(claimed.action)!
  // An `Action.whileStanding` applies a match once under all its names.
  const asSecondDelivery = action.standing ? undefined : yield* checkSecondDelivery(job, running)
  if (asSecondDelivery !== undefined) return asSecondDelivery
  const decided = yield* Effect.exit(isCorrection(claimed) ? correctionStepOf(claimed, running) : stepOf(job, running))
  if (Exit.isFailure(decided)) return yield* failedRun([job], decided.cause)
  const step = decided.value
  if (step.kind === "skip") return { kind: "skipped" }
  if (step.kind === "record") return { kind: "work", job, event: null, changes: step.changes }

  const { source, changes } = step
  // A payment's applied match may be of a monitor that only an earlier database of the runtime knew.
  const { read, subscription } =
    registry.subscribed(action.name, source.type) ?? subscribedToFormer(action, source.type.slice(matchType("").length))
  const stored = { version: source.version, encoding: source.encoding, text: source.payload }
  const payload = read(stored)
  if (Result.isFailure(payload)) return { kind: "park", code: "payload_unreadable", ...payload.failure }
  const first = eventOf(subscription, source, payload.success)
  const generation = running.generation()
  const doubted = withDoubts(job, action, first.type, generation, running)
  const asRepeat = yield* checkRepeat(doubted, action, generation, running)
  if (asRepeat !== undefined) return asRepeat
  const unused = [first]
  const take = () => unused.pop() ?? eventOf(subscription, source, Result.getOrThrow(read(stored)))
  return { kind: "work", job: doubted, event: { type: first.type, take }, changes }
})

/** Reads the states of a batch's matches at once, and gives the dependencies that answer from them. */
export const withMatchStates = (batch: Batch, running: Running): Effect.Effect<Running, Error> => {
  if (batch.length === 1 || !isStanding(batch[0].claimed, running.registry)) return Effect.succeed(running)
  const ids = new Set(batch.flatMap(({ claimed }) => (claimed.kind === "retracted" ? [] : claimed.matchId!)))
  return Effect.map(running.matchStates([...ids]), (states): Running => ({
    ...running,
    matches: { state: (id) => (ids.has(id) ? Effect.succeed(states.get(id) ?? null) : running.matches.state(id)) },
  }))
}
