import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, FileSystem, Layer } from "effect"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { followSeeds, readSeeds } from "../../server/seeds.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { messagesAt } from "../support/resetting-receiver.ts"
import { databaseFile, startRuntime } from "../support/runtime.ts"
import { waitUntil } from "../support/wait.ts"

type Files = Readonly<Record<string, string>>

const network = (confirmations?: number) =>
  JSON.stringify({ id: "net", module: "evm-rpc", config: { chain_id: 1, url: "NODE", confirmations } })
const ledger = (confirmations?: number) => JSON.stringify({ id: "ledger", module: "log", config: {}, confirmations })

const IN_JSON = { "networks/net.json": network(12), "sinks/ledger.json": ledger() }

it.live("seeds that are replaced while they are read are not mixed", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryFolder
    yield* writeFiles(directory, { "networks/net.json": network(0), "sinks/ledger.json": ledger(12) })
    const real = yield* FileSystem.FileSystem
    const replaceOnce = yield* Effect.cached(writeFiles(directory, IN_JSON))
    const readFile = (path: string) => Effect.tap(real.readFile(path), replaceOnce)
    const files = yield* readSeeds(directory).pipe(
      Effect.provideService(FileSystem.FileSystem, { ...real, readFile }),
      Effect.provideContext(yield* startRuntime({ plugins: [] })),
    )
    assert.deepStrictEqual(Object.fromEntries(files.map(({ path, text }) => [path, text])), IN_JSON)
  }).pipe(Effect.provide(NodeServices.layer)),
)

it.live("every payment arrives if a token moves to a broken file, which is mended after a restart", () =>
  Effect.gen(function* () {
    const [directory, path, receiver] = [yield* temporaryFolder, yield* databaseFile, yield* startReceiver()]
    const chain = new SimulatedChain()
    const { url } = yield* simulatedNode(chain)
    const pay = (blocks: number) => chain.mine(blocks, (block) => [1, 2].map((token) => transfer(token, 3, 4, block)))
    const paid = () => messagesAt(receiver.requests, "/ledger").filter(({ type }) => type === "match").length
    const monitorOf = (id: string, ...held: Array<number>) => {
      const selector = { kind: "event", address: held.map((token) => addressOf(token)), event: TRANSFER }
      return JSON.stringify({ id, network: "net", selector, sinks: ["ledger"] })
    }
    const runWith = Effect.fnUntraced(function* (files: Files, payments: number) {
      yield* writeFiles(directory, files)
      const seeded = yield* Deferred.make<void>()
      const runtime = yield* startRuntime({ path, plugins: [evmRpc, webhook], startAfter: Deferred.await(seeded) })
      yield* Effect.provide(followSeeds(directory), Layer.merge(NodeServices.layer, Layer.succeedContext(runtime)))
      yield* Deferred.succeed(seeded, undefined)
      yield* waitForCheckpoint(runtime, "net", chain.head.number)
      yield* waitUntil(`${payments} payments have arrived`, () => paid() >= payments)
    }, Effect.scoped)

    yield* writeFiles(directory, {
      "networks/net.json": { id: "net", module: "evm-rpc", config: { chain_id: 1, url, confirmations: 0, start: 1 } },
      "sinks/ledger.json": { id: "ledger", module: "webhook", config: { url: `${receiver.origin}/ledger` } },
    })
    pay(20)
    yield* runWith({ "monitors/first.json": monitorOf("first", 1, 2) }, 40)
    pay(12)
    const second = monitorOf("second", 2)
    yield* Effect.ignore(
      runWith({ "monitors/first.json": monitorOf("first", 1), "monitors/second.yaml": `[${second}` }, 40),
    )
    pay(12)
    yield* runWith({ "monitors/second.yaml": second }, 88)
    assert.strictEqual(paid(), 88)
  }),
)
