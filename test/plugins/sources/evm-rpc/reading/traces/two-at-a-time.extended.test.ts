import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { rpcProxy } from "../../../../../support/rpc-proxy.ts"
import { inRealTime } from "../../live.ts"
import { follow, nodeWith, payingChain } from "./payments.ts"

for (const message of ["server is busy", "no free tracer"])
  inRealTime(
    `a node that answers "${message}" to a third trace is asked again, and no block is skipped`,
    Effect.gen(function* () {
      const chain = payingChain(100)
      const node = yield* nodeWith(chain)
      node.latencyMs = 10
      let tracing = 0
      const proxy = yield* rpcProxy(node.url, ({ method }, forward) => {
        if (!method.includes("trace")) return forward()
        if (tracing === 2) return { error: { code: -32_000, message } }
        tracing++
        return forward().finally(() => tracing--)
      })
      yield* (yield* follow(chain, proxy)).findsAll()
      assert.isEmpty(proxy.asked.filter((request) => request.includes("debug_traceTransaction")))
    }),
  )
