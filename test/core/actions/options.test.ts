import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { expect } from "vitest"
import { follow } from "../../../client/index.ts"
import {
  Action,
  Actions,
  Blockwatcher,
  EventStore,
  EventType,
  fromKysely,
  functionSink,
  layerPostgres,
  layerSqlite,
  Match,
  Provider,
} from "../../../core/index.ts"
import {
  ExtensionPlugin,
  sinkConformance,
  SinkPlugin,
  sourceConformance,
  SourcePlugin,
} from "../../../core/plugin/index.ts"
import { startTest } from "../../../core/testing/index.ts"
import { BlocksPlugin } from "../../../plugins/shared/blocks/api.ts"
import { DestinationPlugin } from "../../../plugins/shared/destination/api.ts"
import { evmEvent, evmFunction } from "../../../plugins/sources/evm-rpc/index.ts"
import { GraphqlServer } from "../../../server/index.ts"
import { entities } from "./program.ts"

/** Hides options from the compiler, as JavaScript or a spread does. */
const unchecked = (options: object): any => options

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
const credit = { on: Match.of("all", Schema.Any), apply: () => {}, revert: () => {} }
const plugin = { name: "own", config: Schema.Struct({}), make: async () => ({}) }
const transfers = evmEvent({ id: "transfers", network: "eth", event: "event Paid(uint256 value)", sinks: [] })

const start = (options: object) => Blockwatcher.start({ storage: layerSqlite({ path: ":memory:" }), ...options })

const suggesting = (key: string, meant: string) => `${key}: is not a known option; did you mean "${meant}"?`

describe("an unknown option", () => {
  it.for<[string, string, string, (extra: any) => unknown]>([
    ["Action.whileStanding", "confirmation", "confirmations", (extra) => Action.whileStanding({ ...credit, ...extra })],
    ["Action.make", "timeout", "timeoutMs", (extra) => Action.make({ ...idle, ...extra })],
    ["Action.async", "call", "calls", (extra) => Action.async({ ...idle, ...extra })],
    ["EventType.make", "versions", "version", (extra) => EventType.make({ ...Asked, ...extra })],
    ["Match.of", "verison", "version", (extra) => Match.of("all", Schema.Any, extra)],
    ["Provider.operation", "key_format", "keyFormat", (extra) => Provider.operation({ ...lookup, ...extra })],
    [
      "Provider.post",
      "repeats",
      "repeat",
      (extra) => Provider.post({ name: "a", url: "http://127.0.0.1", repeat: "keyed", ...extra }),
    ],
    ["a client", "poolsize", "poolSize", (extra) => fromKysely(unchecked({ withoutPlugins: () => {} }), extra)],
    [
      "EventStore.postgres",
      "tenantPropery",
      "tenantProperty",
      (extra) => EventStore.postgres("postgres:///none", [], extra),
    ],
    [
      "EventStore.layerRuntime",
      "tenantPropery",
      "tenantProperty",
      (extra) => EventStore.layerRuntime({ entities, ...extra }),
    ],
    ["layerSqlite", "paths", "path", (extra) => layerSqlite({ path: ":memory:", ...extra })],
    ["layerPostgres", "URL", "url", (extra) => layerPostgres({ url: "postgres:///none", ...extra })],
    ["GraphqlServer.layer", "tokenFile", "tokensFile", (extra) => GraphqlServer.layer({ token: null, ...extra })],
    ["SinkPlugin.make", "sensitiv", "sensitive", (extra) => SinkPlugin.make({ ...plugin, ...extra })],
    ["DestinationPlugin.make", "rates", "rate", (extra) => DestinationPlugin.make({ ...plugin, ...extra })],
    ["SourcePlugin.make", "resumeable", "resumable", (extra) => SourcePlugin.make({ ...plugin, ...extra })],
    ["BlocksPlugin.make", "first_block", "firstBlock", (extra) => BlocksPlugin.make({ name: "own", ...extra })],
    ["ExtensionPlugin.make", "secret", "secrets", (extra) => ExtensionPlugin.make({ name: "own", ...extra })],
    ["evmFunction", "secret", "secrets", (extra) => evmFunction(extra)],
    ["sinkConformance", "secret", "secrets", (extra) => sinkConformance(extra)],
    ["sourceConformance", "grows", "grow", (extra) => sourceConformance(extra)],
    ["follow", "After", "after", (extra) => follow({ url: "http://127.0.0.1", ...extra })],
  ])("of %s is refused with the nearest name, and without its value", ([, key, meant, define]) => {
    const defining = () => define({ [key]: "hunter2" })
    expect(defining).toThrow(suggesting(key, meant))
    expect(defining).not.toThrow("hunter2")
  })

  it.for([false, true])("joinRuns: %s is refused by each kind of event store, with what to do", (joinRuns) => {
    const options = unchecked({ joinRuns })
    const advice = /joinRuns: is not an option.*Remove it.*fromMikroOrm.*not the event store's/s
    expect(() => EventStore.layer(unchecked({}), options)).toThrow(advice)
    expect(() => EventStore.postgres("postgres:///none", [], options)).toThrow(advice)
    expect(() => EventStore.layerRuntime({ entities, ...options })).toThrow(advice)
  })

  it("that resembles none is refused with the known ones", () => {
    const defining = () => Action.async({ ...idle, ...unchecked({ predicate: "true" }) })
    expect(defining).toThrow(/action "idle".*predicate: is not a known option; known are name, on,/s)
  })

  it("of a retry policy is refused", () => {
    assert.throws(() => Action.async({ ...idle, retry: unchecked({ maxAttempt: 1 }) }), 'did you mean "maxAttempts"?')
  })

  it.for([start, startTest])("of the runtime stops its start, and that of a test", async (starting) => {
    const options = { settings: { actionConcurency: 1 }, resources: { monitor: [] }, eventstore: null }
    const { message } = await starting(unchecked(options)).then(() => assert.fail("it has started"), unchecked)
    assert.include(message, suggesting("eventstore", "eventStore"))
    assert.include(message, suggesting("settings.actionConcurency", "actionConcurrency"))
    assert.include(message, suggesting("resources.monitor", "monitors"))
  })

  it("of an action's copy, or of a function sink, stops the start", async () => {
    const copy = { ...Action.make(idle), confirmation: 12 }
    await expect(start({ actions: [copy] })).rejects.toThrow(suggesting("confirmation", "confirmations"))
    const sink = functionSink({ id: "own", on: transfers, deliver: async () => {}, ...unchecked({ confirmation: 12 }) })
    await expect(start({ resources: { sinks: [sink] } })).rejects.toThrow('did you mean "confirmations"?')
  })

  it("of Actions.layer stops its start", async () => {
    const settings = { concurrency: 1, drainTimeoutMs: 1, retentionMs: 1, unknownTimeout: 1 }
    const layer = Actions.layer<never>(unchecked({ actions: [], settings, services: "a" }))
    const starting = Layer.build(Layer.provide(layer, layerSqlite({ path: ":memory:" })))
    const { message } = await Effect.runPromise(Effect.scoped(Effect.flip(starting)))
    assert.include(message, suggesting("services", "service"))
    assert.include(message, suggesting("settings.unknownTimeout", "unknownTimeoutMs"))
  })

  it("of a call to a running program fails that call, which changes nothing", async () => {
    await using app = await start({ actions: [Action.async(idle)] })
    await expect(app.emit(Asked, null, unchecked({ keys: "a" }))).rejects.toThrow(suggesting("keys", "key"))
    assert.strictEqual(await app.actions.count(), 0)
    const putting = app.resources.putList({ id: "own", values: [] }, unchecked({ ifRevison: "" }))
    await expect(putting).rejects.toThrow(suggesting("ifRevison", "ifRevision"))
    assert.isEmpty(await app.resources.lists())
    const retrying = app.actions.retryAll(unchecked({ states: ["failed"], actions: ["a"] }))
    await expect(retrying).rejects.toThrow(suggesting("actions", "action"))
    await expect(app.actions.resolve("1", unchecked({ Done: true }))).rejects.toThrow(suggesting("Done", "done"))
    await expect(app.actions.retire("mail", unchecked({ dryrun: true }))).rejects.toThrow("dryRun")
    const discarding = app.deadLetters.discardAll(unchecked({ network: "eth", sinks: ["a"] }))
    await expect(discarding).rejects.toThrow(suggesting("sinks", "sink"))
    await expect(app.feed.open(unchecked({ After: "0" }))).rejects.toThrow(suggesting("After", "after"))
    const mounting = GraphqlServer.handlers(app, unchecked({ path: "/ops", token: "a", allowedOrigin: "*" }))
    await expect(mounting).rejects.toThrow(suggesting("allowedOrigin", "allowedOrigins"))
  })

  it.for<[string, (context: any) => Promise<unknown>]>([
    ["key: is not a known option; it takes no options", ({ calls }) => calls.lookup(null, { key: "a" })],
    [suggesting("keys", "key"), ({ emit }) => emit(Told, null, { keys: "a" })],
  ])("of a run's call or emit fails the run: %s", async ([problem, run]) => {
    const actions = [Action.async({ ...idle, calls: { lookup: Provider.operation(lookup) }, run })]
    await using app = await startTest({ actions }, { providers: { lookup: () => null } })
    await app.emit(Asked, null)
    await expect(app.settled()).rejects.toThrow(problem)
  })

  it("is not a field of a class's own, in a test either", async () => {
    class Lookup {
      readonly sdk = {}
    }
    const calls = { lookup: Provider.operation(Object.assign(new Lookup(), lookup)) }
    await using app = await startTest({ actions: [Action.async({ ...idle, calls })] })
    assert.isEmpty(await app.faults())
  })
})

it("an action refuses a client that names no isolation level", () => {
  const db = unchecked({ withoutPlugins: () => {} })
  const clients = [
    // @ts-expect-error The options are required.
    fromKysely(db),
    // @ts-expect-error The level is required.
    fromKysely(db, { poolSize: 4 }),
    unchecked({ transaction: () => {}, query: () => {} }),
  ]
  for (const client of clients) {
    const define = () => Action.make({ name: "withdraw", on: Asked, client, run: async () => {} })
    assert.throws(define, /client.isolation.*is required.*"read committed".*"serializable"/s)
  }
})
