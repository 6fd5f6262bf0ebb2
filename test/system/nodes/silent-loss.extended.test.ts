import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { zeroBlooms } from "../../../server/devnet/simulated/faults/logs.ts"
import {
  crowdedBlooms,
  hidesOnce,
  lateLogs,
  needsAddress,
  prunedLogs,
  shortTransactionIndex,
} from "../../../server/devnet/simulated/faults/missing-logs.ts"
import { neverRan, numericValues, unreadableValues } from "../../../server/devnet/simulated/faults/transactions.ts"
import { lacksMethod } from "../../../server/devnet/simulated/faults/transport.ts"
import { addressOf, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { makeNodePool, scenario, type NodePoolOptions } from "./scenario.ts"
import { PAYMENTS, TOKEN, type Traffic, TRANSFERS } from "./traffic.ts"

const noBlockReceipts = lacksMethod("eth_getBlockReceipts")

const catchesUp = Effect.fnUntraced(function* (options: NodePoolOptions, ...faults: ReadonlyArray<NodeFault>) {
  const pool = yield* makeNodePool(1, options)
  pool.nodes[0]!.misbehave(...faults)
  yield* pool.caughtUp(yield* pool.start)
})

const LARGE_PAYMENTS: Traffic = {
  ...PAYMENTS,
  selector: { kind: "transaction", to: addressOf(TOKEN), min_value: "1000" },
  transactions: (block) => [{ to: addressOf(TOKEN), value: 10n ** 18n + BigInt(block) }],
}

it.live("a value that is a JSON number above 2^53 is read exactly", () =>
  catchesUp({ blocks: 3, traffic: LARGE_PAYMENTS }, numericValues()),
)

scenario("a node that sends unreadable values", {
  blocks: 3,
  traffic: LARGE_PAYMENTS,
  fault: unreadableValues,
  lineups: ["alone", "before a good node"],
  aloneStops: { before: 1, error: /the value of transaction 0x\w+ .* add another node/ },
})

it.live("with crowded blooms, one late block among many is noticed", () => {
  const logs = (block: number) => [transfer(99, 2, 3, 4), ...(block === 20 ? [transfer(TOKEN, 2, 3, 4)] : [])]
  return catchesUp(
    { blocks: 40, traffic: { ...TRANSFERS, logs } },
    crowdedBlooms(),
    hidesOnce((block) => block === 20),
  )
})

it.live("late logs arrive from a node that needs an address and has no block receipts", () =>
  catchesUp({ blocks: 2 }, lateLogs(8), crowdedBlooms(), needsAddress(), noBlockReceipts),
)

it.live("a range from a pruned machine does not count because another machine at its URL has the logs", () =>
  catchesUp(
    {},
    hidesOnce((block, { fromBlock, toBlock }) => block < 30 && fromBlock !== toBlock),
  ),
)

for (const [what, faults] of [
  ["needs an address and has no block receipts", [needsAddress(), noBlockReceipts]],
  ["has no blooms", [zeroBlooms()]],
] as const)
  scenario(`a pruned node that ${what}`, {
    fault: () => [prunedLogs(80), ...faults],
    lineups: ["alone"],
    aloneStops: { before: 1, error: /pruned the logs of block 1: it has none before block 2[13]/ },
  })

it.live("a node that lacks only the index of old transactions does not count as pruned", () =>
  catchesUp({}, needsAddress(), noBlockReceipts, zeroBlooms(), shortTransactionIndex(80)),
)

it.live("an old transaction that never ran is skipped at the second attempt", () =>
  Effect.gen(function* () {
    const transactions = (block: number) => (block === 4 ? PAYMENTS.transactions!(block, 0) : [])
    const pool = yield* makeNodePool(1, { traffic: { ...PAYMENTS, transactions } })
    const node = pool.nodes[0]!
    node.misbehave(neverRan(), noBlockReceipts)
    yield* pool.caughtUp(yield* pool.start)
    // Three transactions, in two attempts and one check, and one repeat of each null in case the node has it after all.
    assert.isAtMost(node.count("eth_getTransactionReceipt"), 12)
  }),
)
