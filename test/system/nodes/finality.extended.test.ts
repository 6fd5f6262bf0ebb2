import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { omitsTags } from "../../../server/devnet/simulated/faults/heights.ts"
import { makeNodePool } from "./scenario.ts"

describe("a node that omits the finalized or safe block", () => {
  for (const [lineup, count, tag] of [
    ["alone", 1, "finalized"],
    ["alone", 1, "safe"],
    ["before a good node", 2, "finalized"],
  ] as const)
    it.live(`in some answers does not release unconfirmed blocks (${tag}, ${lineup})`, () =>
      Effect.gen(function* () {
        const pool = yield* makeNodePool(count, { blocks: 200, config: { confirmations: tag } })
        for (const confirmed of [20, 40]) {
          pool.chain[tag] = confirmed
          const heal = pool.nodes[0]!.misbehave(omitsTags(15))
          yield* Effect.scoped(
            Effect.gen(function* () {
              const runtime = yield* pool.start
              yield* pool.caughtUp(runtime)
              pool.reorganise(150)
              pool.chain[tag] = confirmed + 10
              yield* pool.caughtUp(runtime)
            }),
          )
          heal()
        }
      }),
    )

  it.live("in every answer after a restart stops the network, with an error", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { blocks: 200, config: { confirmations: "finalized" } })
      pool.chain.finalized = 20
      yield* Effect.scoped(Effect.flatMap(pool.start, (runtime) => pool.caughtUp(runtime)))
      pool.chain.finalized = null
      const runtime = yield* pool.start
      yield* pool.stopped(runtime, { before: 21, error: /finalized block any more.*set confirmations to a number/ })
      pool.chain.finalized = 30
      yield* pool.caughtUp(runtime)
    }),
  )
})
