import { assert, describe, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { noArchive } from "../../../../server/devnet/simulated/faults/state.ts"
import { noTraces } from "../../../../server/devnet/simulated/faults/traces.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../support/wait.ts"
import { addresses, DEPOSITS, makeListNetwork, monitor, pay, payments, timeOf, TRANSFERS } from "./list-network.ts"

/** A contract pays accounts 1 and 2 the same value twice. */
const payTwice = (block: number) => [
  { to: addressOf(9), calls: [1, 1, 2, 2].map((to) => ({ to: addressOf(to), value: block * 1000 + to })) },
]

const twice = (...lines: ReadonlyArray<string>) => [...lines, ...lines]

describe("a monitor with a list", () => {
  it.live("gets earlier native transfers from stored traces, and retracts them after a reorg", () =>
    Effect.gen(function* () {
      const { chain, node, start, receives } = yield* makeListNetwork({
        chain: new SimulatedChain().mine(3, [], payTwice),
        monitors: [monitor("coin", { kind: "native_transfer", to: DEPOSITS, depth: "any" })],
      })
      const { changeList } = yield* start()
      yield* receives(...twice("coin 1001", "coin 2001", "coin 3001"))
      const repair = node.misbehave(noTraces())
      yield* changeList("deposits", { add: addresses(2), remove: addresses(1), since: timeOf(2) })
      yield* receives(...twice("coin 2002", "coin 3002"))
      repair()
      chain.reorg(1, { length: 2, transactions: payTwice })
      yield* receives(...twice("retracted", "retracted", "coin 3001", "coin 3002", "coin 4002"))
    }),
  )

  it.live("in its predicate gets dead letters only for members when its reads fail", () =>
    Effect.gen(function* () {
      const selector = { ...TRANSFERS, reads: { gas: { balance: "$args.to" } } }
      const { node, start, storage } = yield* makeListNetwork({
        chain: new SimulatedChain().mine(1, pay(1, 2)).mine(5),
        monitors: [monitor("read", selector, 'has(reads.gas) && args.to in list("deposits")')],
      })
      node.misbehave(noArchive(2))
      yield* (yield* start()).caughtUp
      const stored = yield* storage.payloads("net", 1, 1)
      assert.deepStrictEqual(
        stored.map((payload) => JSON.parse(payload).event.args.value),
        ["1001"],
      )
    }),
  )

  it.live("and include does not make the audit blame the node for logs that its predicate rejects", () =>
    Effect.gen(function* () {
      const { chain, node, start, receives } = yield* makeListNetwork({
        chain: new SimulatedChain().mine(2, pay(1, 2)),
        monitors: [monitor("large", { ...payments.selector, include: ["token"] }, "args.value > 2000")],
        config: { audit: "receipts" },
      })
      let isAudited = false
      node.fault = (method, [block]) => {
        // Batches are audited in order, so the first one is done when block 3 is asked for.
        isAudited ||= method === "eth_getBlockReceipts" && (chain.byHash(block)?.number ?? Number(block)) === 3
        return undefined
      }
      yield* start()
      yield* receives("large 2001")
      chain.mine(10, pay(1))
      yield* waitUntil("the first blocks are audited", () => isAudited)
      assert.isUndefined((yield* Metric.snapshot).find(({ id }) => id.includes("omitted")))
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )
})
