import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Result } from "effect"
import { faults } from "../../../core/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { survey } from "../../../server/cli/commands/watch/survey.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { ownMetrics, transfersOf } from "../../plugins/sources/evm-rpc/following/head-first/follower.ts"
import { networkNow, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { tickUntil } from "../../support/test-clock.ts"
import { waitFor } from "../../support/wait.ts"

const ADDRESS = addressOf(3)
const MONITOR = { id: "paid", network: "net", selector: transfersOf(1), sinks: [] }

const setUp = Effect.fnUntraced(function* (keys = {}) {
  const chain = new SimulatedChain({ state: ({ kind }) => (kind === "call" ? null : 0n) }).mine(300)
  const node = yield* simulatedNode(chain)
  node.misbehave({
    name: "code",
    says: "has a contract at every address",
    answer: ({ method }, _view, answer) => (method === "eth_getCode" ? { result: "0x00" } : answer()),
  })
  const config = { chain_id: 1, url: node.url, confirmations: 0, abi_services: false, ...keys }
  const networks = [{ id: "net", module: "evm-rpc", config }]
  const runtime = yield* startRuntime({ plugins: [evmRpc], resources: { networks } })
  return { chain, node, runtime, resources: resourcesOf(runtime) }
})

describe("a head that is replaced", () => {
  it.live.each([1, 2, 3])("changes no inspection, at whichever call %i blocks replace two", (length) =>
    Effect.gen(function* () {
      const { chain, node, resources } = yield* setUp()
      const inspect = Effect.map(resources.inspectAddress("net", ADDRESS), ({ outline }) => outline)
      const expected = yield* inspect
      for (let at = 0, calls = 1; at < calls; at++) {
        calls = 0
        node.fault = () => void (calls++ === at && chain.reorg(2, { length }))
        assert.strictEqual(yield* inspect, expected)
      }
    }),
  )

  it.live("does not fail a start", () =>
    Effect.gen(function* () {
      const { chain, node, runtime, resources } = yield* setUp()
      let heads = 0
      node.fault = (_method, [tag]) => void (tag === "latest" && ++heads === 2 && chain.reorg(1, { length: 1 }))
      yield* resources.putMonitor(MONITOR)
      const shown = yield* waitFor("it has started", networkNow(runtime, "net"), ({ head }) => head !== null)
      assert.deepInclude(shown, { error: null, warning: null })
    }),
  )

  it.live("is not taken for a lack of traces", () =>
    Effect.gen(function* () {
      const { node, resources } = yield* setUp()
      const errors: Record<string, { code: number; message: string }> = {
        debug_traceBlockByHash: { code: -32_000, message: "block 0x12 not found" },
        debug_traceTransaction: { code: -32_000, message: "transaction not found" },
        trace_block: { code: -32_601, message: "the method trace_block does not exist/is not available" },
      }
      node.fault = (method) =>
        method === "debug_traceBlockByNumber" ? { result: [] } : errors[method] && { error: errors[method] }
      assert.notInclude((yield* resources.recogniseNode("evm-rpc", node.url)).limits!.join(), "no traces")
    }),
  )
})

describe("the remedy names the node's setting", () => {
  it.live.each([
    { status: 403, body: "invalid host specified\n", setting: "--http.vhosts" },
    { status: 403, body: '{"message":"Host not authorized."}', setting: "--host-allowlist" },
  ])("$setting, and no key", ({ setting, ...http }) =>
    Effect.gen(function* () {
      const { node, runtime, resources } = yield* setUp()
      node.fault = () => ({ http })
      const { message } = yield* Effect.flip(resources.recogniseNode("evm-rpc", node.url))
      assert.include(message, setting)
      yield* Effect.forkChild(resources.putMonitor(MONITOR))
      const shown = Effect.map(Effect.provideContext(faults, runtime), (all) => JSON.stringify(all))
      const fault = yield* waitFor("a fault names it", shown, (text) => text.includes(setting))
      assert.notMatch(message + fault, /key/)
    }).pipe(ownMetrics),
  )

  it.live("for a geth without traces", () =>
    Effect.gen(function* () {
      const { node, resources } = yield* setUp()
      node.fault = (method) => {
        if (method === "web3_clientVersion") return { result: "Geth/v1.17.5-stable" }
        const error = { code: -32_601, message: `the method ${method} does not exist/is not available` }
        return method.includes("trace") ? { error } : undefined
      }
      assert.match((yield* resources.recogniseNode("evm-rpc", node.url)).limits!.join(), /debug to .*--http\.api/)
    }),
  )
})

describe("an inspection", () => {
  it.effect("goes on while its calls are answered, also in the command watch", () =>
    Effect.gen(function* () {
      const { resources } = yield* setUp({ requests_per_second: 0.1 })
      const entry = { network: "net", address: ADDRESS }
      const fiber = yield* Effect.forkChild(survey([{ entry }], () => resources.inspectAddress("net", ADDRESS)))
      yield* tickUntil("it has ended", () => fiber.pollUnsafe() !== undefined)
      const [found] = yield* Fiber.join(fiber)
      assert.include(Result.getOrThrow(found!.result).summary, "a contract")
      assert.isAbove(yield* Clock.currentTimeMillis, 120_000)
    }),
  )

  it.effect("ends when they no longer are", () =>
    Effect.gen(function* () {
      const { node, resources } = yield* setUp()
      node.fault = (method) => (method === "eth_call" ? "hang" : undefined)
      const fiber = yield* Effect.forkChild(Effect.flip(resources.inspectAddress("net", ADDRESS)))
      yield* tickUntil("it has ended", () => fiber.pollUnsafe() !== undefined)
      assert.include((yield* Fiber.join(fiber)).message, "90 s")
    }),
  )
})
