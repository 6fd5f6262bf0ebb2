import { realpathSync } from "node:fs"
import { join } from "node:path"
import { it } from "@effect/vitest"
import { Effect, Latch, Logger } from "effect"
import type { Resources } from "../../../core/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { startNode } from "../../released/chain.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { monitorOf, resourceOf, sourceWith } from "./untyped.ts"

const fileOf = (plugin: string) => `import { Schema } from "effect"
import { BlocksPlugin } from "blockwatcher/plugin/blocks"
import { DestinationPlugin } from "blockwatcher/plugin/destination"
import { evmFunction } from "blockwatcher/plugins/evm-rpc"
import { sinkWith, sourceWith } from "${new URL("untyped.ts", import.meta.url)}"
const bug = async () => (await undefined).total
export default ${plugin}`

type Use = (resources: Resources["Service"], url: string) => ReadonlyArray<Effect.Effect<unknown, unknown>>

const deliver: Use = ({ putSink, putMonitor }) => [putSink(resourceOf("mine")), putMonitor(monitorOf("steady", "mine"))]
const read: Use = ({ putNetwork, putMonitor }) => [putNetwork(resourceOf("mine")), putMonitor(monitorOf("mine"))]

it.live.each<readonly [string, string, Use]>([
  ["make", 'sinkWith("mine", {}, { make: bug })', deliver],
  ["deliver", 'sinkWith("mine", { deliver: bug })', deliver],
  ["check", 'sinkWith("mine", { check: bug })', (all, url) => [...deliver(all, url), all.checkSink("mine")]],
  ["start", 'sourceWith("mine", { start: bug })', read],
  ["run", 'sourceWith("mine", { run: bug })', read],
  [
    "scan",
    'sourceWith("mine", { async *scan() { await bug() } })',
    (all, url) => [...read(all, url), all.testMonitor(monitorOf("mine"), 1)],
  ],
  ["recognise", 'sourceWith("mine", {}, { recognise: bug })', (all, url) => [all.recogniseNode("mine", url)]],
  [
    "a destination's post",
    'DestinationPlugin.make({ name: "mine", config: Schema.Struct({}), make: async () => ({ address: "a", post: bug }) })',
    deliver,
  ],
  [
    "a read of blocks",
    `BlocksPlugin.make({ name: "mine", fields: {}, blockMs: 1, confirmations: 0, ping: "eth_chainId",
      identify: async () => 1, latest: bug, block: bug })`,
    (all, url) => [
      all.putNetwork({ ...resourceOf("mine"), config: { chain: 1, urls: [url] } }),
      all.putMonitor(monitorOf("mine")),
    ],
  ],
  [
    "a function",
    'evmFunction({ signature: "function mine() returns (bool)", run: bug })',
    (all, url) => [
      all.putNetwork({
        id: "eth",
        module: "evm-rpc",
        config: { chain_id: 31337, urls: [url], start: 1, confirmations: 0 },
      }),
      all.putMonitor({
        ...monitorOf("eth"),
        selector: { kind: "state", every: 1, reads: { mine: { plugin: "mine" } } },
      }),
    ],
  ],
])("the log names the file and line of a TypeError in $0", ([, plugin, use]) => {
  const log: Array<string> = []
  return Effect.gen(function* () {
    const folder = realpathSync(yield* temporaryFolder)
    yield* writeFiles(folder, { "my plugin.mjs": fileOf(plugin) })
    const isDefined = yield* Latch.make()
    const runtime = yield* startRuntime({
      plugins: [evmRpc, sourceWith("steady", {})],
      pluginDirectories: [folder],
      reloadPlugins: true,
      startAfter: isDefined.await,
      resources: { networks: [resourceOf("steady")] },
    })
    yield* Effect.ignore(Effect.all(use(resourcesOf(runtime), (yield* startNode([1, 2])).url)))
    yield* isDefined.open
    const expected = `(reading 'total') (${join(folder, "my plugin.mjs")}:6)`
    yield* waitFor("the place is logged", Effect.succeed(log), () => log.some((line) => line.includes(expected)))
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([Logger.make(({ message }) => log.push(String(message)))])))
})
