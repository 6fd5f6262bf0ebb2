import { assert } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { noAnswers } from "../../../../../../core/plugin/contract/answers.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { makeSource, quick, watching } from "../../driver.ts"
import { live } from "../../live.ts"

live(
  "a spare recheck passes on no event from another fork than that of the next stored block",
  Effect.gen(function* () {
    const pay = (number: number) => [transfer(1, 2, 3, number)]
    const chain = new SimulatedChain().mine(4, pay)
    const anchors = [{ primary: 4, hash: chain.head.hash }]
    const source = yield* makeSource({ ...quick, url: (yield* simulatedNode(chain)).url })
    const interests = watching({ kind: "event", event: TRANSFER })
    const request = { from: 2, to: 2, interests, anchors, records: [], answers: noAnswers, isSpare: true }
    const recheck = Effect.suspend(() => Stream.runCollect(source.recheck!(request)))
    assert.lengthOf((yield* recheck)[0]!.batch!.events, 1)

    chain.reorg(3, { length: 0 })
    chain.mine(3, pay)
    const outcome = yield* Effect.match(recheck, {
      onFailure: ({ message }) => message,
      onSuccess: ([piece]) => (piece!.batch === null ? piece!.problem! : "it has passed on the events"),
    })
    assert.include(outcome, "the chain changed while it was read")
  }),
)
