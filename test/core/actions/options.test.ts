import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Metric, Schema } from "effect"
import {
  Action,
  Actions,
  Blockwatcher,
  EventStore,
  EventType,
  faults,
  fromKysely,
  layerSqlite,
  Match,
  Provider,
  type RuntimeServices,
} from "../../../core/index.ts"
import { TestKit } from "../../../core/testing/index.ts"
import { waitFor } from "../../support/wait.ts"
import { entities, prepare } from "./program.ts"

/** Hides options from the compiler, as JavaScript or a spread does. */
const unchecked = (options: object): {} => options

const Asked = EventType.make({ name: "asked", version: 1, schema: Schema.Null })
const Told = EventType.make({ ...Asked, name: "told" })
const lookup = {
  name: "lookup",
  repeat: "safe",
  input: Schema.Null,
  output: Schema.Null,
  call: async () => null,
} as const
const idle = { name: "idle", on: Asked, run: async () => {} }
const storage = layerSqlite({ path: ":memory:" })

const start = Effect.fnUntraced(function* (layer: Layer.Layer<RuntimeServices, unknown>) {
  const logged: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void (logLevel === "Warn" && logged.push(String(message))))
  const context = yield* Layer.build(layer).pipe(
    Effect.provide(Logger.layer([logger])),
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )
  const shown = Effect.map(Effect.provide(faults, context), (all) =>
    all.filter(({ cause }) => cause === "option_unknown").map(({ text }) => text),
  )
  /** Asserts that there are exactly these faults, and that each was logged once. */
  const assertWarned = Effect.fnUntraced(function* (...expected: ReadonlyArray<string>) {
    const texts = yield* shown
    for (const lines of [texts, logged]) {
      for (const part of expected)
        assert.lengthOf(
          lines.filter((line) => line.includes(part)),
          1,
          `${part} in ${lines.join("\n")}`,
        )
      assert.notInclude(lines.join(), "hunter2")
    }
    assert.lengthOf(texts, expected.length, texts.join("\n"))
  })
  return { actions: Context.get(context, Actions), shown, assertWarned }
})

describe("an unknown option", () => {
  it.live("is a warning with the nearest key at the start", () =>
    Effect.gen(function* () {
      const calls = {
        post: Provider.post({ name: "post", url: "http://127.0.0.1", ...unchecked({ repeats: "never" }) }),
        lookup: Provider.operation({ ...lookup, ...unchecked({ key_format: "uuid" }) }),
      }
      const on = EventType.make({ ...Asked, ...unchecked({ versions: 2 }) })
      const credit = { on: Match.of("all", Schema.Any, unchecked({ verison: 2 })), apply: () => {}, revert: () => {} }
      const { assertWarned } = yield* start(
        Blockwatcher.layer({
          storage: layerSqlite({ path: ":memory:", ...unchecked({ password: "hunter2" }) }),
          eventStore: Layer.fresh(EventStore.layerRuntime({ entities, prepare, ...unchecked({ joinRun: false }) })),
          actions: [
            Action.whileStanding({ ...credit, ...unchecked({ confirmation: 12, run: idle.run }) }),
            Action.async({ ...idle, on, calls, ...unchecked({ predicate: "true" }) }),
            { ...Action.make({ ...idle, name: "copy", on, calls }), ...unchecked({ timeout: 5 }) },
          ],
          settings: unchecked({ actionConcurency: 1 }),
          resources: unchecked({ monitor: [] }),
          ...unchecked({ eventstore: null }),
        }),
      )
      yield* assertWarned(
        '"confirmation" of action all; did you mean "confirmations"?',
        '"run" of action all',
        '"predicate" of action idle; known are name, on,',
        '"timeout" of action copy; did you mean "timeoutMs"?',
        '"repeats" of operation post; did you mean "repeat"?',
        '"key_format" of operation lookup; did you mean "keyFormat"?',
        '"versions" of event type asked',
        '"verison" of the subscription to all',
        '"password" of layerSqlite',
        '"joinRun" of the event store',
        '"actionConcurency" of the runtime\'s settings',
        '"monitor" of the runtime\'s resources',
        '"eventstore" of the runtime;',
      )
    }),
  )

  it.live("of an emit, a call or a command is reported once, and their number is bounded", () =>
    Effect.gen(function* () {
      const run = async ({ emit, calls }: any) => {
        await calls.lookup(null, { key: "hunter2" })
        await emit(Told, null, { keys: "a" })
      }
      const calls = { lookup: Provider.operation(lookup) }
      const both = [Action.async({ ...idle, name: "a", calls, run }), Action.make({ ...idle, name: "b", calls, run })]
      const { actions, shown, assertWarned } = yield* start(Blockwatcher.layer({ storage, actions: both }))
      yield* Effect.replicateEffect(actions.emit(Asked, null, unchecked({ delayMs: 5 })), 3)
      yield* waitFor("all have run", Effect.orDie(actions.count({ state: "succeeded" })), (count) => count === 6)
      yield* actions.retryAll({ states: ["failed"], ...unchecked({ actions: ["a"] }) })
      const client = fromKysely({ withoutPlugins: () => {} } as never, unchecked({ isolationLevel: "serializable" }))
      yield* Effect.flip(actions.emit(Asked, null, { client }))
      yield* assertWarned(
        '"delayMs" of an emit of asked',
        '"actions" of retryAll',
        '"isolationLevel" of a client; known are isolation, poolSize',
        ...["a", "b"].flatMap((name) => [
          `"key" of call lookup in action ${name}`,
          `"keys" of an emit of told in action ${name}; did you mean "key"?`,
        ]),
      )
      yield* actions.emit(Told, null, Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`option${i}`, i])))
      assert.lengthOf(yield* shown, 50)
    }),
  )

  it.live("is reported in a test too, but a class's own field is none", () =>
    Effect.gen(function* () {
      class Lookup {
        readonly sdk = {}
      }
      const calls = { lookup: Provider.operation(Object.assign(new Lookup(), lookup)) }
      const actions = [Action.async({ ...idle, calls, ...unchecked({ confirmation: 12 }) })]
      const { assertWarned } = yield* start(
        TestKit.layer({ actions, settings: unchecked({ depth: 1 }), ...unchecked({ plugin: [] }) }),
      )
      yield* assertWarned('"confirmation" of action idle', '"plugin" of the runtime', '"depth" of')
    }),
  )

  it("of a retry policy is refused", () => {
    assert.throws(() => Action.async({ ...idle, retry: unchecked({ maxAttempt: 1 }) }), 'did you mean "maxAttempts"?')
  })
})
