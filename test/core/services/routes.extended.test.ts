import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { TestClock } from "effect/testing"
import { describe } from "vitest"
import {
  Action,
  Blockwatcher,
  layerSqlite,
  Match,
  type Refused,
  type Resources,
  type RuntimeOptions,
  type SeedFile,
  Seeds,
} from "../../../core/index.ts"
import { problemText } from "../../../core/model/problem.ts"
import { receiver, waitForWords } from "../../support/host-sinks.ts"
import { waitForCheckpoint, waitForNetwork } from "../../support/network.ts"
import { acceptingPlugin, FAR_FUTURE } from "../../support/routing.ts"
import { databaseFile, resourcesOf, startProcess, startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { tickUntil } from "../../support/test-clock.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"

const networks = [{ id: "test", module: "scripted", config: {} }]
const monitor = { id: "m", network: "test", selector: { name: "Transfer" } }
const transfer = (value: number) => [{ name: "Transfer", value: BigInt(value) }]
const sink = (id: string, module: string) => ({ id, module, config: {} })

/** Two destinations and a ledger, which a route adds to the monitor. */
const options = (isChatDestination = true) =>
  ({
    plugins: [
      scriptedSource(new ScriptedFeed()),
      acceptingPlugin("chat", isChatDestination),
      acceptingPlugin("ledger", false),
    ],
    resources: {
      networks,
      sinks: [sink("chat", "chat"), sink("pager", "chat"), sink("ledger", "ledger")],
      monitors: [monitor],
      routes: [{ id: "all", match: {}, sinks: ["chat", "pager", "ledger"] }],
    },
  }) satisfies Partial<RuntimeOptions<never>>

const start = Effect.suspend(() => Effect.map(startRuntime(options()), resourcesOf))
const shown = (resources: Resources["Service"]) => Effect.map(resources.monitors, ([first]) => first!)
const failure = <A>(effect: Effect.Effect<A, Error>) => Effect.map(Effect.flip(effect), ({ message }) => message)
const silence = { id: "quiet", match: {}, until: FAR_FUTURE }

describe("routes", () => {
  it.live("add their sinks once each, and every change applies to the next match without another read", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const [own, all, pager] = [receiver("own"), receiver("all"), receiver("pager")]
      const runtime = yield* startRuntime({
        plugins: [scriptedSource(feed)],
        resources: {
          networks,
          sinks: [own.sink, all.sink, pager.sink],
          monitors: [{ ...monitor, sinks: ["own"] }],
          routes: [{ id: "page", match: { severity: "critical", labels: { team: "security" } }, sinks: "pager" }],
        },
      })
      const resources = resourcesOf(runtime)
      const mine = (block: number) =>
        Effect.suspend(() => {
          feed.append(transfer(block))
          return waitForCheckpoint(runtime, "test", block)
        })
      yield* mine(1)
      const { effectiveFrom } = yield* shown(resources)
      yield* resources.putRoute({ id: "a", match: {}, sinks: ["all", "own"] })
      yield* resources.putRoute({ id: "b", match: { networks: "test" }, sinks: ["all"] })
      yield* mine(2)
      yield* resources.putMonitor({ ...monitor, sinks: ["own"], severity: "critical" })
      yield* mine(3)
      const edited = yield* resources.putMonitor({ ...monitor, severity: "critical", labels: { team: "security" } })
      assert.deepInclude(edited, { sinks: [], effectiveSinks: ["all", "own", "pager"], effectiveFrom, warning: null })
      yield* mine(4)
      yield* resources.deleteRoute("a")
      yield* resources.putRoute({ id: "b", match: { monitors: "other" }, sinks: ["all"] })
      yield* mine(5)
      yield* waitForWords(own, ["+1", "+2", "+3", "+4"])
      yield* waitForWords(all, ["+2", "+3", "+4"])
      yield* waitForWords(pager, ["+4", "+5"])
      assert.strictEqual(feed.emitted, 5)
    }),
  )

  it.live("bring matches to actions, which are then not reported as unreachable", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const log: Array<string> = []
      let runs = 0
      const count = Action.make({
        name: "count",
        on: Match.of("m", Schema.Struct({})),
        run: () => Effect.sync(() => void runs++),
      })
      const routes = [{ id: "all", match: {}, sinks: ["actions"] }]
      yield* Layer.build(
        Blockwatcher.layer({
          storage: layerSqlite({ path: yield* databaseFile }),
          plugins: [scriptedSource(feed)],
          actions: [count],
          resources: { networks, monitors: [monitor], routes },
        }),
      ).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void log.push(String(message)))])))
      feed.append(transfer(1))
      yield* waitUntil("the action has run", () => runs === 1)
      assert.notMatch(log.join(), /misses matches|reaches no sink/)
    }),
  )

  it.live("make a network wait for a failed sink, until the route is gone", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const plugins = [scriptedSource(new ScriptedFeed())]
      const routes = [{ id: "all", match: {}, sinks: ["ledger"] }]
      const resources = { networks, monitors: [monitor], sinks: [receiver("ledger").sink], routes }
      yield* (yield* startProcess(path, { plugins, resources })).close
      const { runtime } = yield* startProcess(path, { plugins })
      yield* waitForNetwork(runtime, "it waits", ({ error }) => error?.includes("waits for sink ledger") === true)
      yield* resourcesOf(runtime).deleteRoute("all")
      yield* waitForNetwork(runtime, "it runs", ({ state }) => state === "RUNNING")
    }),
  )

  it.live("reach a network whose owner is another process", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const feed = new ScriptedFeed()
      const ledger = receiver("ledger")
      const both = {
        plugins: [scriptedSource(feed)],
        resources: { networks, monitors: [monitor], sinks: [ledger.sink] },
      }
      const owner = yield* startProcess(path, both)
      feed.append(transfer(1))
      yield* waitForCheckpoint(owner.runtime, "test", 1)
      const { resources } = yield* startProcess(path, both)
      const reaches = (count: number) =>
        waitFor("the owner knows", shown(owner.resources), ({ effectiveSinks }) => effectiveSinks.length === count)
      yield* resources.putRoute({ id: "all", match: {}, sinks: ["ledger"] })
      yield* reaches(1)
      feed.append(transfer(2))
      yield* waitForWords(ledger, ["+2"])
      yield* resources.deleteRoute("all")
      yield* reaches(0)
    }),
  )

  it.live("warn of a match that selects nothing, and of a monitor that reaches no sink", () =>
    Effect.gen(function* () {
      const log: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void log.push(String(message)))])
      const resources = yield* start
      const put = (match: object) =>
        resources.putRoute({ id: "all", match, sinks: ["chat"] }).pipe(Effect.provide(logger))
      assert.strictEqual((yield* put({ monitors: ["m", "n"] })).warning, 'match.monitors: there is no monitor "n"')
      assert.isNull((yield* shown(resources)).warning)
      assert.strictEqual(
        (yield* put({ networks: "main" })).warning,
        'match.networks: there is no network "main"; it selects no monitor',
      )
      assert.include(log, 'after a change of routes, these monitors reach no sink: "m"')
      assert.include((yield* shown(resources)).warning, "it reaches no sink")
      assert.isNull((yield* resources.putMonitor({ ...monitor, sinks: [] })).warning)
    }),
  )

  it.live("have one revision however they are written, and honour ifRevision and validateOnly", () =>
    Effect.gen(function* () {
      const resources = yield* start
      const clean = { id: "r", match: { severity: ["warning"], monitors: ["m"] }, sinks: ["chat"] } as const
      const typed = { id: "r", match: { severity: "Warning", monitors: "m" }, sinks: "chat" }
      const tried = yield* resources.putRoute(typed, { validateOnly: true })
      assert.deepInclude(tried, clean)
      assert.lengthOf(yield* resources.routes, 1)
      assert.deepStrictEqual(yield* resources.putRoute(clean), tried)
      assert.include(
        yield* failure(resources.putRoute(clean, { ifRevision: "old" })),
        `is at revision ${tried.revision}`,
      )
      yield* resources.putRoute({ ...clean, match: {} }, { ifRevision: tried.revision })
      assert.include(yield* failure(resources.deleteRoute("none")), 'route "none" does not exist')
    }),
  )

  it.live("and silences keep their sinks from being deleted", () =>
    Effect.gen(function* () {
      const resources = yield* start
      yield* resources.putSilence({ ...silence, sinks: ["chat"] })
      assert.include(yield* failure(resources.deleteSink("chat")), "the routes all and the silences quiet")
      yield* resources.deleteRoute("all")
      yield* resources.deleteSilence("quiet")
      yield* resources.deleteSink("chat")
    }),
  )
})

it.live("bad routes and silences are refused with the cause, and change nothing", () =>
  Effect.gen(function* () {
    const resources = yield* start
    const route = (keys: object) => resources.putRoute({ id: "all", match: {}, sinks: ["chat"], ...keys })
    const quiet = (keys: object) => resources.putSilence({ ...silence, ...keys })
    const before = yield* resources.routes
    const cases: ReadonlyArray<readonly [Effect.Effect<unknown, Error>, string]> = [
      [route({ match: { severity: [] } }), "match.severity: is an empty list"],
      [route({ match: { monitors: [] } }), "match.monitors: is an empty list"],
      [
        route({ match: { severity: ["urgent"] } }),
        'match.severity.0: must be "info", "warning" or "critical", not "urgent"',
      ],
      [route({ match: { severity: "urgent" } }), 'match.severity: must be "info", "warning" or "critical"'],
      [route({ match: { network: "test" } }), 'match.network: is not a known key; did you mean "networks"?'],
      [route({ match: null }), "match: must be an object"],
      [route({ match: [] }), "match: must be an object"],
      [route({ match: { labels: ["team"] } }), "match.labels: must be an object"],
      [route({ sinks: [] }), "sinks: is an empty list"],
      [route({ sinks: "gone" }), 'there is no sink "gone"'],
      [route({ sinks: ["chat", "chat"] }), 'sinks.1: "chat" is named twice'],
      [quiet({ sinks: ["chat", "ledger"] }), 'sinks.1: sink "ledger" is not a destination'],
      [quiet({ sinks: [] }), "sinks: is an empty list"],
      [quiet({ until: "2020-01-01T00:00:00Z" }), "until: is in the past"],
      ...["2999-01-01", "2999-01-01T00:00:00", "2999-02-30T00:00:00Z", "2h", 32_472_144_000].map(
        (until) => [quiet({ until }), "until: must be a time with its zone"] as const,
      ),
      [quiet({ comment: "x".repeat(1001) }), "comment: has 1001 characters"],
    ]
    const wrong: Array<string> = []
    for (const [put, expected] of cases) {
      const message = yield* failure(put)
      if (!message.includes(expected)) wrong.push(message)
    }
    assert.deepStrictEqual(wrong, [])
    assert.deepStrictEqual([yield* resources.routes, yield* resources.silences], [before, []])
  }),
)

describe("silences", () => {
  it.effect("show on their monitors until they expire, and are then deleted", () =>
    Effect.gen(function* () {
      const { resources, storage } = yield* startProcess(yield* databaseFile, options())
      const long = yield* resources.putSilence({ ...silence, until: "1970-01-01 01:00:04+01:00", sinks: "pager" })
      assert.strictEqual(long.until, "1970-01-01T00:00:04.000Z")
      yield* resources.putSilence({ id: "short", match: { severity: "warning" }, until: "1970-01-01T00:00:00.5Z" })
      const ofPager = 'it is silenced for "pager" until 1970-01-01T00:00:04.000Z by silence "quiet"'
      assert.strictEqual(
        (yield* shown(resources)).warning,
        `it is silenced for "chat" until 1970-01-01T00:00:00.500Z by silence "short"; ${ofPager}`,
      )
      yield* TestClock.adjust(500)
      assert.strictEqual((yield* shown(resources)).warning, ofPager)
      assert.deepStrictEqual(yield* resources.silences, [long])
      const stored = Effect.orDie(storage.resources)
      yield* tickUntil(
        "both are deleted",
        Effect.map(stored, ({ silences }) => silences.length === 0),
      )
      assert.isNull((yield* shown(resources)).warning)
    }),
  )

  it.live("do not hold for a sink that is no longer a destination", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const first = yield* startProcess(path, options())
      yield* first.resources.putSilence({ ...silence, sinks: ["chat"] })
      yield* first.close
      const { resources } = yield* startProcess(path, options(false))
      assert.isNull((yield* shown(resources)).warning)
      assert.include((yield* resources.silences)[0]!.warning, 'sink "chat" is no longer a destination')
    }),
  )
})

describe("seeds of routes and silences", () => {
  const file = (kind: SeedFile["kind"], name: string, text: string): SeedFile => ({
    kind,
    path: `${kind}s/${name}`,
    text,
  })

  it.live("are applied with their sinks, or not at all", () =>
    Effect.gen(function* () {
      const runtime = yield* startRuntime(options())
      const { apply } = Context.get(runtime, Seeds)
      const files = [
        file("sink", "mail.yaml", "{ id: mail, module: chat, config: {} }"),
        file("route", "mail.yaml", "id: mail\nmatch:\n  severity: WARNING\nsinks: mail"),
        file("silence", "night.yaml", "id: night\ncomment:\nmatch: {}\nuntil: 2999-01-01T00:00:00Z\nsinks: [mail]"),
      ]
      const refused = yield* Effect.flip(
        apply([...files, file("route", "bad.yaml", "id: bad\nmach: {}\nsinks: [chat]")]),
      )
      assert.include(
        (refused as Refused).problems.map(problemText),
        'routes/bad.yaml.mach: is not a known key; did you mean "match"? (line 2, column 7)',
      )
      assert.notInclude((yield* shown(resourcesOf(runtime))).effectiveSinks, "mail")
      assert.strictEqual(yield* apply(files), 3)
      assert.include((yield* shown(resourcesOf(runtime))).warning, `silenced for "mail" until ${FAR_FUTURE}`)
      yield* resourcesOf(runtime).deleteSilence("night")
      assert.strictEqual(yield* apply(files), 0)
      assert.isEmpty(yield* resourcesOf(runtime).silences)
    }),
  )

  it.live("that have expired stop no start, even if their sink is gone, and end the stored silence", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const seed = (keys: object) => [file("silence", "quiet.json", JSON.stringify({ ...silence, ...keys }))]
      yield* (yield* startProcess(path, { ...options(), seeds: seed({}) })).close
      const expired = { until: "2020-01-01T00:00:00Z", sinks: ["gone"] }
      const { resources } = yield* startProcess(path, {
        ...options(),
        resources: { silences: [{ ...silence, ...expired, id: "embedded" }] },
        seeds: seed(expired),
      })
      assert.isEmpty(yield* resources.silences)
      assert.isNull((yield* shown(resources)).warning)
    }),
  )
})
