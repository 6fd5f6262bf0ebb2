import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { created } from "../../../../../support/factory.ts"
import { temporaryFolder } from "../../../../../support/process.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { monitor, watch } from "../../reading/details/watch.ts"
import { factory, moved, ofChildren } from "./children.ts"

/** A network that starts at block 5. The factory made contract 20 before that, and 21 after it. */
const setUp = Effect.gen(function* () {
  const chain = new SimulatedChain()
    .mine(1, [created(20)])
    .mine(5)
    .mine(1, [created(21)])
  return { chain, config: { url: (yield* simulatedNode(chain)).url, start: 5 } }
})

it.live("a new factory selector needs start, with which older contracts are watched", () =>
  Effect.gen(function* () {
    const { chain, config } = yield* setUp
    const { resources, events } = yield* watch(config, [])
    const state = { kind: "state", every: 1, each: { factory }, reads: { coin: { balance: "$key" } } }
    for (const selector of [ofChildren(), { kind: "call", function: "function f()", address: { factory } }, state]) {
      const { message } = yield* Effect.flip(resources.putMonitor(monitor("pools", selector)))
      assert.match(message, /selector\.(address|each)\.factory\.start: .*was deployed.*a recent block/)
    }
    yield* resources.putMonitor(monitor("pools", ofChildren({ start: 1 })))
    yield* waitUntil("the older contract matches", () => chain.mine(1, [moved(20)]) && events("pools").length > 0)
  }),
)

it.live("a stored one without start still searches from the network's start, also if it is declared again", () =>
  Effect.gen(function* () {
    const { chain, config } = yield* setUp
    const path = join(yield* temporaryFolder, "rows.db")
    const monitors = [monitor("pools", ofChildren())]
    const describe: typeof evmRpc.describe = (selector) => ({ ...evmRpc.describe(selector), tolerated: [] })
    yield* Effect.scoped(watch(config, monitors, { path, plugin: { ...evmRpc, describe } }))

    const { reach, events, resources } = yield* watch(config, monitors, { path })
    yield* reach(chain.mine(1, [moved(20), moved(21)]).head.number)
    assert.deepStrictEqual(
      events("pools").map(({ address }) => Number(address)),
      [21],
    )
    yield* resources.putMonitor({ ...monitors[0]!, enabled: false })
  }),
)
