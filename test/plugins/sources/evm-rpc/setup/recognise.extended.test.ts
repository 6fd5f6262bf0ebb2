import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Struct } from "effect"
import { Egress, type NetworkPurpose, Secrets } from "../../../../../core/plugin/index.ts"
import { knownChain } from "../../../../../plugins/sources/evm-rpc/chains/table.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { noStateOverrides } from "../../../../../server/devnet/simulated/faults/state.ts"
import { noBlockTraces } from "../../../../../server/devnet/simulated/faults/traces.ts"
import { type SimulatedNode, simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { enforce, type PlanName, PLANS } from "../../../../support/plans.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { tickUntil } from "../../../../support/test-clock.ts"
import { waitUntil } from "../../../../support/wait.ts"

/** A public chain without quirks, so that `limits` are those of the node alone. */
const GNOSIS = 100

const nodeOf = (blockMs: number, chainId = GNOSIS) =>
  simulatedNode(new SimulatedChain({ chainId, timestampOf: (n) => 1e9 + Math.floor((n * blockMs) / 1000) }).mine(1500))

const recognise = ({ url }: SimulatedNode, purpose?: NetworkPurpose) =>
  Effect.provide(
    Effect.map(evmRpc.recognise!(url, purpose, true), (node) => ({ limits: [], ...node })),
    [Egress.layer({ loopback: true, allow: [] }), Layer.provide(Secrets.layer, NodeServices.layer)],
  )

describe("a new EVM network", () => {
  it.effect.each<[number, number, NetworkPurpose | undefined, object]>([
    [1, 12_000, "alerts", { poll_interval_ms: 12_000, head_first: true, trust_logs: true }],
    [42_161, 250, "alerts", { poll_interval_ms: 15_000, head_first: true, trust_logs: true }],
    [10, 2000, "alerts", { poll_interval_ms: 15_000, head_first: true, trust_logs: true }],
    [137, 2000, "alerts", { poll_interval_ms: 15_000, head_first: true, audit: "receipts" }],
    [31_337, 250, "alerts", { poll_interval_ms: 250, head_first: true }],
    [42_161, 250, "deposits", { poll_interval_ms: 1000, audit: "receipts" }],
    [42_161, 250, undefined, { poll_interval_ms: 1000 }],
  ])("gives up checks and history only for alerts: %j", ([chainId, blockMs, purpose, expected]) =>
    Effect.gen(function* () {
      const { config, summary, limits } = yield* recognise(yield* nodeOf(blockMs, chainId), purpose)
      const chosen = Struct.omit(config, ["chain_id", "urls", "confirmations", "start"])
      assert.deepStrictEqual<object>(chosen, expected)
      assert.strictEqual(summary.includes("goes unnoticed"), "trust_logs" in expected)
      assert.deepStrictEqual(limits, knownChain(chainId)?.quirks ?? [])
    }),
  )

  it.live("gives up nothing through the API, also for alerts", () =>
    Effect.gen(function* () {
      const { url } = yield* nodeOf(250, 42_161)
      const resources = resourcesOf(yield* startRuntime({ plugins: [evmRpc] }))
      const { config } = yield* resources.recogniseNode("evm-rpc", url, "alerts")
      const chosen = Struct.omit(config, ["chain_id", "urls", "start"])
      assert.deepStrictEqual<object>(chosen, { confirmations: 0, poll_interval_ms: 1000 })
    }),
  )

  it.effect.each<[PlanName, ReadonlyArray<RegExp>]>([
    ["alchemy", [/only 10 blocks/, /no traces/]],
    ["infura", [/no traces/]],
    ["quicknode", [/only 5 blocks/]],
    ["drpc", [/only 100 blocks/, /no traces/]],
    ["publicnode", [/only of named contracts.*receipts/, /no old logs.*missed/, /no old state/, /no traces/]],
    ["base", [/no logs.*receipts/, /no traces/]],
    ["arb1", [/no old state/, /no traces/]],
    ["bnb", [/no logs.*receipts/, /no old state/, /no traces/]],
  ])("is told what its node rules out, after a few calls: %s", ([plan, expected]) =>
    Effect.gen(function* () {
      const node = yield* nodeOf(12_000)
      const meter = enforce({ ...PLANS[plan], rate: undefined }, node)
      const { limits } = yield* recognise(node, "alerts")
      assert.lengthOf(limits, expected.length, limits.join("\n"))
      for (const [i, sentence] of expected.entries()) assert.match(limits[i]!, sentence)
      assert.isAtMost(meter.calls(), 15)
    }),
  )

  it.effect.each([0, 1])(
    "is not told that a node lacks traces if it traces single transactions: %i in the head",
    (length) =>
      Effect.gen(function* () {
        const payments = Array.from({ length }, () => ({ from: addressOf(1), to: addressOf(2), value: 1 }))
        const node = yield* simulatedNode(new SimulatedChain({ chainId: 31_337 }).mine(9).mine(1, [], payments))
        node.misbehave(noBlockTraces())
        assert.deepStrictEqual((yield* recognise(node, "alerts")).limits, [])
      }),
  )

  it.effect.each([
    { chainId: 31_337, audit: false },
    { chainId: 1, audit: "receipts" },
  ])("for deposits on chain $chainId gets the audit $audit if its node has no block receipts", ({ chainId, audit }) =>
    Effect.gen(function* () {
      const node = yield* nodeOf(12_000, chainId)
      const error = { code: -32004, message: "Method eth_getBlockReceipts is not supported" }
      node.fault = (method) => (method === "eth_getBlockReceipts" ? { error } : undefined)
      const { config, limits } = yield* recognise(node, "deposits")
      assert.strictEqual(config["audit"], audit)
      assert.match(limits.join(), /cannot be audited/)
    }),
  )

  it.effect("takes an outage for no limit", () =>
    Effect.gen(function* () {
      const node = yield* nodeOf(12_000)
      node.misbehave(noStateOverrides("ignores"))
      node.fault = (method) => (method === "eth_getLogs" ? { http: { status: 502, body: "Bad Gateway" } } : undefined)
      const { limits } = yield* recognise(node, "alerts")
      assert.match(limits.join("\n"), /^It takes no state overrides.*\nIt gave no clear answer.* for logs\.$/)
    }),
  )

  it.effect("is told if the plan's rate is too low for the chain", () =>
    Effect.gen(function* () {
      const node = yield* nodeOf(250, 42_161)
      // No time passes for the plan, which has room for the first calls and for few receipts.
      const meter = enforce("alchemy", node, () => 0)
      const fiber = yield* Effect.forkScoped(recognise(node, "deposits"))
      yield* waitUntil("receipts are refused", () => meter.refused.has("eth_getBlockReceipts"))
      yield* tickUntil("it has given up", () => fiber.pollUnsafe() !== undefined)
      assert.match((yield* Fiber.join(fiber)).limits[0]!, /cannot keep up.*fall behind/)
    }),
  )
})
