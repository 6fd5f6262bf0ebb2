import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"
import { endOf, Secrets, SinkPlugin, sourceConformance, SourcePlugin } from "../../../core/plugin/index.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"

const live = (first: (resumed: number) => number) =>
  SourcePlugin.make({
    name: "live",
    resumable: false,
    config: Schema.Struct({}),
    selector: Schema.Struct({}),
    describe: () => ({ fields: { kind: "record", fields: { price: { kind: "double" } } }, identity: ["price"] }),
    make: () =>
      Effect.succeed({
        start: Effect.succeed(endOf(0)),
        run: Effect.fnUntraced(function* ({ resume, interests, emit }) {
          for (let primary = first(resume.cursor.primary); ; primary++) {
            yield* Effect.sleep("100 millis")
            const set = yield* interests
            const price = Math.random()
            const ids = set.interests.map(({ id }) => id)
            const event = {
              cursor: { primary, secondary: 0 },
              index: 0,
              interests: ids,
              time: 0,
              fields: () => ({ price }),
            }
            yield* emit({ events: [event], upTo: endOf(primary), resume: [], interests: set.version })
          }
        }),
      }),
  })

const failedChecks = Effect.fnUntraced(function* (plugin: SourcePlugin) {
  const checks = sourceConformance({ plugin, config: {}, refusedConfigs: [], selectors: [{}], refusedSelectors: [] })
  const fiber = yield* Effect.forkChild(Effect.filter(checks, ({ effect }) => Effect.isFailure(effect)))
  while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust("50 millis")
  return (yield* Fiber.join(fiber)).map(({ name }) => name)
})

describe("a source that is not resumable", () => {
  it.effect("passes the conformance checks without scan or a range", () =>
    Effect.map(failedChecks(live((resumed) => resumed + 1)), (failed) => assert.deepStrictEqual(failed, [])),
  )

  it.effect("fails them if its cursors start over in each run", () =>
    Effect.map(failedChecks(live(() => 1)), (failed) =>
      assert.deepStrictEqual(failed, ["continues after the cursor of the previous run"]),
    ),
  )
})

describe("a plugin's make", () => {
  it.live("may fail with an unavailable secret, which refuses the config", () =>
    Effect.gen(function* () {
      const plugin = SinkPlugin.make({
        name: "keyed",
        config: Schema.Struct({ key: Schema.String }),
        make: Effect.fnUntraced(function* ({ key }) {
          yield* (yield* Secrets).resolve(key)
          return { timeoutMs: 1_000, deliver: () => Effect.void }
        }),
      })
      const { putSink } = resourcesOf(yield* startRuntime({ plugins: [plugin] }))
      const refused = yield* Effect.flip(putSink({ id: "s", module: "keyed", config: { key: "env:NO_SUCH_KEY" } }))
      assert.include(refused.message, "secret env:NO_SUCH_KEY: NO_SUCH_KEY is not set")
    }),
  )
})
