import { assert, it } from "@effect/vitest"
import { Effect, Logger, type Scope } from "effect"
import { databaseFile, startRuntime } from "../../support/runtime.ts"

/** Runs some starts, stops their runtimes, and counts the warnings of a second start. */
const warningsOf = Effect.fnUntraced(function* (
  ...starts: ReadonlyArray<Effect.Effect<unknown, unknown, Scope.Scope>>
) {
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && lines.push(String(message)))
  yield* Effect.all(starts).pipe(Effect.scoped, Effect.provide(Logger.layer([logger])))
  return lines.filter((line) => line.includes("globalThis")).length
})

it.live("each further start on one database warns while the first runtime runs, however the path is written", () =>
  Effect.gen(function* () {
    const path = yield* databaseFile
    const further = Effect.scoped(startRuntime({ path: path.replace("test.db", "./test.db") }))
    assert.strictEqual(yield* warningsOf(startRuntime({ path }), further, further), 2)
  }),
)

it.live("a start does not warn after a stop or a failed start, or beside runtimes on other databases", () =>
  Effect.gen(function* () {
    const path = yield* databaseFile
    const refused = startRuntime({ path, resources: { networks: [{ id: "test", module: "unknown", config: {} }] } })
    const ended = [Effect.scoped(startRuntime({ path })), Effect.flip(Effect.scoped(refused))]
    const others = [startRuntime({}), startRuntime({}), startRuntime({ path: yield* databaseFile })]
    assert.strictEqual(yield* warningsOf(...ended, ...others, startRuntime({ path })), 0)
  }),
)
