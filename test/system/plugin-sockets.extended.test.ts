import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphqlData } from "../support/graphql.ts"
import { freePort } from "../support/free-port.ts"
import { startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { waitFor } from "../support/wait.ts"

const pluginWith = (port: number) => `import { connect } from "node:net"
import { Schema } from "effect"
import { SinkPlugin } from "blockwatcher/plugin"

export default SinkPlugin.make({
  name: "deaf",
  config: Schema.Struct({}),
  make: async () => {
    connect(${port}, "127.0.0.1")
    return { timeoutMs: 1000, deliver: async () => {} }
  },
})
`

it.live("the fault of a plugin's socket that fails without a listener says that it cannot name the plugin", () =>
  Effect.gen(function* () {
    const folder = yield* temporaryFolder
    yield* writeFiles(folder, {
      "plugins/deaf.js": pluginWith(yield* Effect.promise(freePort)),
      "seeds/sinks/deaf.json": { id: "deaf", module: "deaf", config: {} },
    })
    const { url } = yield* startServe({
      DATABASE_URL: `sqlite:${folder}/rows.db`,
      SEEDS_DIR: `${folder}/seeds`,
      PLUGINS_DIR: `${folder}/plugins`,
    })
    const faults = Effect.promise(async () => JSON.stringify(await graphqlData(url, "{ faults { cause text } }")))
    const shown = yield* waitFor("the fault shows", faults, (text) => text.includes("plugin_uncaught"))
    assert.match(shown, /ECONNREFUSED; the server cannot tell which plugin/)
  }),
)
