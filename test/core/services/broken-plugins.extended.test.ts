import { rmSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { faults } from "../../../core/index.ts"
import { reloadableDirectory } from "../../../core/plugin/loader.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { databaseFile, type Runtime, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"

const IMPORTS = `import { Effect, Schema } from "effect"
import { endOf, SinkPlugin, SourcePlugin } from "blockwatcher/plugin"`

const SINK = `${IMPORTS}
export default SinkPlugin.make({ name: "csv", config: Schema.Struct({}),
  make: () => Effect.succeed({ timeoutMs: 1000, deliver: () => Effect.void }) })`

const SOURCE = `${IMPORTS}
export default SourcePlugin.make({ name: "ticks", config: Schema.Struct({}), selector: Schema.Struct({}),
  describe: () => ({ fields: { kind: "record", fields: { tick: { kind: "number" } } }, identity: ["tick"] }),
  make: () => Effect.succeed({ start: Effect.succeed(endOf(0)), run: () => Effect.never }) })`

/** The file of the source does not have the name of its plugin. */
const FILES = { "csv.ts": SINK, "my-source.ts": SOURCE }

const resources = {
  networks: [{ id: "n", module: "ticks", config: {} }],
  monitors: [{ id: "m", network: "n", selector: {}, sinks: ["s"] }],
  sinks: [{ id: "s", module: "csv", config: {} }],
}

const waitForFault = (runtime: Runtime, cause: string, text: RegExp) =>
  waitFor(`${cause} with ${text}`, Effect.provide(faults, runtime), (all) =>
    all.some((fault) => fault.cause === cause && text.test(fault.text)),
  )

const waitForNoFault = (runtime: Runtime) =>
  waitFor("no fault is left", Effect.provide(faults, runtime), ({ length }) => length === 0)

const withOwnMetrics = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provideService(test, Metric.MetricRegistry, new Map())

describe.concurrent("a plugin that does not load", () => {
  it.live.each([
    { file: "csv.ts", code: SINK.slice(0, -9), cause: "sink_failed", error: /SyntaxError.*csv\.ts:\d/s },
    { file: "csv.ts", code: "export const sink = 1", cause: "sink_failed", error: /no default export/ },
    { file: "my-source.ts", code: 'throw new Error("no key")', cause: "network_failed", error: /Error: no key/ },
  ])("is a fault with $error before and after a restart, until it is corrected", ({ file, code, cause, error }) =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const options = { pluginDirectories: [folder], reloadPlugins: true, path: yield* databaseFile }
      yield* writeFiles(folder, FILES)
      yield* Effect.gen(function* () {
        const first = yield* startRuntime({ ...options, resources })
        yield* writeFiles(folder, { [file]: code })
        yield* waitForFault(first, "plugin_not_loaded", error)
      }).pipe(Effect.scoped)
      const refusal = yield* Effect.flip(Effect.scoped(startRuntime({ pluginDirectories: [folder], resources })))
      assert.match(refusal.message, error)
      const second = yield* startRuntime(options)
      yield* waitForFault(second, "plugin_not_loaded", error)
      yield* waitForFault(second, cause, error)
      yield* writeFiles(folder, FILES)
      yield* waitForNoFault(second)
    }).pipe(withOwnMetrics),
  )

  it.live("has a fault of its own, whatever its kind, which ends when its file is removed", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const broken = { "worth.ts": "export default (", "debt.ts": "export default 1" }
      yield* writeFiles(folder, broken)
      const runtime = yield* startRuntime({ pluginDirectories: [folder], reloadPlugins: true })
      const paths = Object.keys(broken).map((file) => join(folder, file))
      assert.sameMembers(
        (yield* Effect.provide(faults, runtime)).map(({ subject }) => subject),
        paths,
      )
      for (const path of paths) rmSync(path)
      yield* waitForNoFault(runtime)
    }).pipe(withOwnMetrics),
  )

  it.live.each([
    { form: "main", manifest: { main: "lib/main.mjs" } },
    { form: "exports", manifest: { exports: "./lib/main.mjs" } },
    { form: "a subpath", manifest: { exports: { "./sync": "./lib/main.mjs" } }, subpath: "/sync" },
    { form: "another index", manifest: { exports: "./lib/main.mjs" }, more: { "index.js": "" } },
  ])("loads or says to restart once its package with $form is installed", ({ manifest, subpath = "", more }) =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const code = `import { row } from "rows${subpath}"\n${SINK}`
      const { load } = reloadableDirectory(folder, "60 seconds")
      const outcome = Effect.map(load, ([entry]) => ("reason" in entry!.plugin ? entry!.plugin.reason : "loaded"))
      yield* writeFiles(folder, { "csv.ts": code, "node_modules/other/index.js": "" })
      assert.include(yield* outcome, "Cannot find package 'rows'")
      const installed = { "package.json": manifest, "lib/main.mjs": "export const row = 1", ...more }
      yield* writeFiles(join(folder, "node_modules/rows"), installed)
      yield* writeFiles(folder, { "csv.ts": `${code}\n` })
      assert.match(yield* outcome, /^loaded$|restart/)
      yield* writeFiles(folder, { "csv.ts": SINK })
      assert.strictEqual(yield* outcome, "loaded")
      yield* writeFiles(folder, { "csv.ts": 'import "./_own.ts"' })
      assert.notInclude(yield* outcome, "restart")
    }),
  )
})
