/* A payment monitor on a network with the options that `init --for alerts` writes. */
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { onLogs } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { monitor, watch } from "../reading/details/watch.ts"

const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
const alarm = monitor("alarm", { kind: "event", address: addressOf(1), event })
const deposits = monitor("deposits", { ...alarm.selector, include: ["payment"] })

it.live("trust_logs loses no deposit that the node's index lacks", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain().mine(2, [transfer(1, 2, 3, 100)])
    const node = yield* simulatedNode(chain)
    const { events, reach } = yield* watch({ url: node.url, trust_logs: true }, [deposits])
    yield* reach(2)
    const answer = onLogs((logs) => logs.filter(({ blockNumber }) => Number(blockNumber) !== 10))
    node.misbehave({ name: "short-index", says: "finds no logs in block 10", answer })
    chain.mine(40, (block) => [transfer(block === 10 ? 1 : 99, 2, 3, 7)])
    yield* reach(42)
    assert.deepStrictEqual(
      events("deposits").map(({ payment }) => `${payment.amount}`),
      ["100", "100", "7"],
    )
  }),
)

describe("head_first", () => {
  const REFUSAL = /head_first.*remove the option, or .* second network/

  it.live("is refused together with a payment monitor, whichever comes first", () =>
    Effect.gen(function* () {
      const { url } = yield* simulatedNode(new SimulatedChain().mine(1))
      assert.match(`${yield* Effect.flip(watch({ url, head_first: true }, [deposits]))}`, REFUSAL)

      const { resources } = yield* watch({ url, head_first: true }, [alarm])
      const setOption = (head_first: boolean) => resources.updateNetwork({ id: "mainnet", config: { head_first } })
      for (const refused of [deposits, { ...deposits, enabled: false }, { ...deposits, id: "alarm" }])
        assert.match((yield* Effect.flip(resources.putMonitor(refused))).message, REFUSAL)
      yield* setOption(false)
      yield* resources.putMonitor(deposits)
      assert.match((yield* Effect.flip(setOption(true))).message, REFUSAL)
    }),
  )

  it.live("leaves a stored payment monitor running, also if a program declares both again", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1)
      const config = { url: (yield* simulatedNode(chain)).url, head_first: true }
      const path = join(yield* temporaryFolder, "rows.db")
      const earlierRelease = Struct.omit(evmRpc, ["paymentScopeOf"]) as typeof evmRpc
      yield* Effect.scoped(watch(config, [deposits], { path, plugin: earlierRelease }))

      const { events, reach, resources } = yield* watch({ ...config, max_block_range: 50 }, [deposits], { path })
      chain.mine(1, [transfer(1, 2, 3, 100)])
      yield* reach(2)
      assert.lengthOf(events("deposits"), 1)
      yield* resources.putMonitor({ ...deposits, enabled: false })
    }),
  )
})
