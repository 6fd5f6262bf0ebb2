import { readdirSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../support/process.ts"

const SEEDS = {
  "seeds/networks/eth.json": { id: "eth", module: "evm-rpc", config: { chain_id: 1, url: "env:RPC_URL" } },
  "seeds/lists/customers.txt": addressOf(2),
  "seeds/monitors/bursts.json": {
    id: "bursts",
    network: "eth",
    selector: { kind: "event", address: addressOf(1), event: TRANSFER, args: { to: { list: "customers" } } },
    predicate: "args.value % 2 == 1",
    gate: { type: "threshold", count: 2, window_ms: 60_000, by: "args.to" },
    sinks: [],
  },
}

const TEST = `- name: two payments in a minute
  monitor: bursts
  events:
    - { at: 0s, args: { to: "${addressOf(2)}", value: "9" }, expect: none }
    - { at: 30s, args: { to: ${addressOf(2)}, value: 1000000000000000001 }, expect: match, message: 2 transfers }
`

const run = Effect.fnUntraced(function* (tests: Record<string, string>, args = ["test", "seeds"], env = {}) {
  const cwd = yield* temporaryFolder
  yield* writeFiles(cwd, SEEDS)
  yield* writeFiles(join(cwd, "seeds/tests"), tests)
  const program = yield* launchNode([BIN, ...args], { cwd, env })
  const code = yield* program.ended
  assert.deepStrictEqual(readdirSync(cwd), ["seeds"])
  return { code, ...program.output }
})

describe("blockwatcher test", () => {
  it.live("needs no node, secret or database, and reads large numbers exactly", () =>
    Effect.gen(function* () {
      const json = `{ "$schema": "x", "name": "odd", "monitor": "bursts",
        "events": [{ "args": { "value": 1 } }, { "args": { "value": 1000000000000000001 }, "expect": "match" }] }`
      const env = { BLOCKWATCHER_SEEDS_DIR: "seeds", BLOCKWATCHER_API_TOKEN: "file:missing" }
      assert.deepStrictEqual(yield* run({ "a.yaml": TEST, "more/b.json": json, "README.md": "" }, ["test"], env), {
        code: 0,
        stdout: "ok   two payments in a minute\nok   odd\n\n2 tests passed.\n",
        stderr: "",
      })
    }),
  )

  it.live("names the file and line of each failure, and goes on", () =>
    Effect.gen(function* () {
      const { code, stdout, stderr } = yield* run(
        {
          "a.yaml": TEST.replace("30s", "61s"),
          "b.yaml": TEST.replace("bursts", "burst"),
          "c.yaml": TEST.replace("value", "vlue"),
          "d.yaml": TEST.replace('"9"', "9.0000000000000000001"),
          "e.yaml": "# nothing\n",
          "f.json": '{ "monitor": "bursts", "events": [],\n"events": [] }',
          "g.yaml": TEST,
          "h.yam": TEST,
        },
        ["test", "seeds/tests"],
      )
      for (const line of [
        /tests.a.yaml: events.1: expected match, but got none. The gate holds it: 1 of 2 hits.*line 5/,
        /b.yaml: monitor: .*"burst" does not exist; there are "bursts".*line 2/,
        /c.yaml: events.0.args.vlue: .*did you mean "value".*line 4/,
        /d.yaml: events.0.args.value: .*not a whole number.*line 4/,
        /e.yaml: expected a test/,
        /f.json: .*repeated.*line 2/,
      ])
        assert.match(stdout, line)
      assert.match(stderr, /h.yam is ignored[^]*6 tests failed, 1 passed/)
      assert.strictEqual(code, 1)
    }),
  )

  it.live("names a directory of plugins that does not exist", () =>
    Effect.gen(function* () {
      const { code, stderr } = yield* run({ "a.yaml": TEST }, ["test", "seeds"], { BLOCKWATCHER_PLUGINS_DIR: "none" })
      assert.include(stderr, 'BLOCKWATCHER_PLUGINS_DIR is "none": expected a directory that exists')
      assert.strictEqual(code, 1)
    }),
  )

  it.live("fails without tests", () =>
    Effect.gen(function* () {
      const { code, stderr } = yield* run({})
      assert.include(stderr, "there are no tests in seeds/tests")
      assert.strictEqual(code, 1)
    }),
  )

  it.live("has a folder that the seed loader leaves alone", () =>
    Effect.gen(function* () {
      const { url } = yield* simulatedNode(new SimulatedChain())
      const env = { BLOCKWATCHER_SEEDS_DIR: "seeds", RPC_URL: url }
      const { code, stdout, stderr } = yield* run({ "a.yaml": TEST }, ["check"], env)
      assert.notInclude(stdout + stderr, "tests")
      assert.strictEqual(code, 0)
    }),
  )
})
