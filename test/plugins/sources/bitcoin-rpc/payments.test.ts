import { hash } from "node:crypto"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { bitcoinDeposits } from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { makeTransaction, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { heldAt, paying, watch, WATCHED } from "./support.ts"

const chain = "bip122:000000000019d6689c085ae165831e93"

const TWICE = makeTransaction("twice", [
  [SCRIPTS.segwit(1), 5n],
  [SCRIPTS.segwit(1), 5n],
  [SCRIPTS.segwit(1), 0n],
  ["6a0100", 7n],
])

const PAYMENTS = [0, 1].map((index) => ({
  id: hash("sha256", `${chain} ${TWICE.txid} - ${WATCHED} 5 ${index}`),
  chain,
  asset: null,
  from: null,
  to: WATCHED,
  amount: "5",
  transaction: TWICE.txid,
}))

describe("a payment on Bitcoin", () => {
  it.live("is each output with a value and an address, and changes nothing else of its match", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(extended(undefined, [TWICE]))
      const matchesOf = Effect.fnUntraced(function* (include: ReadonlyArray<string>) {
        const { holds, hook } = yield* watch([node], { monitor: { selector: { kind: "output", include } } })
        yield* holds(5, 5, 0, 7)
        return heldAt(hook)
      })
      const plain = yield* matchesOf([])
      assert.deepStrictEqual(
        (yield* matchesOf(["payment"])).map(({ id, payment_id, event }) => [id, payment_id, event]),
        plain.map(({ id, event }, i) => [id, PAYMENTS[i]?.id, { ...event, payment: PAYMENTS[i] ?? null }]),
      )
      assert.notProperty(plain[0]!.event, "payment")
    }),
  )

  it.live("keeps its id when it is mined again, in a backtest, and for explain", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(extended(undefined, [TWICE]))
      const [monitor] = bitcoinDeposits({ network: "btc", list: "customers" })
      const { holds, hook, resources } = yield* watch([node], {
        monitor,
        lists: [{ id: "customers", values: [WATCHED] }],
      })
      yield* holds(5, 5)
      node.state.chain = extended(undefined, [], [...paying(1), TWICE])
      yield* holds(1, 5, 5)
      assert.deepStrictEqual(
        heldAt(hook)
          .slice(1)
          .map(({ event }) => event.payment),
        PAYMENTS,
      )
      const backtest = yield* Stream.runCollect(
        resources.backtest(
          { ...monitor, predicate: `has(payment) && payment.id == '${PAYMENTS[1]!.id}'` },
          { from: 1, to: 2 },
        ),
      )
      assert.deepInclude(backtest.at(-1), { matches: 1 })
      assert.include(JSON.stringify(yield* resources.explain(monitor.id, { block: 2 })), PAYMENTS[1]!.id)
    }),
  )
})
