import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { privateMempool } from "../../../../server/devnet/simulated/faults/transactions.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { networkNow } from "../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { Told, watchMempool } from "./watch.ts"

describe("a node that never reports a pending transaction", () => {
  it.live("is an error once blocks with transactions pass, until one is seen", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(5, [], [{ to: addressOf(1) }])
      const node = yield* simulatedNode(chain)
      node.misbehave(privateMempool())
      const told = new Told()
      const selectors = { all: { kind: "transaction" } }
      const runtime = yield* watchMempool({ urls: [node.url], chainId: 1, pollMs: 10, selectors, told })
      const network = networkNow(runtime, "pool")
      yield* waitUntil("the head is known", () => node.count("eth_getBlockByNumber") > 0)
      chain.mine(4)
      yield* waitUntil("the empty blocks are read", () => node.count("eth_getBlockByNumber") > 6)
      assert.isNull((yield* network).error)

      chain.mine(3, [], [{ to: addressOf(1) }])
      yield* waitFor("the error", network, ({ error }) => /no transaction was seen pending.*evm-rpc/.test(error ?? ""))

      const batch = { hash: `0x${"ab".repeat(32)}`, calls: [{ to: addressOf(1) }, { to: addressOf(1) }] }
      node.fault = (method) => (method === "eth_getFilterChanges" ? { result: [batch] } : undefined)
      yield* waitFor("no error", network, ({ error }) => error === null)
      yield* waitUntil("both calls are delivered", () => new Set(told.ids).size === 2)
    }),
  )
})
