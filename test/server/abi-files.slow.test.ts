import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { Seeds } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { readMonitorFile } from "../../server/cli/commands/backtest/monitor-file.ts"
import { checkSeeds, followSeeds, readSeeds } from "../../server/seeds.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { waitFor } from "../support/wait.ts"

const abiOf = (name: string) => [{ type: "event", name, inputs: [{ name: "assets", type: "uint256" }] }]
const ABI = abiOf("Withdrawn")

const monitor = (file: string) => ({
  id: "vault",
  network: "local",
  sinks: [],
  selector: { kind: "event", abi: { file } },
})

const setUp = Effect.fnUntraced(function* (files: Readonly<Record<string, unknown>>) {
  const directory = yield* temporaryFolder
  const config = { chain_id: 31337, url: (yield* startReceiver()).origin, abi_services: false }
  yield* writeFiles(directory, { "networks/local.json": { id: "local", module: "evm-rpc", config }, ...files })
  const runtime = yield* startRuntime({ plugins: [evmRpc] })
  const warnings: Array<string> = []
  const logger = Logger.make(({ message, logLevel }) => void (logLevel !== "Info" && warnings.push(String(message))))
  const provide = Effect.provide(
    Layer.mergeAll(NodeServices.layer, Layer.succeedContext(runtime), Logger.layer([logger])),
  )
  const resources = resourcesOf(runtime)
  const stored = Effect.map(resources.monitors, ([one]) => one?.selector["abi"])
  return { directory, runtime, resources, warnings, provide, stored }
})

describe("an ABI file", () => {
  it.live.each([
    ["a bare ABI", "out/Vault.json", ABI],
    ["Foundry's artifact", "out/Vault.sol/Vault.json", { abi: ABI, bytecode: { object: "0x60" } }],
    [
      "Hardhat's, next to the seed",
      "monitors/Vault.json",
      { _format: "hh-sol-artifact-1", abi: ABI, bytecode: "0x60" },
    ],
    ["Etherscan's getabi", "Vault.json", { status: "1", result: JSON.stringify(ABI) }],
    ["Etherscan's getsourcecode", "Vault.json", { status: "1", result: [{ ABI: JSON.stringify(ABI) }] }],
    ["one with a byte order mark", "Vault.abi", `\uFEFF${JSON.stringify(ABI)}\r\n`],
  ] as const)("is copied into the monitor: %s", ([, path, content]) =>
    Effect.gen(function* () {
      const { directory, provide, stored, warnings } = yield* setUp({
        "monitors/v.json": monitor(path),
        [path]: content,
      })
      yield* provide(checkSeeds(directory))
      assert.deepStrictEqual(yield* stored, ABI)
      assert.notInclude(warnings.join(), path.split("/").at(-1)!)
      assert.notMatch(warnings.join(), /is not read|is ignored/)
    }),
  )

  it.live("changes its seed when the ABI changes, but not when only the bytecode does", () =>
    Effect.gen(function* () {
      const files = { "monitors/v.json": monitor("out/Vault.json"), "out/Vault.json": { abi: ABI, bytecode: "0x01" } }
      const { directory, runtime, provide, stored } = yield* setUp(files)
      yield* provide(followSeeds(directory))
      yield* writeFiles(directory, { "out/Vault.json": { abi: ABI, bytecode: "0x02" } })
      assert.strictEqual(yield* Context.get(runtime, Seeds).check(yield* provide(readSeeds(directory))), 0)
      for (const name of ["Deposited", "Lost"]) {
        yield* writeFiles(directory, { "out/Vault.json": { abi: abiOf(name) } })
        yield* waitFor("the new ABI is stored", stored, (abi) => JSON.stringify(abi).includes(name))
      }
    }),
  )

  it.live.each([
    ["out/Missing.json", {}, /"out\/Missing.json" does not exist: looked for .*relative to the seeds directory/],
    ["monitors/v.yaml", {}, /holds no ABI/],
    ["out", { "out/Vault.json": ABI }, /"out" is not a file/],
    [".env", { ".env": "KEY=hunter2hunter2" }, /".env" holds no ABI/],
    ["empty.json", { "empty.json": "" }, /"empty.json" holds invalid JSON/],
    ["Vault.dbg.json", { "Vault.dbg.json": { buildInfo: "hunter2hunter2" } }, /holds no ABI/],
    ["no.json", { "no.json": { status: "0", result: "Contract source code not verified" } }, /holds no ABI/],
    ["typo.json", { "typo.json": [...ABI, { type: "Event", name: "Lost" }] }, /unknown type in item 2/],
    ["calls.json", { "calls.json": ["function pause()"] }, /selector.abi: it has no event/],
  ] as const)("that is wrong is reported once, with its place: %s", ([path, files, expected]) =>
    Effect.gen(function* () {
      const { directory, provide, stored } = yield* setUp({ "monitors/v.yaml": monitor(path), ...files })
      const { message } = yield* Effect.flip(provide(checkSeeds(directory)))
      assert.match(message, expected)
      assert.match(message, /^.*\n {2}monitors\/v\.yaml.*\(line 1, column \d+\)$/)
      assert.notInclude(message, "hunter2")
      assert.isUndefined(yield* stored)
    }),
  )

  it.live("is found by a backtest of the monitor's file, and refused by the API", () =>
    Effect.gen(function* () {
      const { directory, resources, provide } = yield* setUp({ "monitors/v.json": monitor("a.json"), "a.json": ABI })
      const seeds = yield* provide(readMonitorFile(join(directory, "monitors/v.json"), null))
      assert.deepStrictEqual(seeds![0]!.input["selector"], { kind: "event", abi: ABI })
      yield* provide(checkSeeds(directory))
      const { message } = yield* Effect.flip(resources.putMonitor(monitor(join(directory, "a.json"))))
      assert.include(message, "selector.abi: only a seed file of a server can name a file")
    }),
  )
})
