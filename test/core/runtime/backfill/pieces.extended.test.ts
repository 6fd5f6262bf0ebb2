import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { layerSqlite, RateLimited, Storage } from "../../../../core/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { type Receiver, receiver } from "../../../support/host-sinks.ts"
import { waitFor } from "../../../support/wait.ts"
import { makeBackfiller, paying, plus } from "./support.ts"

/** A network that starts at block 301. `sizes` are the numbers of matches in the pieces that its backfill has stored. */
const setUp = Effect.fnUntraced(function* (past: Receiver) {
  const sizes: Array<number> = []
  const counting = Storage.useSync((storage): Storage["Service"] => ({
    ...storage,
    commitLate: (owner, input) => {
      if (input.backfill?.emissions.length) sizes.push(input.backfill.emissions.length)
      return storage.commitLate(owner, input)
    },
  }))
  const backfiller = yield* makeBackfiller(
    { storage: Layer.provide(Layer.effect(Storage, counting), layerSqlite({ path: ":memory:" })) },
    {
      chain: new SimulatedChain().mine(400, paying),
      config: { start: 301 },
      sinks: [receiver("live").sink, past.sink],
    },
  )
  return { backfiller, sizes }
})

describe("the pieces of a backfill", () => {
  it.live("double up to one transaction, however long the last one has waited", () =>
    Effect.gen(function* () {
      const past = receiver("past")
      const { backfiller, sizes } = yield* setUp(past)
      yield* backfiller.resources().pauseSink("past")
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 300, sinks: ["past"] })
      yield* waitFor("it has waited for long", backfiller.job, (job) => job.waitingFor === 'sink "past" is paused')
      yield* backfiller.resources().resumeSink("past")
      yield* backfiller.ended
      // A piece also ends with each batch of the scan.
      assert.deepStrictEqual([...sizes.slice(0, 4), Math.max(...sizes)], [4, 8, 16, 32, 100])
      assert.deepStrictEqual(past.words(), plus(1, 300))
    }),
  )

  it.live("have one match for a sink with a throttle, so that its live matches do not wait", () =>
    Effect.gen(function* () {
      const { backfiller, sizes } = yield* setUp(
        receiver("past", { throttle: { maxDeliveries: 60, windowMs: 60_000 } }),
      )
      yield* backfiller.backfill({ from: 1, to: 8, sinks: ["past"] })
      // The last match of a batch joins the piece before it.
      assert.deepStrictEqual(sizes, [4, 1, 1, 2])
    }),
  )

  it.live("start again from one match after the receiver has limited the rate", () =>
    Effect.gen(function* () {
      let isLimiting = true
      const limited = new RateLimited({ reason: "too many requests", retryAfterMs: 10 })
      const past = receiver("past", {
        retry: { maxAttempts: 1_000_000, initialBackoffMs: 10, maxBackoffMs: 10 },
        before: () => (isLimiting ? Effect.fail(limited) : Effect.void),
      })
      const { backfiller, sizes } = yield* setUp(past)
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 19, sinks: ["past"] })
      yield* waitFor("it waits for the sink", backfiller.job, (job) => /has not taken/.test(job.waitingFor ?? ""))
      isLimiting = false
      yield* backfiller.ended
      assert.deepStrictEqual(sizes, [4, 8, 1, 2, 4])
    }),
  )
})
