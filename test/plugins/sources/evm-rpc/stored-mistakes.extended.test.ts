/* Definitions that 0.12.0 accepted, and that can miss events, are refused when they are new and kept when they are stored. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { created } from "../../../support/factory.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitUntil } from "../../../support/wait.ts"
import { quick } from "./driver.ts"
import { moved, ofChildren } from "./routing/factories/children.ts"

/** The plugin without the two checks. */
const lenient: typeof evmRpc = {
  ...(Struct.omit(evmRpc, ["paymentScopeOf"]) as typeof evmRpc),
  describe: (selector) => {
    const described = evmRpc.describe(selector)
    return "problems" in described ? described : { ...described, tolerated: [] }
  },
}

describe.each([
  {
    name: "a payment monitor on a network with head_first",
    option: { head_first: true },
    selector: { kind: "event", address: addressOf(20), event: TRANSFER, include: ["payment"] },
    says: /network: .*head_first.*remove the option, or .* second network/,
  },
  {
    name: "a factory without start",
    option: {},
    selector: ofChildren(),
    says: /selector\.address\.factory\.start: .*was deployed.*a recent block/,
  },
])("$name", ({ option, selector, says }) => {
  const setUp = Effect.gen(function* () {
    const chain = new SimulatedChain().mine(1, [created(20)])
    const config = { ...quick, url: (yield* simulatedNode(chain)).url, start: 1, ...option }
    const network = { id: "net", module: "evm-rpc", config }
    const monitor = { id: "m", network: "net", selector, sinks: ["mine"] }
    const seeds = [
      { kind: "network" as const, path: "net.json", text: JSON.stringify(network) },
      { kind: "monitor" as const, path: "m.json", text: JSON.stringify(monitor) },
    ]
    const delivered: Array<unknown> = []
    const sinks = [{ id: "mine", deliver: (event: unknown) => Effect.sync(() => void delivered.push(event)) }]
    const path = yield* databaseFile
    const options = {
      seeds: { seeds, resources: { sinks } },
      resources: { resources: { networks: [network], monitors: [monitor], sinks } },
      "the network alone": { resources: { networks: [network], sinks } },
    }
    const start = (from: keyof typeof options, plugin = evmRpc) =>
      Effect.tap(startRuntime({ path, plugins: [plugin], ...options[from] }), releaseNewDatabase)
    return { chain, monitor, seeds, delivered, start }
  })

  it.live("is refused in seeds, in resources, by apply and by the API", () =>
    Effect.gen(function* () {
      const { monitor, seeds, start } = yield* setUp
      for (const from of ["seeds", "resources"] as const)
        assert.match((yield* Effect.flip(Effect.scoped(start(from)))).message, says)
      const resources = resourcesOf(yield* start("the network alone"))
      assert.match((yield* Effect.flip(resources.applySeeds(seeds))).message, says)
      assert.match((yield* Effect.flip(resources.putMonitor(monitor))).message, says)
      assert.isEmpty(yield* resources.monitors)
    }),
  )

  it.live.each(["seeds", "resources"] as const)("still runs if it is stored, and its %s are unchanged", (from) =>
    Effect.gen(function* () {
      const { chain, delivered, start } = yield* setUp
      yield* Effect.scoped(start(from, lenient))
      yield* start(from)
      yield* waitUntil("it matches", () => chain.mine(1, [moved(20)]) && delivered.length > 0)
    }),
  )
})
