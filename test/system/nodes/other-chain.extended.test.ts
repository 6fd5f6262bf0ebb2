import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { otherChain } from "../../../server/devnet/simulated/faults/chain.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { networkNow } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, NETWORK } from "./scenario.ts"
import { TOKEN } from "./traffic.ts"

const CASES = [
  { what: "a little longer", blocks: 12, other: 16, start: 1 },
  { what: "much longer", blocks: 12, other: 300, start: 1 },
  { what: "too short to be compared", blocks: 60, other: 5, start: 50 },
  { what: "longer, before any block was read", blocks: 12, other: 20, start: 13 },
]

describe("the only node's URL serves another chain for a while", () => {
  it.live.each(CASES)("that is $what: nothing of it counts, and the network goes on", ({ blocks, other, start }) =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { blocks, config: { start } })
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      yield* waitFor("the head is known", networkNow(runtime, NETWORK), ({ head }) => head !== null)
      const astray = new SimulatedChain({ chainId: 7, seed: "other" }).mine(other, () => [transfer(TOKEN, 2, 3, 777)])
      const repair = pool.nodes[0]!.misbehave(otherChain(astray))
      yield* waitFor("it says so", networkNow(runtime, NETWORK), ({ error }) => /serves chain 7/.test(error ?? ""))
      repair()
      pool.mine(8)
      yield* pool.caughtUp(runtime)
      const { head } = yield* waitFor("it is well", networkNow(runtime, NETWORK), ({ error }) => error === null)
      assert.strictEqual(head?.primary, blocks + 8)
      assert.lengthOf(pool.receiver.requests, pool.held().length)
    }),
  )
})
