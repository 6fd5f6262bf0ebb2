/* Real requests under a test clock. */
import { Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { Egress, type SinkPlugin } from "../../../core/plugin/index.ts"
import { turns } from "../test-clock.ts"
import { PATIENCE_MS } from "../wait.ts"

const STEP_MS = 250

/** A test clock that stands still during the requests of the plugins that it `watch`es, so that none times out. */
export const makeTime = () => {
  let requests = 0
  const counting = Layer.effect(
    Egress,
    Effect.map(Egress, (egress) => ({
      ...egress,
      request: (request) =>
        Effect.acquireUseRelease(
          Effect.sync(() => requests++),
          () => egress.request(request),
          () => Effect.sync(() => requests--),
        ),
    })),
  )

  const until = Effect.fnUntraced(function* (what: string, holds: Effect.Effect<boolean> | (() => boolean)) {
    const check = typeof holds === "function" ? Effect.sync(holds) : holds
    const deadline = performance.now() + PATIENCE_MS
    for (;;) {
      yield* turns(4)
      if (performance.now() > deadline) return yield* Effect.die(new Error(`never came true: ${what}`))
      if (requests > 0) continue
      if (yield* check) return
      yield* TestClock.adjust(STEP_MS)
    }
  })

  return {
    watch: (plugin: SinkPlugin): SinkPlugin => ({
      ...plugin,
      make: (config) => Effect.provide(plugin.make(config), counting, { local: true }),
    }),
    /** Advances the clock until a condition holds. */
    until,
    /** Advances the clock until an effect has ended. */
    run: Effect.fnUntraced(function* <A, E>(effect: Effect.Effect<A, E>) {
      const fiber = yield* Effect.forkChild(effect)
      yield* until("it ends", () => fiber.pollUnsafe() !== undefined)
      return yield* Fiber.join(fiber)
    }),
  }
}
