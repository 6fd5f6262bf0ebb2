import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { fullBlooms } from "../../../../../../server/devnet/simulated/faults/logs.ts"
import * as faults from "../../../../../../server/devnet/simulated/faults/traces.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick } from "../../driver.ts"
import { live } from "../../live.ts"
import { follow, nodeWith, payingChain, payments } from "./payments.ts"

const BLOCKS = 100

live(
  "a node without traces is rarely asked for them, and is used once it has them",
  Effect.gen(function* () {
    const chain = payingChain(BLOCKS)
    const node = yield* nodeWith(chain, faults.noTraces())
    const { driven, findsAll, reachesHead } = yield* follow(chain, node)
    yield* findsAll(BLOCKS, /no node offers/)
    const asked = [...node.counts].filter(([method]) => method.includes("trace"))
    assert.lengthOf(asked, 4)
    for (const [method, count] of asked) assert.isBelow(count, 20, method)
    node.faults.clear()
    const isSkipped = Effect.gen(function* () {
      yield* Effect.sleep("1 second")
      chain.mine(1, [], payments)
      yield* reachesHead
      return driven.batches.at(-1)!.skipped!.length > 0
    })
    yield* Effect.repeat(isSkipped, { while: (skipped) => skipped })
  }),
)

for (const fault of [faults.noBlockTraces(), faults.noTraceTimeout()])
  live(
    `a node that ${fault.says} is rarely asked in that way`,
    Effect.gen(function* () {
      const chain = payingChain(BLOCKS)
      const node = yield* nodeWith(chain, fault, lacksMethod("trace_block"))
      yield* (yield* follow(chain, node)).findsAll()
      const traced = node.count("debug_traceTransaction") > 0 ? 0 : BLOCKS
      assert.isBelow(node.count("debug_traceBlockByHash") - traced, 20)
    }),
  )

live(
  "a node without block receipts is asked for them once, however many blocks may lack logs",
  Effect.gen(function* () {
    const chain = new SimulatedChain().mine(20, [], payments)
    const node = yield* nodeWith(chain, fullBlooms(), lacksMethod("eth_getBlockReceipts"))
    const { driven } = yield* drive(yield* makeSource({ ...quick, url: node.url }))
    yield* waitUntil("the head is emitted", () => driven.upTo === 20)
    assert.isAtMost(node.count("eth_getBlockReceipts"), 1)
  }),
)
