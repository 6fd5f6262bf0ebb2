import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Logger, Schema } from "effect"
import { Action, faults, Match, Seeds } from "../../../core/index.ts"
import { listener, waitForWords } from "../../support/host-sinks.ts"
import { waitForEnd } from "../../support/network.ts"
import { databaseFile, resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitUntil } from "../../support/wait.ts"

const networks = [{ id: "test", module: "scripted", config: {} }]
const monitor = (id: string, over: object = {}) => allTransfers(["ledger"], { id, ...over })
const seed = (id: string) => ({
  kind: "monitor" as const,
  path: `monitors/${id}.json`,
  text: JSON.stringify(monitor(id)),
})

const leftovers = (runtime: Runtime) =>
  Effect.map(Effect.provideContext(faults, runtime), (all) => all.filter(({ cause }) => cause === "resource_left_over"))
const leftIds = (runtime: Runtime) => Effect.map(leftovers(runtime), (all) => all.map(({ resource }) => resource))
const idsOf = (runtime: Runtime, kind: "monitors" | "sinks" | "networks" | "routes" | "lists") =>
  Effect.gen(function* () {
    return (yield* resourcesOf(runtime)[kind]).map(({ id }) => id).toSorted()
  })

/** A program whose releases run on one database, one after the other. */
const makeProgram = Effect.gen(function* () {
  const path = yield* databaseFile
  const feed = new ScriptedFeed()
  const ledger = listener("ledger", { buffer: "DURABLE" })
  const warnings: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void (logLevel === "Warn" && warnings.push(String(message))))
  const release = (
    { resources, ...options }: Parameters<typeof startRuntime>[0],
    use: (runtime: Runtime) => Generator<Effect.Effect<unknown, unknown>, void> = function* () {},
  ) =>
    startRuntime({
      path,
      plugins: [scriptedSource(feed)],
      ...(resources && { resources: { networks, sinks: [ledger.sink], ...resources } }),
      ...options,
    }).pipe(
      Effect.flatMap((runtime) => Effect.gen(() => use(runtime))),
      Effect.scoped,
      Effect.provide(Logger.layer([logger])),
    )
  const sql = (statement: string) => {
    const database = new DatabaseSync(path)
    database.exec(statement)
    database.close()
  }
  return { feed, ledger, warnings, release, sql }
})

const test = (
  name: string,
  body: (program: Effect.Success<typeof makeProgram>) => Generator<Effect.Effect<unknown, unknown>, void>,
) => it.live(name, () => Effect.flatMap(makeProgram, (program) => Effect.gen(() => body(program))))

describe("what has left a program's resources", () => {
  test("is a warning and a fault, until prune deletes it and keeps its backlog", function* (program) {
    const { release, feed, ledger, warnings } = program
    feed.append([transfer(1)])
    yield* release({ resources: { monitors: [monitor("old")] }, startAfter: Effect.never }, function* (runtime) {
      yield* resourcesOf(runtime).pauseSink("ledger")
      yield* resourcesOf(runtime).putMonitor(monitor("api", { selector: { name: "Approval" } }))
    })
    yield* release({ resources: { monitors: [monitor("old")] } }, function* (runtime) {
      yield* waitForEnd(runtime, 1)
    })
    const resources = { monitors: [monitor("new")] }
    yield* release({ resources }, function* (runtime) {
      assert.deepStrictEqual(yield* leftIds(runtime), ["old"])
      assert.match(warnings.join("\n"), /monitor old: .*`resources`.*twice.*prune: true/)
    })
    feed.append([transfer(2)], [transfer(3)])
    yield* release({ resources, prune: true }, function* (runtime) {
      assert.deepStrictEqual([yield* idsOf(runtime, "monitors"), yield* leftIds(runtime)], [["api", "new"], []])
      yield* resourcesOf(runtime).resumeSink("ledger")
      yield* waitForWords(ledger, ["+1", "+2", "+3"])
    })
  })

  test("is pruned whatever its kind, unless it is used or has values from the API", function* ({ release, ledger }) {
    const resources = {
      networks: [...networks, { ...networks[0]!, id: "other" }],
      sinks: [ledger.sink, listener("used").sink, listener("unused").sink],
      routes: [{ id: "route", match: {}, sinks: ["unused"] }],
      lists: ["own", "shared"].map((id) => ({ id, values: ["a"] })),
    }
    yield* release({ resources }, function* (runtime) {
      yield* resourcesOf(runtime).putMonitor(monitor("api", { sinks: ["used"] }))
      yield* resourcesOf(runtime).changeList("shared", { add: ["b"] })
    })
    yield* release({ resources: {}, prune: true }, function* (runtime) {
      const kept = yield* Effect.forEach(["networks", "sinks", "routes", "lists"] as const, (kind) =>
        idsOf(runtime, kind),
      )
      assert.deepStrictEqual(kept, [["test"], ["ledger", "used"], [], ["shared"]])
      const texts = (yield* leftovers(runtime)).map(({ text }) => text).join("\n")
      assert.include(texts, "is used by the monitors api")
      assert.match(texts, /list shared.*through the API/)
    })
  })

  test("stays if the API or a seed file has taken it over", function* ({ release }) {
    const monitors = ["put", "recreated", "seeded"].map((id) => monitor(id))
    yield* release({ resources: { monitors } }, function* (runtime) {
      yield* resourcesOf(runtime).deleteMonitor("recreated")
      yield* resourcesOf(runtime).putMonitor(monitor("recreated"))
    })
    yield* release({ resources: {} }, function* (runtime) {
      yield* resourcesOf(runtime).putMonitor(monitor("put"))
      assert.deepStrictEqual(yield* leftIds(runtime), ["seeded"])
    })
    yield* release({ resources: {}, seeds: [seed("seeded")], prune: true }, function* (runtime) {
      assert.lengthOf(yield* idsOf(runtime, "monitors"), 3)
      assert.isEmpty(yield* leftIds(runtime))
    })
  })

  test("is not judged by a process without resources", function* ({ release }) {
    yield* release({ resources: { monitors: [monitor("old")] } })
    yield* release({ prune: true }, function* (runtime) {
      assert.deepStrictEqual([yield* idsOf(runtime, "monitors"), yield* leftIds(runtime)], [["old"], []])
    })
  })

  test("is named but never pruned if an earlier release did not record its origin", function* ({ release, sql }) {
    yield* release({ resources: { monitors: [monitor("old"), monitor("other", { selector: { name: "Approval" } })] } })
    sql("delete from seeds")
    const upgraded = release({ resources: { monitors: [monitor("new")] }, prune: true }, function* (runtime) {
      assert.deepStrictEqual(yield* idsOf(runtime, "monitors"), ["new", "old", "other"])
      assert.deepStrictEqual(yield* leftIds(runtime), ["old"])
    })
    yield* Effect.replicateEffect(upgraded, 2)
  })
})

describe("what has left the seed files", () => {
  test("is a warning and a fault, until it is back, applied or deleted", function* ({ release, warnings }) {
    yield* release({ resources: {}, seeds: ["a", "b", "c"].map(seed) }, function* (runtime) {
      const seeds = Context.get(runtime, Seeds)
      yield* seeds.apply([seed("new")])
      assert.deepStrictEqual(yield* leftIds(runtime), ["a", "b", "c"])
      yield* seeds.apply([seed("new"), seed("a")])
      assert.lengthOf(
        warnings.filter((text) => text.includes("monitors/b.json")),
        1,
      )
      yield* resourcesOf(runtime).applySeeds([seed("b")])
      yield* resourcesOf(runtime).deleteMonitor("c")
      assert.isEmpty(yield* leftIds(runtime))
    })
  })
})

describe("a monitor that an applied folder has renamed", () => {
  test("is a fault, also after a restart, until it is deleted, put or applied again", function* ({ release }) {
    yield* release({ resources: {} }, function* (runtime) {
      const { applySeeds, putMonitor } = resourcesOf(runtime)
      yield* putMonitor(monitor("unsent", { sinks: [] }))
      yield* applySeeds(["a", "b", "c"].map(seed))
      yield* applySeeds([seed("new")], { dryRun: true })
      assert.isEmpty(yield* leftIds(runtime))
      yield* applySeeds([seed("new")])
    })
    yield* release({ resources: {} }, function* (runtime) {
      assert.deepStrictEqual(yield* leftIds(runtime), ["a", "b", "c"])
      yield* resourcesOf(runtime).deleteMonitor("a")
      yield* resourcesOf(runtime).putMonitor(monitor("b"))
      yield* resourcesOf(runtime).applySeeds([seed("c")])
      assert.isEmpty(yield* leftIds(runtime))
    })
  })
})

describe("the retraction of a renamed monitor's match", () => {
  const Transfer = Schema.Struct({ args: Schema.Struct({ value: Schema.String }) })
  const cases = {
    "an action with a name": { name: "credit" },
    "an action that is named after its monitor": {},
  }
  for (const [title, naming] of Object.entries(cases)) {
    test(`reaches ${title}, also after a second rename`, function* ({ release, feed, sql }) {
      const booked: Array<string> = []
      const named = (id: string) => ({
        resources: { monitors: [monitor(id, { sinks: ["actions"] })] },
        prune: true,
        actions: [
          Action.whileStanding({
            ...naming,
            on: Match.of(id, Transfer),
            apply: ({ event }) => void booked.push(`+${event.payload.args.value} ${event.monitor}`),
            revert: ({ event }) => void booked.push(`-${event.payload.args.value} ${event.monitor}`),
          }),
        ],
      })
      const untilBooked = (count: number) =>
        waitUntil(
          `${count} are booked`,
          Effect.sync(() => booked.length >= count),
        )
      feed.append([], [transfer(1)])
      yield* release(named("first"), function* () {
        yield* untilBooked(1)
      })
      feed.append([transfer(2)])
      yield* release({ ...named("first"), settings: { actionConcurrency: 0 } }, function* (runtime) {
        yield* waitForEnd(runtime, 3)
      })
      yield* release(named("second"), function* () {
        yield* untilBooked(2)
      })
      yield* release(named("third"))
      // The first match outlasts its event.
      sql(
        "delete from blockwatcher_action_deliveries where event_seq = 1; delete from blockwatcher_events where seq = 1",
      )
      yield* release(named("third"), function* () {
        feed.fork(1, "x", [transfer(3)], [], [])
        yield* untilBooked(5)
      })
      assert.sameMembers(booked, ["+1 first", "+2 first", "-1 first", "-2 first", "+3 third"])
    })
  }
})
