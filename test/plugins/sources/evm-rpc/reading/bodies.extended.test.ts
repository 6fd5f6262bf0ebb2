import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { onBlocks } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { missingFields, noTransactions, noWithdrawals } from "../../../../../server/devnet/simulated/faults/shapes.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, makeSource, quick, watching } from "../driver.ts"
import { live } from "../live.ts"
import { DEPOSIT, expectedLines, lineOf, payingChain } from "./traces/payments.ts"

/** Watches the transfers of transactions and withdrawals, with one node for each list of faults. */
const follow = Effect.fnUntraced(function* (chain: SimulatedChain, ...faults: ReadonlyArray<ReadonlyArray<NodeFault>>) {
  const nodes = yield* Effect.forEach(faults, () => simulatedNode(chain))
  for (const [i, node] of nodes.entries()) node.misbehave(...faults[i]!)
  const source = yield* makeSource({ ...quick, chain_id: chain.chainId, urls: nodes.map(({ url }) => url) })
  const { driven } = yield* drive(source, { interests: watching({ kind: "native_transfer", depth: "transaction" }) })
  const findsAll = Effect.gen(function* () {
    yield* waitUntil("the head is emitted", () => driven.upTo === chain.head.number)
    assert.deepStrictEqual(
      driven.events.map((event) => lineOf(event.fields())),
      expectedLines(chain, chain.head.number),
    )
  })
  return { driven, findsAll }
})

describe("a node that omits", () => {
  for (const [what, fault, error] of [
    ["withdrawals", noWithdrawals(), /block \d lists no withdrawals.*add another node/],
    ["withdrawals as null", noWithdrawals(null), /lists no withdrawals/],
    ["withdrawals as an empty list", noWithdrawals([]), /lists no withdrawals/],
    ["withdrawals with all optional fields", missingFields(), /lists no withdrawals/],
    ["transactions", noTransactions(), /transactions of a block should be a list/],
    ["transactions as an empty list", noTransactions([]), /block \d lists no transactions.*add another node/],
  ] as const) {
    live(
      `${what} is replaced by the next one, in ranges and near the head`,
      Effect.gen(function* () {
        for (const blocks of [2, 67]) yield* (yield* follow(payingChain(blocks), [fault], [])).findsAll
      }),
    )

    live(
      `${what} stops the network with an error if it is alone`,
      Effect.gen(function* () {
        const { driven } = yield* follow(payingChain(2), [fault])
        yield* waitUntil("an error is shown", () => driven.trouble !== null)
        assert.match(driven.trouble!, error)
        assert.isBelow(driven.upTo, 1)
      }),
    )
  }

  live(
    "withdrawals as an empty list is replaced on a development chain too",
    Effect.flatMap(follow(payingChain(2, 31_337), [noWithdrawals([])], []), ({ findsAll }) => findsAll),
  )
})

describe("a root that is not empty is accepted", () => {
  const root = `0x${"ab".repeat(32)}`
  const deposits = (block: any) => block.transactions.map((one: any) => (one.hash ? { ...one, type: "0x7e" } : one))
  const shapes: ReadonlyArray<readonly [string, number, (block: any) => object]> = [
    ["on the OP Stack", 10, (block) => ({ withdrawalsRoot: root, withdrawals: [], transactions: deposits(block) })],
    ["on the OP Stack without the list", 10, () => ({ withdrawalsRoot: root, miner: `0x42${"0".repeat(36)}11` })],
    ["with an empty list of withdrawals on an unknown chain", 777, () => ({ withdrawalsRoot: root, withdrawals: [] })],
    ["if it is all zeros", 1, () => ({ withdrawalsRoot: `0x${"0".repeat(64)}` })],
    ["without transactions if no gas was used", 295, () => ({ transactionsRoot: root, gasUsed: "0x0" })],
    ["without transactions on Harmony", 1_666_600_000, () => ({ transactionsRoot: root })],
  ]
  for (const [where, chainId, fields] of shapes)
    live(
      where,
      Effect.gen(function* () {
        const chain = new SimulatedChain({ chainId }).mine(1).mine(1, [], [{ to: DEPOSIT, value: 5 }])
        const answer = onBlocks((block) => ({ ...block, ...fields(block) }))
        yield* (yield* follow(chain, [{ name: "roots", says: "has other roots", answer }])).findsAll
      }),
    )
})
