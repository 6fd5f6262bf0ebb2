import { rmSync } from "node:fs"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Record } from "effect"
import { MAX_DEFINITION_BYTES } from "../../core/model/resource.ts"
import log from "../../plugins/sinks/log/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { followSeeds } from "../../server/seeds.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"

type Files = Readonly<Record<string, string>>

const network = (confirmations?: number) =>
  JSON.stringify({ id: "net", module: "evm-rpc", config: { chain_id: 1, url: "NODE", confirmations } })
const ledger = (confirmations?: number) => JSON.stringify({ id: "ledger", module: "log", config: {}, confirmations })
const monitor = (id: string, enabled = true) =>
  JSON.stringify({ id, network: "net", selector: { kind: "block" }, sinks: ["ledger"], enabled })
const tooLarge = (text: string) => text.padEnd(MAX_DEFINITION_BYTES + 1)

const SLIP = { "monitors/draft.yaml": "id: [" }
const AT_NETWORK = { "networks/net.json": network(12), "sinks/ledger.yaml": ledger() }
const IN_JSON = { "networks/net.json": network(12), "sinks/ledger.json": ledger() }

/** Starts with some files, and returns how a later start with others ends, with the definitions before and after that. */
const deploy = Effect.fnUntraced(function* (first: Files, second: Files) {
  const directory = yield* temporaryFolder
  const { url } = yield* simulatedNode(new SimulatedChain().mine(20))
  const runtime = yield* startRuntime({ plugins: [evmRpc, log], startAfter: Effect.never })
  const startWith = Effect.fnUntraced(function* (files: Files) {
    rmSync(directory, { recursive: true })
    yield* writeFiles(
      directory,
      Record.map(files, (text) => text.replace("NODE", url)),
    )
    yield* Effect.provide(followSeeds(directory), Layer.merge(NodeServices.layer, Layer.succeedContext(runtime)))
  }, Effect.scoped)
  const { exportSeeds } = resourcesOf(runtime)
  const before = yield* Effect.andThen(startWith(first), exportSeeds)
  const refusal = yield* Effect.match(startWith({ ...second, ...SLIP }), {
    onFailure: ({ message }) => message,
    onSuccess: () => null,
  })
  return { refusal, before, after: yield* exportSeeds }
})

const HALVES: Readonly<Record<string, readonly [Files, Files]>> = {
  "a wait moves to a sink in YAML": [AT_NETWORK, { "networks/net.json": network(0), "sinks/ledger.yaml": ledger(12) }],
  "that sink's file has a slip too": [AT_NETWORK, { "networks/net.json": network(0), "sinks/ledger.yaml": "id: [" }],
  "that sink's file is new, and has a slip": [
    IN_JSON,
    { "networks/net.json": network(0), "sinks/new.yaml": "id: [ledger\nconfirmations: 12" },
  ],
  "that sink's old file is left": [
    IN_JSON,
    { ...IN_JSON, "networks/net.json": network(0), "sinks/ledger.yaml": ledger(12) },
  ],
  "a wait returns to the default of a network in YAML": [
    { "networks/net.yaml": network(0), "sinks/ledger.json": ledger(12) },
    { "networks/net.yaml": network(), "sinks/ledger.json": ledger() },
  ],
  "a new network feeds a sink that gets its wait in YAML": [
    { "sinks/ledger.yaml": ledger() },
    { "networks/net.json": network(0), "monitors/m.json": monitor("m"), "sinks/ledger.yaml": ledger(12) },
  ],
  "that sink's file cannot be read": [
    { "sinks/ledger.yaml": ledger() },
    { "networks/net.json": network(0), "monitors/m.json": monitor("m"), "sinks/ledger.yaml": tooLarge(ledger(12)) },
  ],
  "a new file that cannot be read may hold the wait": [
    IN_JSON,
    { "networks/net.json": network(0), "sinks/new.yaml": tooLarge(ledger(12)) },
  ],
  "a monitor gives way to one in YAML": [
    { ...IN_JSON, "monitors/m.json": monitor("m") },
    { ...IN_JSON, "monitors/m.json": monitor("m", false), "monitors/next.yaml": monitor("next") },
  ],
}

describe("a start with only the .json seeds", () => {
  it.live.each(Object.keys(HALVES))("is refused if %s", (name) =>
    Effect.gen(function* () {
      const { refusal, before, after } = yield* deploy(...HALVES[name]!)
      assert.deepStrictEqual(after, before)
      assert.match(refusal!, /draft\.yaml: invalid YAML[^]*not applied alone, because .*\.yaml/)
    }),
  )

  it.live("changes a wait beside unrelated drafts", () =>
    Effect.gen(function* () {
      const drafts = { "sinks/draft.yaml": "id: other\nmodule: log\nconfirmations: 3", "sinks/empty.yaml": "" }
      const { refusal, before, after } = yield* deploy(AT_NETWORK, {
        ...AT_NETWORK,
        ...drafts,
        "networks/net.json": network(6),
      })
      assert.isNull(refusal)
      assert.notDeepEqual(after, before)
    }),
  )

  it.live("goes on as before if only the YAML has changed", () =>
    Effect.gen(function* () {
      const { refusal, before, after } = yield* deploy(AT_NETWORK, { ...AT_NETWORK, "sinks/ledger.yaml": ledger(12) })
      assert.deepStrictEqual([refusal, after], [null, before])
    }),
  )
})
