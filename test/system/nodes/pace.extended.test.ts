import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Schedule } from "effect"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool } from "./scenario.ts"

describe("a chain with several blocks per poll", () => {
  for (const [lineup, count, socket, confirmations] of [
    ["alone", 1, false, 0],
    ["alone, with ws_url", 1, true, 3],
    ["next to a second node, with ws_url", 2, true, 0],
  ] as const)
    it.live(`is read several blocks at once, through restart and reorg (${lineup})`, () =>
      Effect.gen(function* () {
        const pool = yield* makeNodePool(count, { blocks: 20, config: { poll_interval_ms: 40, confirmations } })
        const node = pool.nodes[0]!
        if (socket) pool.config["ws_url"] = node.wsUrl
        let ranges = 0
        node.fault = (method, [filter]) => {
          if (method === "eth_getLogs" && Number(filter.toBlock) > Number(filter.fromBlock)) ranges++
          return undefined
        }
        const mineQuickly = Effect.suspend(() => {
          ranges = 0
          const mining = Effect.repeat(
            Effect.sync(() => pool.mine(1)),
            Schedule.spaced(8),
          ).pipe(Effect.provideService(Clock.Clock, pool.clock))
          return Effect.raceFirst(
            mining,
            waitFor(
              "blocks are read in ranges",
              Effect.sync(() => ranges),
              (read) => read >= 3,
            ),
          )
        })
        yield* Effect.scoped(Effect.andThen(pool.start, mineQuickly))
        const runtime = yield* pool.start
        yield* mineQuickly
        pool.reorganise(12)
        yield* pool.caughtUp(runtime)
      }),
    )
})

it.live("with ws_url, a reorg to a shorter fork is retracted without a poll", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 20, config: { poll_interval_ms: 3_600_000 } })
    const node = pool.nodes[0]!
    pool.config["ws_url"] = node.wsUrl
    const runtime = yield* pool.start
    yield* pool.caughtUp(runtime)
    yield* waitFor(
      "it has subscribed",
      Effect.sync(() => node.sockets.subscriptions),
      (count) => count === 1,
    )
    pool.reorganise(3, 1)
    yield* pool.caughtUp(runtime)
    assert.strictEqual(pool.chain.head.number, 18)
  }),
)
