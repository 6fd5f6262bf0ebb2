import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Seeds } from "../../../../core/services/seeds.ts"
import logSink from "../../../../plugins/sinks/log/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"

type Waits = readonly [network: number, sink: number]

describe("a seed file that changes after the API has changed the waits", () => {
  const CASES: ReadonlyArray<{ files: Waits; api: Waits; touched: string; after: Waits }> = [
    { files: [12, 0], api: [0, 12], touched: "sink", after: [12, 0] },
    { files: [0, 12], api: [12, 0], touched: "network", after: [0, 12] },
    { files: [12, 0], api: [3, 0], touched: "sink", after: [3, 0] },
  ]
  it.live.each(CASES)("leaves $after of $files and $api, and keeps other edits", ({ files, api, touched, after }) =>
    Effect.gen(function* () {
      const { url } = yield* simulatedNode(new SimulatedChain().mine(20))
      const definitions = ([network, sink]: Waits, edit: number) => ({
        network: {
          id: "net",
          module: "evm-rpc",
          config: { chain_id: 1, url, confirmations: network, max_block_range: edit },
        },
        sink: { id: "ledger", module: "log", config: {}, confirmations: sink, concurrency: edit },
        monitor: { id: "blocks", network: "net", selector: { kind: "block" }, sinks: ["ledger"] },
      })
      const seeds = (edited?: string) =>
        (["network", "sink", "monitor"] as const).map((kind) => {
          const text = JSON.stringify(definitions(files, kind === edited ? 5 : 4)[kind])
          return { kind, path: `${kind}s/main.json`, text }
        })
      const runtime = yield* startRuntime({ plugins: [evmRpc, logSink], seeds: seeds() })
      const resources = resourcesOf(runtime)
      yield* resources.putSink(definitions(api, 5).sink)
      yield* resources.putNetwork(definitions(api, 5).network)
      yield* Context.get(runtime, Seeds).apply(seeds(touched))
      const [network] = yield* resources.networks
      assert.include(network!.config as object, { confirmations: after[0], max_block_range: 5 })
      const sink = (yield* resources.sinks).find(({ id }) => id === "ledger")!
      assert.deepStrictEqual([sink.confirmations ?? 0, sink.concurrency], [after[1], 5])
    }),
  )

  it.live.each([
    { files: { a: 12, b: 0 }, api: { a: 0, b: 30 }, touched: ["a"], after: { a: 12, b: 30 } },
    { files: 12, api: 3, touched: ["a"], after: { a: 12, b: 3 } },
    { files: { a: 12, b: 6 }, api: 0, touched: ["a", "b"], after: { a: 12, b: 6 } },
  ])("restores only the waits on the networks $touched", ({ files, api, touched, after }) =>
    Effect.gen(function* () {
      const { url } = yield* simulatedNode(new SimulatedChain().mine(20))
      const networkOf = (id: string, confirmations: number, edit: number) => ({
        id,
        module: "evm-rpc",
        config: { chain_id: 1, url, confirmations, max_block_range: edit },
      })
      const sink = { id: "ledger", module: "log", config: {} }
      const seed = (kind: "network" | "sink" | "monitor", definition: { id: string; [key: string]: unknown }) => ({
        kind,
        path: `${kind}s/${definition.id}.json`,
        text: JSON.stringify(definition),
      })
      const seeds = (edited: ReadonlyArray<string>) => [
        seed("sink", { ...sink, confirmations: files }),
        ...["a", "b"].flatMap((id) => [
          seed("network", networkOf(id, 0, edited.includes(id) ? 5 : 4)),
          seed("monitor", { id, network: id, selector: { kind: "block" }, sinks: ["ledger"] }),
        ]),
      ]
      const runtime = yield* startRuntime({ plugins: [evmRpc, logSink], seeds: seeds([]) })
      const resources = resourcesOf(runtime)
      for (const id of touched) yield* resources.putNetwork(networkOf(id, 12, 4))
      yield* resources.putSink({ ...sink, confirmations: api })
      yield* Context.get(runtime, Seeds).apply(seeds(touched))
      assert.deepStrictEqual((yield* resources.sinks).find(({ id }) => id === "ledger")!.confirmations, after)
    }),
  )
})
