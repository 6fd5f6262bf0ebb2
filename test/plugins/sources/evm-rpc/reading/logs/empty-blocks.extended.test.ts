import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { zeroBlooms } from "../../../../../../server/devnet/simulated/faults/logs.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../../../../server/devnet/simulated/view.ts"
import { makeSource, quick, scan, watching } from "../../driver.ts"
import { live } from "../../live.ts"

/** Counts the requests for the logs of a block with these and of one with none, at a node without blooms and receipts. */
const requestsFor = Effect.fnUntraced(function* (logs: ReadonlyArray<LogSpec>) {
  const transactions = [{ to: addressOf(9) }]
  const node = yield* simulatedNode(new SimulatedChain().mine(1, logs, transactions).mine(1, [], transactions))
  node.misbehave(zeroBlooms(), lacksMethod("eth_getBlockReceipts"))
  const source = yield* makeSource({ ...quick, url: node.url })
  yield* scan(source, 1, 2, watching({ kind: "event", event: TRANSFER, address: addressOf(1) }))
  return node.count("eth_getLogs")
})

live(
  "a log that only the filter left out is not taken for a late one, so an empty block is not asked for more often",
  Effect.gen(function* () {
    assert.isAtMost(yield* requestsFor([transfer(9, 2, 3, 4)]), yield* requestsFor([]))
  }),
)
