import { renameSync, rmSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, beforeAll, describe, it, vi } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { reloadableDirectory } from "../../../core/plugin/loader.ts"
import { followSeeds } from "../../../server/seeds.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { networkNow, resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"

/** What a test shares with its plugins. */
interface Probe {
  newest: number
  isHeld: boolean
  readonly begun: Array<string>
  readonly delivered: Array<string>
}

const probes: Array<Probe> = []
beforeAll(() => {
  vi.stubGlobal("reloadProbes", probes)
  return () => void vi.unstubAllGlobals()
})

const IMPORTS = `import { Effect, Schema } from "effect"
import { endOf, SinkPlugin, SourcePlugin } from "blockwatcher/plugin"`

const sink = (version: string) => `${IMPORTS}
export default SinkPlugin.make({ name: "out", config: Schema.Struct({ probe: Schema.Int }), make: (config) =>
  Effect.succeed({ timeoutMs: 60_000, deliver: Effect.fnUntraced(function* ({ event }) {
    const probe = reloadProbes[config.probe]
    const line = "${version} " + Object.entries(event)
    probe.begun.push(line)
    while (probe.isHeld) yield* Effect.sleep(20)
    probe.delivered.push(line)
  }) }) })`

const SOURCE = `${IMPORTS}
import field from "./field.ts"
export default SourcePlugin.make({ name: "in", config: Schema.Struct({ probe: Schema.Int }), selector: Schema.Struct({}),
  describe: () => ({ fields: { kind: "record", fields: { [field]: { kind: "number" } } }, identity: [field] }),
  make: ({ probe }) => Effect.succeed({ start: Effect.succeed(endOf(0)), run: Effect.fnUntraced(function* (run) {
    for (let n = run.resume.cursor.primary + 1; ; n++) {
      while (n > reloadProbes[probe].newest) yield* Effect.sleep(20)
      const { version, interests } = yield* run.interests
      const event = { cursor: { primary: n, secondary: 0 }, index: 0, interests: interests.map(({ id }) => id), time: n, fields: () => ({ [field]: n }) }
      yield* run.emit({ events: [event], upTo: endOf(n), resume: [], interests: version })
    }
  }) }) })`

/** A source whose event at position n holds half of n. */
const eventsSource = (schema: string) => `import { Schema } from "effect"
import { EventsPlugin } from "blockwatcher/plugin/events"
const pages = [1, 2, 3, 4].map((n) => ({ position: n, time: n * 1000, events: [{ half: n / 2 }] }))
export default EventsPlugin.make({ name: "in", config: Schema.Struct({}), event: Schema.Struct({ half: ${schema} }),
  make: async () => ({ after: async (last) => pages.filter(({ position }) => position > last) }) })`

const FILES = { "out.ts": sink("v1"), "in/field.ts": `export default "a"`, "in/index.ts": SOURCE }

const setUp = Effect.fnUntraced(function* (networks: ReadonlyArray<string> = ["n"]) {
  const probe: Probe = { newest: 0, isHeld: false, begun: [], delivered: [] }
  const config = { probe: probes.push(probe) - 1 }
  const folder = yield* temporaryFolder
  yield* writeFiles(folder, FILES)
  const resources = {
    networks: networks.map((id) => ({ id, module: "in", config })),
    monitors: networks.map((id) => ({ id, network: id, selector: {}, sinks: ["s"] })),
    sinks: [{ id: "s", module: "out", config }],
  }
  const deliverNext = Effect.suspend(() => {
    const count = ++probe.newest * networks.length
    return waitUntil("the event is delivered", () => probe.delivered.length >= count)
  })
  return { probe, folder, deliverNext, options: { pluginDirectories: [folder], reloadPlugins: true, resources } }
})

const errorOf = (runtime: Runtime, plugin: string) =>
  Effect.map(resourcesOf(runtime).plugins, (reports) => reports.find(({ name }) => name === plugin)?.error)

describe.concurrent("plugins of a running server", () => {
  it.live("start the stored resources that waited for them, if the program opts in", () =>
    Effect.gen(function* () {
      const { options, probe, deliverNext } = yield* setUp()
      const path = join(yield* temporaryFolder, "data.db")
      yield* Effect.scoped(startRuntime({ ...options, path }))
      const empty = yield* temporaryFolder
      const fixed = yield* startRuntime({ pluginDirectories: [empty] })
      const runtime = yield* startRuntime({ pluginDirectories: [empty], reloadPlugins: true, path })
      yield* waitFor("the network fails", networkNow(runtime, "n"), ({ state }) => state === "FAILED")
      yield* writeFiles(empty, FILES)
      yield* deliverNext
      assert.deepStrictEqual(probe.delivered, ["v1 a,1"])
      // By the time that a second change is noticed, the other runtime would have noticed the first.
      yield* writeFiles(empty, { "late.ts": "" })
      yield* waitFor("it is reported", errorOf(runtime, "late"), (error) => error !== undefined)
      assert.deepStrictEqual(yield* resourcesOf(fixed).plugins, [])
    }),
  )

  it.live("deliver the events that a source skipped while its Schema was wrong", () =>
    Effect.gen(function* () {
      const { options, probe, folder } = yield* setUp()
      const save = (schema: string) => writeFiles(folder, { "in/index.ts": eventsSource(schema) })
      yield* save("Schema.Int")
      const networks = [{ id: "n", module: "in", config: { start: "earliest" } }]
      const runtime = yield* startRuntime({ ...options, resources: { ...options.resources, networks } })
      yield* waitForCheckpoint(runtime, "n", 4)
      yield* save("Schema.Finite")
      yield* waitFor("all arrive", Effect.succeed(probe.delivered), ({ length }) => length >= 4)
      const halves = probe.delivered.map((line) => Number(/half,([\d.]+)/.exec(line)![1]))
      assert.deepStrictEqual(halves, [1, 2, 0.5, 1.5])
      yield* waitFor("the fault ends", resourcesOf(runtime).monitors, ([monitor]) => monitor!.error === null)
    }),
  )

  it.live("apply the seeds that were refused for lack of them", () =>
    Effect.gen(function* () {
      const [plugins, seeds] = [yield* temporaryFolder, yield* temporaryFolder]
      const runtime = yield* startRuntime({ pluginDirectories: [plugins], reloadPlugins: true })
      let log = ""
      const logger = Logger.layer([Logger.make(({ message }) => void (log += String(message)))])
      yield* Effect.provide(followSeeds(seeds), [NodeServices.layer, Layer.succeedContext(runtime), logger])
      yield* writeFiles(seeds, { "sinks/s.json": { id: "s", module: "out", config: { probe: 0 } } })
      yield* waitUntil("the seed is refused", () => log.includes('no sink plugin is named "out"'))
      yield* writeFiles(plugins, FILES)
      yield* waitFor("the seed is applied", resourcesOf(runtime).sinks, ({ length }) => length === 1)
    }),
  )

  it.live.each([
    { kind: "sink", change: { "out.ts": sink("v2") }, next: "v2 a,2" },
    { kind: "source", change: { "in/field.ts": `export default "b"` }, next: "v1 b,2" },
  ])("replace a changed $kind after its deliveries have drained, and lose or repeat none", ({ change, next }) =>
    Effect.gen(function* () {
      const { options, probe, folder, deliverNext } = yield* setUp(["n", "m"])
      const runtime = yield* startRuntime(options)
      const { plugins, networks } = resourcesOf(runtime)
      const before = yield* plugins
      Object.assign(probe, { isHeld: true, newest: 1 })
      yield* waitUntil("both attempts have begun", () => probe.begun.length === 2)
      yield* writeFiles(folder, change)
      yield* waitFor("both networks drain", networks, (all) => all.every(({ state }) => state === "DRAINING"))
      probe.isHeld = false
      yield* waitFor("it is replaced", plugins, (reports) => reports !== before)
      yield* deliverNext
      assert.deepStrictEqual(probe.delivered, ["v1 a,1", "v1 a,1", next, next])
      assert.deepStrictEqual(probe.begun, probe.delivered)
    }),
  )

  it.live("keep running and are reported while their file is half copied, or removed but in use", () =>
    Effect.gen(function* () {
      const { options, probe, folder, deliverNext } = yield* setUp()
      const runtime = yield* startRuntime(options)
      const reported = (pattern: RegExp) =>
        waitFor(`${pattern}`, errorOf(runtime, "out"), (error) => pattern.test(error ?? ""))
      yield* writeFiles(folder, { "out.ts": sink("v2").slice(0, -30) })
      yield* reported(/SyntaxError.*out\.ts:\d+\); the previous version keeps running/s)
      yield* deliverNext
      rmSync(join(folder, "out.ts"))
      yield* reported(/removed.*still in use/)
      yield* deliverNext
      assert.deepStrictEqual(probe.delivered, ["v1 a,1", "v1 a,2"])
      yield* waitForCheckpoint(runtime, "n", 2)
      yield* resourcesOf(runtime).deleteMonitor("n")
      yield* resourcesOf(runtime).deleteSink("s")
      yield* waitFor("it is unloaded", errorOf(runtime, "out"), (error) => error === undefined)
    }),
  )

  it.live("hold deliveries back while a new version rejects the stored config", () =>
    Effect.gen(function* () {
      const { options, probe, folder, deliverNext } = yield* setUp()
      const runtime = yield* startRuntime(options)
      yield* writeFiles(folder, { "out.ts": sink("v2").replace("Effect.succeed", "typo") })
      yield* waitFor("the sink fails", resourcesOf(runtime).sinks, ([first]) => first?.state === "FAILED")
      probe.newest++
      yield* writeFiles(folder, { "out.ts": sink("v3") })
      yield* deliverNext
      assert.deepStrictEqual(probe.delivered, ["v3 a,1", "v3 a,2"])
    }),
  )
})

/** A plugin that imports its name. */
const namedBy = (from: string) => `import name from ${from}\n${sink("").replace('"out"', "name")}`

const open = (folder: string) => {
  const { load } = reloadableDirectory(folder, "60 seconds")
  return { load, names: Effect.map(load, (all) => all.map(({ plugin }) => ("reason" in plugin ? null : plugin.name))) }
}

describe("a plugin of several files", () => {
  it.live("is imported again when a shared, JSON, CommonJS or missing file changes, and only then", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const imported = (version: string) => ({
        "_shared/deep.ts": `export default "a${version}"`,
        "b/name.json": `"b${version}"`,
        "c/deep.cjs": `module.exports = "c${version}"`,
      })
      yield* writeFiles(folder, {
        ...imported("1"),
        "_shared/name.ts": `export { default } from "./deep.ts"`,
        "a/index.ts": namedBy(`"../_shared/name.ts"`),
        "b/index.ts": namedBy(`"./name.json" with { type: "json" }`),
        "c/index.ts": namedBy(`"./name.cjs"`),
        "c/name.cjs": `module.exports = require("./deep.cjs")`,
        "d/index.ts": namedBy(`"./name.ts"`),
        "e/index.ts": namedBy(`"some-package"`),
        "f/index.ts": sink(""),
      })
      const { load, names } = open(folder)
      assert.deepStrictEqual(yield* names, ["a1", "b1", "c1", null, null, "out"])
      const unchanged = (yield* load).at(-1)!.plugin
      yield* writeFiles(folder, {
        ...imported("22"),
        "d/name.ts": `export default "d"`,
        "e/node_modules/some-package/package.json": { exports: "./main.mjs" },
        "e/node_modules/some-package/main.mjs": `export default "e"`,
        "f/output.log": "not imported",
      })
      assert.deepStrictEqual(yield* names, ["a22", "b22", "c22", "d", "e", "out"])
      yield* writeFiles(folder, imported("333"))
      assert.deepStrictEqual(yield* names, ["a333", "b333", "c333", "d", "e", "out"])
      assert.strictEqual((yield* load).at(-1)!.plugin, unchanged)
    }),
  )

  it.live("follows the updates of a Kubernetes ConfigMap", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const { names } = open(folder)
      for (const file of ["a.ts", "_name.ts"]) symlinkSync(`..data/${file}`, join(folder, file))
      for (const name of ["first", "second"]) {
        yield* writeFiles(join(folder, `..${name}`), {
          "a.ts": namedBy(`"./_name.ts"`),
          "_name.ts": `export default "${name}"`,
        })
        symlinkSync(`..${name}`, join(folder, "..data_tmp"))
        renameSync(join(folder, "..data_tmp"), join(folder, "..data"))
        assert.deepStrictEqual(yield* names, [name])
      }
    }),
  )
})
