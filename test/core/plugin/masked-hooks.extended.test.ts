/* Each table has every member of a contract, so the types fail until a new hook is tried here. */
import { inspect } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Logger, Schema, Stream } from "effect"
import { makeSink, makeSource } from "../../../core/plugin/build.ts"
import { decodeWithoutSecrets } from "../../../core/plugin/config/plugin-config.ts"
import type { Preset } from "../../../core/plugin/contract/preset.ts"
import { guardDefinition } from "../../../core/plugin/guard/definition.ts"
import { guardTestEvents } from "../../../core/plugin/guard/test-events.ts"
import * as Plugin from "../../../core/plugin/index.ts"
import { pluginServices } from "../../plugins/sinks/sink.ts"
import { batchAt, sinkWith, sourceWith } from "./untyped.ts"

const SECRET = "zq7Xv2Lp9Rk4Tw"
const TEXT = `the service refused ${SECRET}`
const config = { key: SECRET }
const withSecret = { config: Schema.Struct({ key: Schema.RedactedFromValue(Schema.String) }) }

type Hook = () => unknown
const throwing = (make: () => unknown) => () => {
  throw make()
}

const THROWS: Record<string, Hook> = {
  "throws an error": throwing(() => new Error(TEXT)),
  "throws a bug": throwing(() => new TypeError(TEXT)),
  "throws a text": throwing(() => TEXT),
  "throws a frozen error": throwing(() => Object.freeze(new Error(TEXT))),
  "throws a DOMException": throwing(() => new DOMException(TEXT)),
  "throws a cause that is no error": throwing(() => new Error(TEXT, { cause: { request: { key: SECRET } } })),
}
const FAILURES: Record<string, Hook> = {
  ...THROWS,
  rejects: () => Promise.reject(new Error(TEXT)),
  fails: () => Effect.fail(new Plugin.SourceUnavailable({ reason: TEXT, cause: new Error(TEXT) })),
  dies: () => Effect.die(new AggregateError([new Error(TEXT)], TEXT)),
}
const STREAM_FAILURES: Record<string, Hook> = {
  ...FAILURES,
  "fails in a stream": () => Stream.fail(new Error(TEXT)),
  "dies in a stream": () => Stream.die(new Error(TEXT)),
  "throws in a generator": async function* () {
    yield await Promise.reject(new Error(TEXT))
  },
}

/** How each member of a contract can fail. Null for one that is no hook. */
type Table<Contract> = Record<keyof Contract, Record<string, Hook> | null>

const SINK = {
  deliver: FAILURES,
  deliverMany: FAILURES,
  ready: FAILURES,
  refresh: FAILURES,
  closeIncident: FAILURES,
  check: FAILURES,
  sendTest: FAILURES,
  reset: FAILURES,
  refreshMatchesMs: null,
  incidentsAt: null,
  timeoutMs: null,
  noDigests: null,
  noAggregate: null,
  problems: null,
  warnings: null,
} satisfies Table<Plugin.Sink>

const SOURCE = {
  start: FAILURES,
  run: FAILURES,
  scan: STREAM_FAILURES,
  recheck: STREAM_FAILURES,
  fingerprint: THROWS,
  head: FAILURES,
  isLocal: FAILURES,
  isTestnet: FAILURES,
  chainOfNodes: FAILURES,
  askNodes: FAILURES,
  checkPayment: FAILURES,
  lacksTransaction: FAILURES,
  blockAt: FAILURES,
  spareRequests: FAILURES,
  locate: FAILURES,
  transaction: FAILURES,
  inspect: FAILURES,
  hasAcquired: FAILURES,
  findArrivals: FAILURES,
  forecast: FAILURES,
  configuredStart: null,
  reusable: null,
  peer: null,
} satisfies Table<Plugin.Source<unknown>>

/** The names of the functions and Effects of a contract. */
type HookName<Contract> = {
  [Key in keyof Contract]-?: NonNullable<Contract[Key]> extends Function | Effect.Effect<any, any, any> ? Key : never
}[keyof Contract]
type Hooks<Contract> = Pick<Table<Contract>, HookName<Contract>>

const MAKE = { make: FAILURES } satisfies Omit<Hooks<Plugin.SinkPlugin>, "config">

const DEFINITION = {
  describe: THROWS,
  forNetwork: THROWS,
  warnings: THROWS,
  overlapOf: THROWS,
  paymentScopeOf: THROWS,
  watchedIn: THROWS,
  subjectsIn: THROWS,
  readsChain: THROWS,
  chainOf: THROWS,
  networkWait: THROWS,
  abiProblems: THROWS,
  missingConsent: THROWS,
  deferredIn: THROWS,
  presets: FAILURES,
  recognise: FAILURES,
} satisfies Omit<Hooks<Plugin.SourcePlugin>, "make" | "config" | "selector">

const ADDRESS = { parse: THROWS, format: THROWS, fault: THROWS } satisfies Hooks<Plugin.SourcePlugin["address"]>

const PRESET = {
  optIn: THROWS,
  advise: THROWS,
  holdingOf: THROWS,
  misfit: THROWS,
  generate: THROWS,
} satisfies Hooks<Preset>

const TEST_EVENTS = { defaults: FAILURES, derive: FAILURES, miss: FAILURES } satisfies Hooks<
  NonNullable<Plugin.SourcePlugin["testEvents"]>
>

const BATCH = { hashOf: THROWS } satisfies Hooks<Plugin.SourceBatch>
const LATE_BATCH = { fingerprint: THROWS, onOutdated: THROWS } satisfies Hooks<Plugin.LateBatch>

/** The hooks whose errors are dropped, because the runtime can do without their answer. */
const SILENT = new Set(["overlapOf", "paymentScopeOf", "watchedIn", "subjectsIn", "readsChain", "advise", "holdingOf"])

type Attempt = Effect.Effect<unknown, unknown, any>

/** Runs a hook of any form to its end. */
const use = (hook: any, argument: unknown = {}): Attempt =>
  Effect.suspend((): Attempt => {
    const result = typeof hook === "function" ? hook(argument) : hook
    if (Effect.isEffect(result)) return result
    return Stream.isStream(result) ? Stream.runCollect(result) : Effect.succeed(result)
  })

/** All that an attempt returns, fails with or logs. */
const shownBy = async (attempt: Attempt): Promise<string> => {
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.map(Logger.formatSimple, (line) => void lines.push(line))])
  const provided = Effect.provide(Effect.scoped(attempt), [logger, pluginServices({ KEY: SECRET })])
  const exit = await Effect.runPromiseExit(provided as Effect.Effect<unknown, unknown>)
  return [...lines, inspect(exit, { depth: 10 }), Exit.isFailure(exit) && Cause.pretty(exit.cause)].join("\n")
}

const tryEach = (owner: string, table: Table<any>, attempt: (name: string, hook: Hook) => Attempt) =>
  it.each(Object.keys(table).filter((name) => table[name] !== null))(`%s of ${owner}`, async (name) => {
    for (const [how, hook] of Object.entries(table[name]!)) {
      const shown = await shownBy(attempt(name, hook))
      assert.notInclude(shown, SECRET, how)
      if (!SILENT.has(name)) assert.include(shown, "the service refused ***", how)
    }
  })

const sinkOf = (hooks: object, definition = {}): Effect.Effect<any, unknown, any> =>
  makeSink(sinkWith("careless", hooks, { ...withSecret, ...definition }), config, config)

const sourceOf = (hooks: object, definition = {}): Effect.Effect<any, unknown, any> =>
  makeSource(sourceWith("careless", hooks, { ...withSecret, ...definition }), config, config)

/** A source plugin that has got its config, but was never built. */
const definitionOf = (hooks: object): any => {
  const plugin = guardDefinition(sourceWith("unbuilt", {}, { ...withSecret, ...hooks }))
  decodeWithoutSecrets(plugin, config)
  return plugin
}

describe("a secret is masked in the errors of", () => {
  tryEach("a source plugin", DEFINITION, (name, hook) =>
    use(definitionOf({ [name]: hook })[name === "forNetwork" ? "warnings" : name], "text"),
  )
  tryEach("an address format", ADDRESS, (name, hook) => {
    const { address } = definitionOf({ address: { parse: () => null, format: String, [name]: hook } })
    return use(address[name === "parse" ? "fault" : name])
  })
  tryEach("a preset", PRESET, (name, hook) => {
    const preset = { name: "p", description: "", parameters: [], misfit: () => null, generate: () => [], [name]: hook }
    return Effect.flatMap(use(definitionOf({ presets: async () => [preset] }).presets), (all: any) => use(all[0][name]))
  })
  tryEach("test events", TEST_EVENTS, (name, hook) =>
    use(Reflect.get(guardTestEvents(definitionOf({ testEvents: { [name]: hook } })), name)),
  )
  tryEach("a sink plugin", MAKE, (_, make) => sinkOf({}, { make }))
  tryEach("a source plugin", MAKE, (_, make) => sourceOf({}, { make }))
  tryEach("a sink", SINK, (name, hook) => Effect.flatMap(sinkOf({ [name]: hook }), (sink) => use(sink[name])))
  tryEach("a source", SOURCE, (name, hook) => Effect.flatMap(sourceOf({ [name]: hook }), (source) => use(source[name])))
  tryEach("a located subject", { includes: THROWS, contents: FAILURES }, (name, hook) => {
    const found = { _tag: "Found", primary: 1, hash: "h", includes: () => true, contents: async () => [], [name]: hook }
    return sourceOf({ locate: async () => found }).pipe(
      Effect.flatMap(({ locate }) => use(locate)),
      Effect.flatMap((located: any) => use(located[name])),
    )
  })
  tryEach("an event", { fields: THROWS }, (_, fields) =>
    sourceOf({ scan: () => [batchAt(1, { version: 1, interests: [] }, { fields })] }).pipe(
      Effect.flatMap(({ scan }) => use(scan)),
      Effect.flatMap((batches: any) => use(batches[0].events[0].fields)),
    ),
  )
  for (const [way, table] of Object.entries({ emit: BATCH, late: LATE_BATCH })) {
    tryEach(`a batch for ${way}`, table, (name, hook) => {
      const batch = { ...batchAt(1, { version: 1, interests: [] }), [name]: hook }
      return Effect.flatMap(sourceOf({ run: (run: any) => run[way](batch) }), ({ run }) =>
        use(run, { [way]: (got: any) => Effect.catchCause(use(got[name]), Effect.logWarning) }),
      )
    })
  }
  tryEach("an extension", { run: FAILURES }, (_, hook) => {
    const extension = { name: "f", extends: "s", signature: "f()", secrets: { key: "env:KEY" }, content: null }
    return Plugin.callExtension(Plugin.ExtensionPlugin.make(extension), { timeoutMs: 60_000, maxRequests: 1 }, hook)
  })
})

it.each([
  ["sink", sinkOf, SINK, { timeoutMs: 1, deliver: () => {} }],
  ["source", sourceOf, SOURCE, { start: () => {}, run: () => {}, scan: () => {} }],
] as const)("every member that the runtime reads of a %s is in its table", async (_, build, table, required) => {
  const read = new Set<string>()
  const get = (target: object, key: string | symbol) => {
    if (typeof key === "string" && /^[a-z]+$/i.test(key) && key !== "then") read.add(key)
    return Reflect.get(target, key)
  }
  await shownBy(build({}, { make: () => Effect.succeed(new Proxy(required, { get })) }))
  assert.sameMembers([...read], Object.keys(table))
})

const answerOf = (name: string, answer: unknown) =>
  Effect.flatMap(sourceOf({ [name]: async () => answer }), (source) => use(source[name]))

it.each<[string, Attempt]>([
  ["the notes of a sink", sinkOf({ noDigests: TEXT, noAggregate: TEXT, warnings: [TEXT] })],
  ["the warnings of a source", Effect.suspend(() => use(definitionOf({ warnings: () => [TEXT] }).warnings))],
  ["the cause of a reorg", answerOf("run", { _tag: "Invalidated", from: { primary: 1, secondary: 0 }, cause: TEXT })],
  [
    "the reason of a skip",
    answerOf("scan", [
      {
        ...batchAt(1, { version: 1, interests: [] }),
        skipped: [{ interest: "m", from: 1, to: 1, count: 1, reason: TEXT }],
      },
    ]),
  ],
  [
    "the staleness of a head",
    Effect.flatMap(answerOf("head", { latest: 1, confirmed: 1, staleness: Effect.succeed(TEXT) }), (head: any) =>
      use(head.staleness),
    ),
  ],
  [
    "the wait of a scan",
    Effect.flatMap(sourceOf({ scan: ({ waiting }: any) => Effect.as(waiting(TEXT), []) }), ({ scan }) =>
      use(scan, { waiting: Effect.logWarning }),
    ),
  ],
  [
    "the URL of a new node",
    use(
      guardDefinition(sourceWith("new", {}, { recognise: FAILURES["rejects"] })).recognise,
      `http://127.0.0.1:1/${SECRET}`,
    ),
  ],
])("a secret is masked in %s", async (_, attempt) => {
  const shown = await shownBy(attempt)
  assert.notInclude(shown, SECRET)
  assert.include(shown, "the service refused ***")
})

it("masking keeps the members of a batch that is an instance of a class", async () => {
  class Batch {
    readonly #upTo = { primary: 4711, secondary: 0 }
    readonly events = []
    get upTo() {
      return this.#upTo
    }
  }
  const upTo = Effect.map(answerOf("scan", [new Batch()]), (batches: any) => batches[0].upTo)
  assert.include(await shownBy(upTo), "primary: 4711")
})
