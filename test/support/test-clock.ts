import { setImmediate } from "node:timers/promises"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { PATIENCE_MS } from "./wait.ts"

/** Lets the event loop turn, so that the runtime takes up its work before a clock advances. */
export const turns = (count: number): Effect.Effect<void> =>
  Effect.promise(async () => {
    for (let turn = 0; turn < count; turn++) await setImmediate()
  })

/** Advances the test clock by a second, and lets the runtime act on it. */
export const tick = Effect.andThen(TestClock.adjust("1 second"), turns(10))

/** Advances the test clock until a condition holds. */
export const tickUntil = Effect.fnUntraced(function* (what: string, holds: Effect.Effect<boolean> | (() => boolean)) {
  const check = typeof holds === "function" ? Effect.sync(holds) : holds
  const deadline = performance.now() + PATIENCE_MS
  while (!(yield* check)) {
    if (performance.now() > deadline) return yield* Effect.die(new Error(`never came true: ${what}`))
    yield* tick
  }
})
