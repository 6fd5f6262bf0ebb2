import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { omitsTags } from "../../../server/devnet/simulated/faults/heights.ts"
import { makeWorld } from "./scenario.ts"

describe("a node that omits the finalized or safe block", () => {
  for (const [lineup, count, tag] of [
    ["alone", 1, "finalized"],
    ["alone", 1, "safe"],
    ["before a good node", 2, "finalized"],
  ] as const)
    it.live(`in some answers does not release unconfirmed blocks (${tag}, ${lineup})`, () =>
      Effect.gen(function* () {
        const world = yield* makeWorld(count, { blocks: 200, config: { confirmations: tag } })
        for (const confirmed of [20, 40]) {
          world.chain[tag] = confirmed
          const heal = world.nodes[0]!.misbehave(omitsTags(15))
          yield* Effect.scoped(
            Effect.gen(function* () {
              const runtime = yield* world.start
              yield* world.caughtUp(runtime)
              world.reorganise(150)
              world.chain[tag] = confirmed + 10
              yield* world.caughtUp(runtime)
            }),
          )
          heal()
        }
      }),
    )

  it.live("in every answer after a restart stops the network, with an error", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(1, { blocks: 200, config: { confirmations: "finalized" } })
      world.chain.finalized = 20
      yield* Effect.scoped(Effect.flatMap(world.start, (runtime) => world.caughtUp(runtime)))
      world.chain.finalized = null
      const runtime = yield* world.start
      yield* world.stopped(runtime, { before: 21, error: /finalized block any more.*set confirmations to a number/ })
      world.chain.finalized = 30
      yield* world.caughtUp(runtime)
    }),
  )
})
