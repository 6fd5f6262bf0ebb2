import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Fiber, Logger, Schema, Stream } from "effect"
import { TestClock } from "effect/testing"
import { DeadLetters, endOf, type Resources } from "../../../core/index.ts"
import type { Plugin } from "../../../core/plugin/contract/sink.ts"
import { wordsOf } from "../../../core/flow/message/words.ts"
import { COMMIT_SIZE } from "../../../core/flow/pipeline/chunks.ts"
import { makeSink, makeSource } from "../../../core/plugin/build.ts"
import { denyAll } from "../../support/deny-all.ts"
import { guardDefinition } from "../../../core/plugin/guard/definition.ts"
import { thrownText } from "../../../core/plugin/guard/place.ts"
import { recorder } from "../../support/host-sinks.ts"
import { networkNow, resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { definitions, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { choices, isLong, seed } from "../../support/seed.ts"
import { turns } from "../../support/test-clock.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { batchAt, DESCRIPTION, merged, monitorOf, resourceOf, running, sinkWith, sourceWith } from "./untyped.ts"
import { BUG, FAILURES, JUNK, LATE, NOTHING, SUCCESSES, THROWS, VALUES, type Wrong } from "./wrong-results.ts"

interface Host {
  readonly id: string
  readonly runtime: Runtime
  readonly resources: Resources["Service"]
  readonly logs: ReadonlyArray<string>
  /** Adds a block to the healthy network. */
  readonly mine: () => void
}

/** Uses the plugin `id`. Returns or fails with what the operator is told. */
type Use = (host: Host) => Effect.Effect<unknown, { readonly message: string }>
type Define = (id: string, result: Wrong["result"]) => Plugin
type Hook = readonly [name: string, wrongs: ReadonlyArray<Wrong>, define: Define, use: Use]

const shown = <A, E>(look: Effect.Effect<A, E>, pick: (seen: A) => unknown) =>
  waitFor("the cause is shown", Effect.map(look, pick), Boolean)

const putSink: Use = ({ id, resources }) => resources.putSink({ ...resourceOf(id), retry: { maxAttempts: 1 } })
const putNetwork: Use = ({ id, resources }) => resources.putNetwork(resourceOf(id))

const after =
  (first: Use, next: Use): Use =>
  (host) =>
    Effect.andThen(first(host), () => next(host))

const putMonitor = (over: object = {}) =>
  after(putNetwork, ({ id, resources }) => resources.putMonitor({ ...monitorOf(id), ...over }))

const deadLetter = after(
  putSink,
  Effect.fnUntraced(function* ({ id, runtime, resources, mine }) {
    yield* resources.putMonitor({ id, network: "test", selector: { name: "Transfer" }, sinks: [id] })
    mine()
    const letters = Context.get(runtime, DeadLetters).list({ network: "test", sink: id, first: 1, after: null })
    return yield* shown(letters, ({ items }) => items[0]?.node.reason)
  }),
)

const problem = after(putMonitor(), ({ id, runtime, resources }) =>
  shown(Effect.all([networkNow(runtime, id), resources.monitors]), ([{ error }, monitors]) => {
    const monitor = monitors.find((one) => one.id === id)!
    return (error?.startsWith("waits until") ? null : error) ?? monitor.error ?? monitor.warning
  }),
)

const logged: Use = ({ id, logs }) => shown(Effect.void, () => logs.find((line) => line.includes(`plugin ${id} `)))
const inspect = after(putNetwork, ({ id, resources }) => resources.inspectAddress(id, "ann"))

const ofSink =
  (hook: string): Define =>
  (id, result) =>
    sinkWith(id, { [hook]: result })
const ofSource =
  (hook: string): Define =>
  (id, result) =>
    sourceWith(id, { [hook]: result })
const ofPlugin =
  (hook: string): Define =>
  (id, result) =>
    sourceWith(id, {}, { [hook]: result })
const inRun =
  (step: (run: any, interests: any, result: Wrong["result"]) => Effect.Effect<unknown>): Define =>
  (id, result) =>
    sourceWith(
      id,
      running((run, interests) => step(run, interests, result)),
    )
const ofAddress =
  (hook: string): Define =>
  (id, result) =>
    sourceWith(id, {}, { address: { parse: String, format: String, [hook]: result } })

const getter = (key: string, get: () => unknown) => Object.defineProperty({}, key, { get, enumerable: true })

const INSPECTION = { address: "ann", summary: "", kinds: [], proxies: [], abi: null, notes: [], facts: null }
const PRESET = { name: "p", description: "", parameters: [], misfit: () => null }

const ofPreset =
  (hook: string): Define =>
  (id, result) => {
    const preset = { ...PRESET, generate: () => [{ id: "m", selector: {} }], [hook]: result }
    return sourceWith(id, { inspect: async () => INSPECTION }, { presets: async () => [preset] })
  }
const generate = after(inspect, ({ id, resources }) =>
  Effect.map(resources.generateMonitors({ ...INSPECTION, network: id } as any, "p", {}), ([one]) => one?.warning),
)

const ofList =
  (hook: string): Define =>
  (id, result) => {
    const lists = [{ list: id, path: "from", field: ["from"], [hook]: result }]
    return sourceWith(id, {}, { describe: () => ({ ...DESCRIPTION, lists }) })
  }
const putList: Use = ({ id, resources }) => resources.putList({ id, values: ["bob"] })

/** It is stored in several parts. */
const largeBatch = (interests: any) => ({
  ...batchAt(3 * COMMIT_SIZE, interests),
  events: Array.from({ length: 3 * COMMIT_SIZE }, (_, i) => batchAt(i + 1, interests).events[0]),
})

const ASYNC = [...FAILURES, ...SUCCESSES]
const OPTIONAL = [...JUNK, ...LATE, ...THROWS]
const PLAIN = [...NOTHING, ...OPTIONAL]

const HOOKS: ReadonlyArray<Hook> = [
  ["make", ASYNC, (id, make) => sinkWith(id, {}, { make }), putSink],
  ["make", ASYNC, (id, make) => ({ ...sourceWith(id, {}), make }), putNetwork],
  ["config", THROWS, (id, f) => sinkWith(id, {}, { config: Schema.Unknown.check(Schema.makeFilter(f)) }), putSink],
  ["timeoutMs", PLAIN, (id, get) => sinkWith(id, getter("timeoutMs", get)), putSink],
  ["problems", OPTIONAL, (id, get) => sinkWith(id, getter("problems", get)), putSink],
  ["deliver", FAILURES, ofSink("deliver"), deadLetter],
  ["ready", FAILURES, ofSink("ready"), deadLetter],
  [
    "check",
    ASYNC,
    ofSink("check"),
    after(putSink, ({ id, resources }) => Effect.map(resources.checkSink(id), ({ reason }) => reason)),
  ],
  [
    "close",
    [...NOTHING, ...THROWS],
    (id, close) =>
      sinkWith(id, {}, { make: () => Effect.andThen(Effect.addFinalizer(close), sinkWith(id, {}).make({})) }),
    after(putSink, logged),
  ],
  ["start", ASYNC, ofSource("start"), problem],
  ["run", ASYNC, ofSource("run"), problem],
  ...["emit", "late", "head", "report"].map((name): Hook => [
    name,
    [...VALUES, ...LATE],
    inRun((run, _, result) => run[name](result())),
    problem,
  ]),
  ...["events", "upTo", "resume", "interests", "records", "skipped", "pending", "times"].map((key): Hook => [
    key,
    OPTIONAL,
    inRun((run, interests, get) => run.emit(merged(batchAt(1, interests), getter(key, get)))),
    problem,
  ]),
  ...["cursor", "index", "interests", "time", "fields"].map((key): Hook => [
    `events.0.${key}`,
    OPTIONAL,
    inRun((run, interests, get) => run.emit(batchAt(1, interests, getter(key, get)))),
    problem,
  ]),
  ["field", PLAIN, inRun((run, interests, fields) => run.emit(batchAt(1, interests, { fields }))), problem],
  ["scan", ASYNC, ofSource("scan"), after(putNetwork, ({ id, resources }) => resources.testMonitor(monitorOf(id), 1))],
  ["head", ASYNC, ofSource("head"), after(putMonitor(), ({ id, resources }) => resources.explain(id, { block: 1 }))],
  [
    "locate",
    ASYNC,
    ofSource("locate"),
    after(putMonitor(), ({ id, resources }) => resources.explain(id, { transaction: "t" })),
  ],
  ["inspect", ASYNC, ofSource("inspect"), inspect],
  ["describe", PLAIN, ofPlugin("describe"), putMonitor()],
  [
    "identity",
    [...PLAIN, { name: "an unknown field", result: () => ["odd"] }],
    (id, get) => sourceWith(id, {}, { describe: () => merged(DESCRIPTION, getter("identity", get)) }),
    putMonitor(),
  ],
  ["forNetwork", [...LATE, ...THROWS], ofPlugin("forNetwork"), problem],
  ["warnings", PLAIN, ofPlugin("warnings"), problem],
  ["parse", OPTIONAL, ofAddress("parse"), putMonitor({ predicate: "from == 'ann'" })],
  ["format", PLAIN, ofAddress("format"), problem],
  ["recognise", ASYNC, ofPlugin("recognise"), ({ id, resources }) => resources.recogniseNode(id, "node")],
  ["presets", ASYNC, ofPlugin("presets"), after(({ resources }) => resources.presets, logged)],
  ["generate", PLAIN, ofPreset("generate"), generate],
  ["misfit", OPTIONAL, ofPreset("misfit"), generate],
  ["check", OPTIONAL, ofList("check"), after(putList, putMonitor())],
  ["check", OPTIONAL, ofList("checkStrictly"), after(putList, putMonitor())],
  ["encode", OPTIONAL, ofList("encode"), after(putList, problem)],
  ["hashOf", OPTIONAL, inRun((run, interests, hashOf) => run.emit({ ...largeBatch(interests), hashOf })), problem],
  [
    "fingerprint",
    PLAIN,
    inRun((run, interests, fingerprint) => {
      const batch = { ...batchAt(1, interests), resume: [{ primary: 1, hash: "a" }] }
      return Effect.andThen(run.emit(batch), run.late({ ...batch, fingerprint }))
    }),
    problem,
  ],
]

const namesCause = (told: unknown, hook: string, { name, cause }: Wrong) =>
  assert.match(String(told), cause ?? new RegExp(hook), `seed ${seed}, ${hook}: ${name}`)

const random = choices(43)

/** All in the suite `slow`. A bug that is thrown or rejected with is always among them. */
const someOf = (wrongs: ReadonlyArray<Wrong>) =>
  isLong
    ? wrongs
    : [
        ...[0, 1].map(() => wrongs[random.between(0, wrongs.length - 1)]!),
        ...wrongs.filter(({ cause }) => cause === BUG.cause).slice(0, 2),
      ]

describe("a plugin's wrong result", () => {
  it.live.each(HOOKS.map(([hook, wrongs, define, use]) => ({ hook, wrongs: someOf(wrongs), define, use })))(
    "is reported with its cause, while its neighbours deliver: $hook",
    ({ hook, wrongs, define, use }) => {
      const logs: Array<string> = []
      return Effect.gen(function* () {
        const feed = new ScriptedFeed()
        const mine = () => feed.append([transfer(feed.blocks.length)])
        const { values, sink } = recorder("healthy")
        const plugins = [scriptedSource(feed), ...wrongs.map(({ result }, i) => define(`p${i}`, result))]
        const runtime = yield* startRuntime({ plugins, resources: definitions([sink]) })
        const resources = resourcesOf(runtime)
        for (const [i, wrong] of wrongs.entries()) {
          const used = use({ id: `p${i}`, runtime, resources, logs, mine })
          namesCause(yield* used.pipe(Effect.catch(({ message }) => Effect.succeed(message))), hook, wrong)
          mine()
          yield* waitUntil("the healthy sink gets its match", () => values.length >= feed.blocks.length)
        }
        assert.deepStrictEqual(values, [...feed.blocks.keys()])
        assert.deepInclude(yield* networkNow(runtime, "test"), { state: "RUNNING", error: null })
      }).pipe(Effect.scoped, Effect.provide(Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])))
    },
  )

  // The runtime calls these only after a restore, a backlog, a minute or the like.
  it.effect.each([
    ["deliverMany", "sink", FAILURES],
    ["refresh", "sink", FAILURES],
    ["reset", "sink", FAILURES],
    ["blockAt", "source", ASYNC],
    ["recheck", "source", ASYNC],
    ["spareRequests", "source", ASYNC],
  ] as const)("becomes an error with its cause: $0", ([hook, kind, wrongs]) =>
    Effect.gen(function* () {
      for (const wrong of wrongs) {
        const hooks = { [hook]: wrong.result }
        const built: any = yield* kind === "sink"
          ? makeSink(sinkWith("p", hooks), {}, {})
          : makeSource(sourceWith("p", hooks), {}, {})
        const call = built[hook]([], 1)
        const exit = yield* Effect.exit<unknown, unknown, never>(hook === "recheck" ? Stream.runDrain(call) : call)
        assert(Exit.isFailure(exit), wrong.name)
        assert.instanceOf(Cause.squash(exit.cause), Error)
        namesCause(thrownText(Cause.squash(exit.cause)), hook, wrong)
      }
    }).pipe(Effect.provide(denyAll)),
  )

  it.effect("of a source's fingerprint throws, so that a backfill takes no event for another", () =>
    Effect.gen(function* () {
      for (const wrong of [...NOTHING, ...JUNK, ...LATE]) {
        const { fingerprint } = yield* makeSource(sourceWith("p", { fingerprint: wrong.result }), {}, {})
        assert.throws(() => fingerprint!({}), wrong.cause ?? /fingerprint/)
      }
    }).pipe(Effect.provide(denyAll)),
  )

  it("of wording leaves plain words", () => {
    for (const { name, result } of PLAIN) {
      const source = guardDefinition(sourceWith("p", {}, { wording: { event: result, selector: result } }))
      const { event, selector } = wordsOf({ source, monitor: monitorOf("p") as any })
      assert.deepStrictEqual([event({ value: 1 }).text, selector().one], ["A match with value 1", "event"], name)
    }
  })

  it.effect("of advise leaves no advice", () =>
    Effect.gen(function* () {
      for (const { name, result } of PLAIN) {
        const [preset] = yield* guardDefinition(ofPreset("advise")("p", result) as any).presets!
        assert.isNull(preset!.advise!(INSPECTION, []), name)
      }
    }),
  )
})

describe("a plugin that hangs", () => {
  const never = () => new Promise(() => {})
  const closesNever = () =>
    Effect.andThen(
      Effect.addFinalizer(() => Effect.never),
      sinkWith("p", {}).make({}),
    )

  it.effect.each<readonly [string, Plugin, Use]>([
    ["not built within", sinkWith("p", {}, { make: never }), putSink],
    ["no outcome within", sinkWith("p", { deliver: never, timeoutMs: 1_000 }), deadLetter],
    ["not closed within", sinkWith("p", {}, { make: closesNever }), after(putSink, logged)],
    ["start has not ended", sourceWith("p", { start: never }), problem],
    ["presets did not end", sourceWith("p", {}, { presets: never }), after((w) => w.resources.presets, logged)],
  ])("is reported: $0", ([expected, plugin, use]) =>
    Effect.gen(function* () {
      const logs: Array<string> = []
      const feed = new ScriptedFeed()
      const fiber = yield* startRuntime({
        plugins: [scriptedSource(feed), plugin],
        resources: definitions([recorder("healthy").sink]),
      }).pipe(
        Effect.flatMap((runtime) =>
          use({ id: "p", runtime, resources: resourcesOf(runtime), logs, mine: () => feed.append([transfer(1)]) }),
        ),
        Effect.catch(({ message }) => Effect.succeed(message)),
        Effect.scoped,
        Effect.provide(Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])),
        Effect.forkChild,
      )
      while (fiber.pollUnsafe() === undefined) yield* Effect.andThen(turns(5), TestClock.adjust("2 seconds"))
      assert.include(String(yield* Fiber.join(fiber)), expected)
    }),
  )
})

describe("a source that bends the types harmlessly", () => {
  it.live("delivers", () =>
    Effect.gen(function* () {
      class Bent {
        readonly #primary = 1
        readonly head = null
        get start() {
          return Effect.succeed(endOf(this.#primary - 1))
        }
        run(run: any) {
          return Effect.flatMap(run.interests, (set: any) => {
            const batch = { ...batchAt(this.#primary, set, { interests: new Set(["p"]) }), pending: null, more: 1 }
            return Effect.all([run.trouble(undefined), run.head(1), run.emit(batch), Effect.never])
          })
        }
      }
      const { values, sink } = recorder("mine")
      yield* startRuntime({
        plugins: [sourceWith("p", {}, { make: () => Effect.succeed(new Bent()) })],
        resources: { networks: [resourceOf("p")], monitors: [monitorOf("p", "mine")], sinks: [sink] },
      })
      yield* waitUntil("its match arrives", () => values.length === 1)
    }),
  )
})
