import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../../core/model/cursor.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { rawBlock } from "../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { monitor, watch } from "../reading/details/watch.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, makeSource, quick, watching } from "../driver.ts"
import { live } from "../live.ts"

const LOGS = { kind: "event", event: TRANSFER } as const

const transfers = (count: number) => Array.from({ length: count }, (_, i) => transfer(1, 2, 3, i + 1))

describe("a run that resumes inside block 10, far from the head,", () => {
  /** Resumes after the block's first transaction. The first full block or range of logs is read through `fault`. */
  const resume = Effect.fnUntraced(function* (chain: SimulatedChain, selector: any, fault: NodeFault["answer"]) {
    const anchors = [10, 9].map((primary) => ({ primary, hash: chain.at(primary)!.hash }))
    const node = yield* simulatedNode(chain)
    node.misbehave({ name: "reorganises", says: "reorganises during a read", answer: fault! })
    const source = yield* makeSource({ ...quick, url: node.url })
    const cursor = { primary: 10, secondary: 1 }
    const { driven } = yield* drive(source, { cursor, anchors, interests: watching(selector) })
    yield* waitUntil("the run ends or emits", () => driven.exit !== undefined || driven.batches.length > 0)
    assert.deepInclude(driven.outcome, { _tag: "Invalidated", from: endOf(9) })
    assert.isEmpty(driven.batches)
  })

  for (const selector of [LOGS, { kind: "transaction" }])
    live(
      `ends if that block is replaced when its range is requested (${selector.kind})`,
      Effect.gen(function* () {
        const chain = new SimulatedChain().mine(80, transfers(2))
        yield* resume(chain, selector, ({ method, params }, _, answer) => {
          if (chain.head.number === 80 && (method === "eth_getLogs" || params[1] === true))
            chain.reorg(71, { length: 72 })
          return answer()
        })
      }),
    )

  live(
    "ends if the range's headers are answered just before that block is replaced, and its logs just after",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(80, transfers(2))
      const orphaned = chain.fork()
      let stale = 0
      yield* resume(chain, LOGS, ({ method, params }, _, answer) => {
        if (chain.head.number === 80 && method === "eth_getLogs") {
          chain.reorg(71, { length: 0 })
          chain.mine(72, (number) => (number === 12 ? transfers(1) : []))
          stale = 2
        }
        if (method !== "eth_getBlockByNumber" || stale-- <= 0) return answer()
        return { result: rawBlock(orphaned.at(Number(params[0]))!, false) }
      })
    }),
  )
})

describe("a range that is only partly stored when its source stops", () => {
  /** The absence is due in block 26. Its lookup fails after a reorg, which ends the batch and the source. */
  const silent = {
    ...monitor("silent", { ...LOGS, address: addressOf(9) }),
    gate: { type: "absence", window: "5m" },
  }

  for (const [what, journalDepth, fork] of [
    ["its last stored block", 1024, 10],
    ["its last stored block, which is deeper than the journal", 16, 10],
    ["a block before its first event", 1024, 5],
  ] as const)
    live(
      `is corrected after a fork at ${what}`,
      Effect.gen(function* () {
        const chain = new SimulatedChain().mine(150, (number) => transfers({ 10: 100, 40: 1 }[number] ?? 0))
        const make: typeof evmRpc.make = (config) =>
          Effect.map(evmRpc.make(config), (source) => ({
            ...source,
            blockAt: (primary, end) => {
              if (end !== undefined && chain.head.number === 150) {
                chain.reorg(151 - fork, { length: 0 })
                chain.mine(152 - fork, (number) => (number === fork ? transfers(1) : []))
              }
              return source.blockAt!(primary, end)
            },
          }))
        const { url } = yield* simulatedNode(chain)
        const { reach, events, retracted } = yield* watch({ url }, [monitor("all", LOGS), silent], {
          journalDepth,
          plugin: { ...evmRpc, make },
        })
        yield* reach(151)
        assert.isNotEmpty(retracted)
        assert.deepStrictEqual(
          events("all").map(({ block }) => block.hash),
          [chain.at(fork)!.hash],
        )
      }),
    )
})
