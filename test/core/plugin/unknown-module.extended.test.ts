import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { assertMonitor, defineSink } from "../../../core/index.ts"
import log from "../../../plugins/sinks/log/index.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { run } from "../../support/setup.ts"

const refusalOf = (options: Parameters<typeof startRuntime>[0]) =>
  Effect.map(Effect.flip(startRuntime(options)), String)

describe("the error for an unknown module", () => {
  it.live("tells a program about the option plugins and defineNetwork", () =>
    Effect.gen(function* () {
      const message = yield* refusalOf({ resources: { networks: [{ id: "eth", module: "evm-rpc", config: {} }] } })
      assert.include(message, 'no source plugin is named "evm-rpc"')
      assert.include(message, "the option `plugins`")
      assert.include(message, "defineNetwork")
      assert.notInclude(message, "BLOCKWATCHER_PLUGINS_DIR")
    }),
  )

  it.live("tells a program about the option plugins and defineSink", () =>
    Effect.gen(function* () {
      const { putSink } = resourcesOf(yield* startRuntime({}))
      const { message } = yield* Effect.flip(putSink({ id: "shop", module: "webhook", config: {} }))
      assert.include(message, 'no sink plugin is named "webhook"')
      assert.include(message, "the option `plugins`")
      assert.include(message, "defineSink")
    }),
  )

  it.live("explains a typed definition that has lost its plugin, because its config was replaced", () =>
    Effect.gen(function* () {
      const printer = defineSink({ id: "printer", module: log, config: {} })
      const changed = { ...printer, config: { format: "message" } }
      assert.include(yield* refusalOf({ resources: { sinks: [changed] } }), "unless you replace its config")
      // The first advice works for such a definition too.
      yield* startRuntime({ plugins: [log], resources: { sinks: [changed] } })
    }),
  )

  it("tells a caller of assertMonitor about its option plugins", async () => {
    const monitor = { id: "floods", network: "rhine", selector: {} }
    const message = await assertMonitor({
      monitor,
      network: { module: "gauges" },
      events: [{ expect: "match" }],
    }).catch(String)
    assert.match(String(message), /no source plugin is named "gauges".*the option `plugins`/)
  })

  it.live("says that a stored function sink needs its function, and not a plugin", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      yield* Effect.scoped(startRuntime({ path, resources: { sinks: [{ id: "mine", deliver: () => Effect.void }] } }))

      const [sink] = yield* resourcesOf(yield* startRuntime({ path })).sinks
      assert.include(sink!.error, "function sink")
      assert.include(sink!.error, "`resources.sinks`")
      assert.notInclude(sink!.error, "`plugins`")
    }),
  )

  it.live("tells a user of the command about the plugins directory, and names the built-in modules", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, { "seeds/networks/eth.json": { id: "eth", module: "evm-rcp", config: {} } })
      const { code, text } = yield* run(folder, "check", "seeds", "--no-secrets")
      assert.notStrictEqual(code, 0)
      assert.match(text, /no source plugin is named "evm-rcp"; there are: .*evm-rpc/)
      assert.include(text, "BLOCKWATCHER_PLUGINS_DIR")
      assert.notMatch(text, /`plugins`|defineNetwork/)
    }),
  )
})
