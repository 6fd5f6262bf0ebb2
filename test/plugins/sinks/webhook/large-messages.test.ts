import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { compileTemplate } from "../../../../core/plugin/template.ts"

it.live("large messages render off the event loop, each with its own body or error, also after an interruption", () =>
  Effect.gen(function* () {
    const template = yield* compileTemplate("{{ 12 // n }}", [])
    const render = (n: number) =>
      template.render(JSON.stringify({ n, padding: "x".repeat(100_000) }), { bodySecrets: {}, hidden: [] })

    assert.strictEqual(yield* render(1), "12")
    const abandoned = yield* Effect.forkChild(render(2), { startImmediately: true })
    assert.isUndefined(abandoned.pollUnsafe())
    yield* Fiber.interrupt(abandoned)

    const failure = Effect.map(Effect.flip(render(0)), ({ _tag, reason }) => `${_tag} ${reason}`)
    assert.deepStrictEqual(yield* Effect.all([render(3), failure, render(4)], { concurrency: 3 }), [
      "4",
      "Permanent body_template: line 1: division by zero, in {{ 12 // n }}",
      "3",
    ])
  }),
)
