import { setTimeout } from "node:timers/promises"
import { inspect } from "node:util"
import { type Duration, Effect, Fiber } from "effect"

/** Generous, because a machine that is busy starts a process slowly. */
export const PATIENCE_MS = 180_000

/** Waits for a promise, such as that of a transaction. */
export const wait = Effect.promise

/** The costlier a look and the longer the wait, the longer the pause: looks take CPU time from what is being tested. */
const pauseMs = (lookMs: number, looks: number): number => Math.min(4 + lookMs * Math.min(looks, 40), 200)

/** Polls a value until it passes the check, in real time even under a test clock. Dies with the last value on a timeout. */
export const waitFor = <A, E, R>(
  what: string,
  look: Effect.Effect<A, E, R>,
  isRight: (value: A) => boolean,
  withinMs = PATIENCE_MS,
): Effect.Effect<A, E, R> =>
  Effect.gen(function* () {
    const deadline = performance.now() + withinMs
    for (let looks = 1; ; looks++) {
      const start = performance.now()
      const value = yield* look
      if (isRight(value)) return value
      const end = performance.now()
      if (end > deadline) {
        const last = value === false ? "" : `; at last there was ${inspect(value, { depth: 6 })}`
        return yield* Effect.die(new Error(`never came true: ${what}${last}`))
      }
      yield* Effect.promise(() => setTimeout(pauseMs(end - start, looks)))
    }
  })

/** Waits until a condition holds. */
export const waitUntil = (
  what: string,
  condition: Effect.Effect<boolean> | (() => boolean),
  withinMs?: number,
): Effect.Effect<void> =>
  Effect.asVoid(waitFor(what, typeof condition === "function" ? Effect.sync(condition) : condition, Boolean, withinMs))

/** `waitUntil` for async tests. */
export const waitUntilAsync = (what: string, condition: () => boolean): Promise<void> =>
  Effect.runPromise(waitUntil(what, condition))

/** Whether a fiber ends in time; 8 seconds are more than any bound on a stop with a short drain adds up to. */
export const endsInTime = <A, E>(fiber: Fiber.Fiber<A, E>, time: Duration.Input = "8 seconds") =>
  Effect.map(Effect.timeoutOption(Fiber.await(fiber), time), (exit) => exit._tag === "Some")
