import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Logger, Redacted, Schema, Stream } from "effect"
import { Blockwatcher, DeadLetters } from "../../../core/index.ts"
import { endOf } from "../../../core/model/cursor.ts"
import {
  type DeliveryError,
  Permanent,
  PluginRefused,
  Secrets,
  SinkPlugin,
  SourcePlugin,
  SourceRefused,
  type SourceRun,
  SourceUnavailable,
  Transient,
} from "../../../core/plugin/index.ts"
import { waitFor } from "../../support/wait.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

const KEY = "sk_4eC39HqLyjWDarjt"
const PASSWORD = "hunter2"
const MASKED = "the service said: *** and *** are invalid"

const definition = {
  name: "careless",
  config: Schema.Struct({ key: Schema.String, login: Schema.Struct({ password: Schema.String }) }),
  sensitive: ["login"],
}
const config = { key: "env:KEY", login: { password: PASSWORD } }

/** An answer that quotes the token of the resolved header, and the literal password. */
const answerTo = Effect.fnUntraced(function* ({ key, login }: typeof config) {
  const header = Redacted.value(yield* (yield* Secrets).resolve(key))
  return `the service said: ${header.replace("Bearer ", "")} and ${login.password} are invalid`
})

const start = Effect.fnUntraced(function* (...plugins: ReadonlyArray<SinkPlugin | SourcePlugin>) {
  const lines: Array<string> = []
  const runtime = yield* startRuntime({ plugins }).pipe(
    Effect.provide([
      Logger.layer([Logger.map(Logger.formatSimple, (line) => void lines.push(line))]),
      ConfigProvider.layer(ConfigProvider.fromUnknown({ KEY: `Bearer ${KEY}` })),
    ]),
  )
  return { runtime, resources: resourcesOf(runtime), lines }
})

const assertMasked = (text: string) => {
  assert.notMatch(text, /sk_4|hunter2/)
  assert.include(text, MASKED)
}

describe("a plugin that quotes its secrets", () => {
  it.live.each<(answer: string) => Effect.Effect<never, PluginRefused>>([
    (message) => Effect.fail(PluginRefused.of([{ path: "key", message }])),
    (message) => Effect.die(new Error(message)),
  ])("has them masked when it is refused (%#)", (fail) =>
    Effect.gen(function* () {
      const sink = SinkPlugin.make({ ...definition, make: (given) => Effect.flatMap(answerTo(given), fail) })
      const { resources } = yield* start(sink)
      assertMasked((yield* Effect.flip(resources.putSink({ id: "s", module: "careless", config }))).message)
    }),
  )

  it.live.each<(answer: string) => Effect.Effect<never, DeliveryError>>([
    (reason) => Effect.fail(new Permanent({ reason })),
    (reason) => Effect.fail(new Transient({ reason })),
    (reason) => Effect.die(new Error(reason)),
    (reason) => Effect.die(reason),
  ])("has them masked in dead letters and the log (%#)", (fail) =>
    Effect.gen(function* () {
      const sink = SinkPlugin.make({
        ...definition,
        make: (given) => Effect.map(answerTo(given), (answer) => ({ timeoutMs: 60_000, deliver: () => fail(answer) })),
      })
      const feed = new ScriptedFeed()
      const { runtime, resources, lines } = yield* start(sink, scriptedSource(feed))
      yield* resources.putSink({ id: "s", module: "careless", config, retry: { maxAttempts: 1 } })
      yield* resources.putNetwork({ id: "net", module: "scripted", config: {} })
      yield* resources.putMonitor({ id: "m", network: "net", selector: { name: "a" }, sinks: ["s"] })
      feed.append([{ name: "a", value: 1n }])
      const page = Context.get(runtime, DeadLetters).list({ network: "net", first: 1, after: null })
      const shown = yield* waitFor("a dead letter is stored", Effect.map(page, JSON.stringify), (text) =>
        text.includes("the service said"),
      )
      assertMasked([shown, ...lines].join("\n"))
    }),
  )

  it.live.each<(answer: string, run: SourceRun<unknown>) => Effect.Effect<never, SourceRefused | SourceUnavailable>>([
    (reason) => Effect.fail(new SourceUnavailable({ reason, cause: new Error(reason) })),
    (reason) => Effect.fail(new SourceRefused({ reason })),
    (reason) => Effect.die(new Error(reason, { cause: new Error(reason) })),
    (reason, run) => Effect.andThen(run.trouble(reason), Effect.never),
  ])("has them masked in the health of its network and the log (%#)", (fail) =>
    Effect.gen(function* () {
      const source = SourcePlugin.make({
        ...definition,
        selector: Schema.Struct({}),
        describe: () => ({ fields: { kind: "record", fields: {} }, identity: [] }),
        make: (given) =>
          Effect.map(answerTo(given), (answer) => ({
            start: Effect.succeed(endOf(0)),
            run: (run) => fail(answer, run),
            scan: () => Stream.empty,
          })),
      })
      const { runtime, resources, lines } = yield* start(source)
      yield* resources.putNetwork({ id: "net", module: "careless", config })
      yield* resources.putMonitor({ id: "m", network: "net", selector: {}, sinks: [] })
      const health = Effect.map(Context.get(runtime, Blockwatcher).health, JSON.stringify)
      const shown = yield* waitFor("the error is shown", health, (text) => text.includes("the service said"))
      assertMasked([shown, ...lines].join("\n"))
    }),
  )
})
