/* Programs and plugins that were written for 0.11.0 run unchanged. `npm run types` and the suite `tarball` compile them. */
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Blockwatcher, type HostSink, layerSqlite } from "blockwatcher"
import { Effect, Layer } from "effect"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { waitFor, waitUntil } from "../support/wait.ts"
import { startNode } from "./chain.ts"
import clock from "./recorded/d77f71e8/examples/readme/clock.ts"
import { recorded } from "./releases.ts"

const launch = Effect.fnUntraced(function* (file: string, env: Record<string, string> = {}) {
  return yield* launchNode(["--conditions=blockwatcher-source", file], { cwd: yield* temporaryFolder, env })
})

it.live("the first program of the README of 0.11.0 prints a match and its retraction", () =>
  Effect.gen(function* () {
    // The transfer in each block has the block's number as its value.
    const chain = [0]
    const node = yield* startNode(chain)
    const program = yield* launch(recorded("0.11.0", "examples/readme/stream.ts"), { RPC_URL: node.url })
    const { output } = program

    // The program starts at the newest block and does not say when it is ready, so the chain grows until it prints.
    const mine = Effect.sync(() => {
      assert.isFalse(program.hasEnded(), output.stdout + output.stderr)
      chain.push(chain.length)
      node.setChain(chain)
      return [...output.stdout.matchAll(/^match (\w+) (\d+)n$/gm)]
    })
    const matches = yield* waitFor("two matches are printed", Effect.delay(mine, 500), (all) => all.length >= 2)

    const [, id, block] = matches.at(-1)!
    const fork = [...chain, chain.length].map((number) => (number < Number(block) ? number : number + 1_000))
    node.setChain(fork)
    yield* program.waitUntil("the match is retracted", () => output.stdout.includes(`retracted ${id}\n`))
  }),
)

it.live("the plugin of the README of 0.11.0 has an event every second", () =>
  Effect.gen(function* () {
    const seconds: Array<unknown> = []
    const sink: HostSink = {
      id: "seconds",
      deliver: (item) => Effect.sync(() => item.type === "match" && seconds.push(item.event["second"])),
    }
    const start = Math.floor(Date.now() / 1000) - 10
    const resources = {
      networks: [{ id: "time", module: "clock", config: { start } }],
      monitors: [{ id: "ticks", network: "time", selector: {}, sinks: ["seconds"] }],
      sinks: [sink],
    }
    yield* Layer.build(Blockwatcher.layer({ storage: layerSqlite({ path: ":memory:" }), plugins: [clock], resources }))
    yield* waitUntil("three events are delivered", () => seconds.length >= 3)
    assert.deepStrictEqual(seconds.slice(0, 3), [start, start + 1, start + 2])
  }),
)

it.live("a program of 0.11.0 with arrays of plugins and explicit type arguments delivers each event to each sink", () =>
  Effect.gen(function* () {
    const { ended, output } = yield* launch(join(import.meta.dirname, "plugin-types/program.ts"))
    assert.strictEqual(yield* ended, 0, output.stdout + output.stderr)
    const ticks = ["clock 1", "counter 2", "second-counter 3"]
    const expected = ["printer", "hand-written"].flatMap((sink) => ticks.map((tick) => `${sink} ${tick}`))
    assert.includeMembers(output.stdout.split("\n"), expected)
  }),
)
