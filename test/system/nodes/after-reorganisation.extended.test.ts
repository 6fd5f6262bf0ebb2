import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { batchLimit } from "../../../server/devnet/simulated/faults/capacity.ts"
import { waitUntil } from "../../support/wait.ts"
import { makeNodePool } from "./scenario.ts"

describe("after a reorg, evm-rpc", () => {
  it.live("keeps its socket and the batch size that it learned", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { blocks: 20 })
      const node = pool.nodes[0]!
      const limit = batchLimit(3, { form: "an error for each call", status: 500 })
      let largest = 0
      node.misbehave({
        ...limit,
        respond: (calls, ...rest) => {
          largest = Math.max(largest, calls.length)
          return limit.respond!(calls, ...rest)
        },
      })
      pool.config["ws_url"] = node.url.replace("http", "ws")
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      yield* waitUntil("it is subscribed", () => node.sockets.subscriptions === 1)
      assert.isAbove(largest, 10)
      largest = 0
      pool.reorganise(2, 20)
      yield* pool.caughtUp(runtime)
      // It may probe for a slightly higher limit.
      assert.isAtMost(largest, 6)
      assert.strictEqual(node.sockets.tried, 1)
    }),
  )
})
