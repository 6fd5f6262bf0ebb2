import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Metric } from "effect"
import { optionalTimestamp } from "../../../../../plugins/sources/evm-rpc/wire/values.ts"
import type { Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { onObjects } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { noTimestamps, otherStatus } from "../../../../../server/devnet/simulated/faults/shapes.ts"
import { neverRan } from "../../../../../server/devnet/simulated/faults/transactions.ts"
import { lacksMethod } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { fastClock } from "../../../../simulation/clock.ts"
import { created } from "../../../../support/factory.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, idOf, jsonOf, makeSource, quick, watching } from "../driver.ts"
import { moved, ofChildren } from "../routing/factories/children.ts"
import { live } from "../live.ts"
import { callData, callSelector, places, scanned } from "../selectors/scanning.ts"

const all: Selector = { kind: "transaction" }
const payment = { to: addressOf(1) }
const repeated = { ...payment, hash: `0x${"ab".repeat(32)}` }

const nodeWith = Effect.fnUntraced(function* (chain: SimulatedChain, ...faults: ReadonlyArray<NodeFault>) {
  const node = yield* simulatedNode(chain)
  node.misbehave(...faults)
  return node
})

const rewriting = (change: Parameters<typeof onObjects>[0]): NodeFault => ({
  name: "rewriting",
  says: "rewrites its answers",
  answer: onObjects(change),
})

const noReceipts = (lacks: (block: number) => boolean, list: [] | null = []): NodeFault => ({
  name: "no-receipts",
  says: "has no receipts of some blocks",
  answer: ({ method, params }, _, answer) => {
    const given: any = answer()
    if (method === "eth_getBlockReceipts" && lacks(Number(params[0]))) return { result: list }
    return method === "eth_getTransactionReceipt" && lacks(Number(given.result?.blockNumber)) ? { result: null } : given
  },
})

/** Follows all transactions of a chain on a fast clock. */
const follow = Effect.fnUntraced(function* (chain: SimulatedChain, ...faults: ReadonlyArray<NodeFault>) {
  const node = yield* nodeWith(chain, ...faults)
  const source = yield* makeSource({ ...quick, url: node.url })
  const { driven } = yield* drive(source, { interests: watching(all) }).pipe(
    Effect.provideService(Clock.Clock, fastClock(200)),
  )
  return { driven, node }
})

describe("optional fields", () => {
  it("a timestamp is read in any form and unit", () => {
    for (const time of [1_700_000_001n, 1_700_000_001_999n, 1_700_000_001_999_999n, 1_700_000_001_000_000_000n])
      for (const value of [`0x${time.toString(16)}`, `${time}`, Number(time)])
        assert.strictEqual(optionalTimestamp(value), 1_700_000_001)
    for (const value of ["", "0x", "soon", -1, 1e30, {}, true, null]) assert.isNull(optionalTimestamp(value))
  })

  live(
    "an unreadable timestamp counts as missing, and status may be a boolean",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, [], [payment, { ...payment, status: "reverted" }])
      const events = yield* scanned(yield* nodeWith(chain, noTimestamps("soon"), otherStatus("boolean")), all, 1, 1)
      assert.deepStrictEqual(
        events.map(({ time }) => time),
        [null, null],
      )
      assert.nestedInclude(jsonOf(all, events[0]!), { status: "success", "block.timestamp": null })
      assert.nestedInclude(jsonOf(all, events[1]!), { status: "reverted" })
    }),
  )
})

describe("a transaction without a receipt", () => {
  const payments = () => new SimulatedChain().mine(4, [], [payment])
  const skips = [
    ["others of its block have one", payments, [neverRan()], [1, 2, 3, 4]],
    [
      "others have one at a node without eth_getBlockReceipts",
      payments,
      [neverRan(), lacksMethod("eth_getBlockReceipts")],
      [1, 2, 3, 4],
    ],
    [
      "it is alone in its block and ran later",
      () => new SimulatedChain().mine(2, [], [repeated]),
      [noReceipts((block) => block === 1)],
      [2],
    ],
    ["it is alone between blocks that have receipts", payments, [noReceipts((block) => block === 2)], [1, 3, 4]],
  ] as const
  for (const [when, mined, faults, blocks] of skips)
    live(
      `is skipped and counted when ${when}`,
      Effect.gen(function* () {
        const chain = mined()
        const { driven } = yield* follow(chain, ...faults)
        yield* waitUntil("the head is reached", () => driven.upTo === chain.head.number)
        assert.deepStrictEqual(
          places(driven.events),
          blocks.map((block) => `${block}:1`),
        )
        const counter = (yield* Metric.snapshot).find(({ id }) => id === "blockwatcher_rpc_skipped_transactions_total")
        assert.nestedInclude(counter, { "state.count": 1 })
      }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
    )

  const waits = [
    ["has pruned them", payments, noReceipts((block) => block <= 2)],
    ["has none yet", payments, noReceipts((block) => block >= 3)],
    ["answers null for one block", payments, noReceipts((block) => block === 2, null)],
    [
      "has none of a block with logs",
      () => new SimulatedChain().mine(4, [moved(1)]),
      noReceipts((block) => block === 2),
    ],
    [
      "executes its blocks after it has accepted them",
      payments,
      noReceipts((block) => block === 2),
      rewriting((object) => ("parentHash" in object ? { ...object, settledHeight: "0x0" } : object)),
    ],
  ] as const
  for (const [what, mined, ...faults] of waits)
    live(
      `is waited for at a node that ${what}`,
      Effect.gen(function* () {
        const { driven, node } = yield* follow(mined(), ...faults)
        // Four receipts per attempt; the eighth attempt comes after 25 s.
        yield* waitUntil("it was asked for many times", () => node.count("eth_getTransactionReceipt") > 4 * 8)
        // On a slow machine, the fast clock has also run long enough for the chain to count as stalled.
        const trouble = driven.troubles.findLast((one) => !one?.startsWith("no node has had a new block"))
        assert.match(trouble!, /does not have the receipt of transaction .* add a node/)
        assert.isBelow(driven.upTo, 3)
      }),
    )
})

describe("transactions of other chains", () => {
  live(
    "receipts of a block that exceed the response limit are read one by one",
    Effect.gen(function* () {
      const node = yield* nodeWith(new SimulatedChain().mine(2, [], [payment, payment]))
      const error = { code: -32000, message: "response size should not greater than 1000 bytes" }
      node.fault = (method, [block]) => (method === "eth_getBlockReceipts" && block === "0x1" ? { error } : undefined)
      assert.lengthOf(yield* scanned(node, all, 1, 2), 4)
      assert.strictEqual(node.count("eth_getTransactionReceipt"), 2)
    }),
  )

  live(
    "a hash in two blocks has the status of each block's receipt",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, [], [{ ...repeated, status: "reverted" }]).mine(1, [], [repeated])
      const events = yield* scanned(yield* nodeWith(chain), all, 1, 2)
      assert.deepStrictEqual(
        events.map((event) => event.fields()["status"]),
        ["reverted", "success"],
      )
    }),
  )

  live(
    "the index is the node's, and cursors rise even if it repeats",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, [], [payment, payment])
      const events = yield* scanned(
        yield* nodeWith(
          chain,
          rewriting((one) => ({ ...one, transactionIndex: "0xaf" })),
        ),
        all,
        1,
        1,
      )
      assert.deepStrictEqual(places(events), ["1:176", "1:177"])
      for (const event of events) assert.nestedInclude(jsonOf(all, event), { "transaction.index": 175 })
    }),
  )

  live(
    "a call creates nothing, whatever its receipt says",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, [], [{ ...payment, creates: addressOf(7) }])
      const [event] = yield* scanned(yield* nodeWith(chain), all, 1, 1)
      assert.isNull(event!.fields()["creates"])
    }),
  )

  live(
    "each call of a batch is a match of its own, and the batch is no creation",
    Effect.gen(function* () {
      const call = { ...payment, input: callData(addressOf(2), 5), data: null }
      const calls = [call, call, { to: addressOf(3), value: "0x9" }]
      const batching = rewriting((one) => ("input" in one ? { hash: one["hash"], type: "0x76", calls } : one))
      const node = yield* nodeWith(new SimulatedChain().mine(1, [], [payment]), batching)
      const transfers = yield* scanned(node, callSelector, 1, 1)
      assert.strictEqual(new Set(transfers.map((event) => idOf(callSelector, event))).size, 2)
      assert.deepStrictEqual(
        (yield* scanned(node, all, 1, 1)).map((event) => event.fields()["value"]),
        [0n, 0n, 9n],
      )
      assert.isEmpty(yield* scanned(node, { kind: "transaction", creation: true }, 1, 1))
    }),
  )

  live(
    "a contract's logs count from the transaction that creates it, also before its factory's log",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, [moved(7), moved(7), created(7)])
      const joined = rewriting((one) => (one["logIndex"] === "0x2" ? { ...one, transactionIndex: "0x1" } : one))
      const events = yield* scanned(yield* nodeWith(chain, joined), ofChildren(), 1, 1)
      assert.deepStrictEqual(
        events.map((event) => event.fields()["log"]),
        [{ index: 1 }],
      )
    }),
  )
})
