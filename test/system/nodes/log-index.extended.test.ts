// Some nodes give a log an index that has wrapped around below zero, which no cursor can hold.
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { onObjects } from "../../../server/devnet/simulated/faults/answers.ts"
import { crowdedBlooms } from "../../../server/devnet/simulated/faults/missing-logs.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { networkNow } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, NETWORK } from "./scenario.ts"
import { TOKEN } from "./traffic.ts"

/** Gives the log of this token in block 2 the index 4294967283. */
const wrappedIndex = (token: number): NodeFault => ({
  name: "wrapped-index",
  says: "gives a log an index that has wrapped around",
  answer: onObjects((object) => {
    const isChosen = Number(object["blockNumber"]) === 2 && object["address"] === addressOf(token)
    return isChosen ? { ...object, logIndex: "0xfffffff3" } : object
  }),
})

describe.each([
  ["near the head", 3],
  ["in a range", 100],
])("a log with a huge index %s", (_, blocks) => {
  it.live("stops the network with the cause, if a monitor selects it", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { blocks })
      pool.nodes[0]!.misbehave(wrappedIndex(TOKEN))
      const runtime = yield* pool.start
      const { error } = yield* waitFor(
        "the network stops or delivers",
        networkNow(runtime, NETWORK),
        ({ error }) => error !== null || pool.held().length > 0,
      )
      assert.match(error ?? "", /log in block 2 has the logIndex 4294967283.*add another node/)
      assert.isEmpty(pool.held())
    }),
  )

  it.live("is read from another node, and its match outlasts a reorg of a later block", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(2, { blocks })
      pool.nodes[0]!.misbehave(wrappedIndex(TOKEN))
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      assert.isFalse(pool.receiver.requests.some(({ body }) => body.includes("4294967283")))
      pool.reorganise(1)
      yield* pool.caughtUp(runtime)
    }),
  )

  it.live("stops nothing, if no monitor selects it", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { blocks })
      // Crowded blooms make the source read whole blocks, so that it sees the log.
      pool.nodes[0]!.misbehave(wrappedIndex(99), crowdedBlooms())
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      pool.reorganise(1)
      yield* pool.caughtUp(runtime)
    }),
  )
})
