import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { extended, startBitcoinNode } from "../../support/bitcoin-node.ts"
import { paying, watch } from "../../plugins/sources/bitcoin-rpc/support.ts"
import { rpcProxy } from "../../support/rpc-proxy.ts"

const AMOUNTS = Array.from({ length: 12 }, (_, i) => i + 1)

describe("all deposits arrive although every third request is refused", () => {
  it.live.each([1, 2])("by each of %i Bitcoin nodes", (count) =>
    Effect.gen(function* () {
      const { url } = yield* startBitcoinNode(extended(undefined, ...AMOUNTS.map((amount) => paying(amount))))
      const proxies = yield* Effect.replicateEffect(rpcProxy(url), count)
      for (const proxy of proxies) proxy.fateOf = () => (proxy.asked.length % 3 === 0 ? "fail" : "answer")
      const { holds, hook } = yield* watch(proxies)
      yield* holds(...AMOUNTS)
      assert.lengthOf(hook.requests, AMOUNTS.length)
    }),
  )
})
