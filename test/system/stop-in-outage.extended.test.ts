import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { postgres } from "../support/postgres.ts"
import { startServe } from "../support/process.ts"
import { setUpPipeline, transfers } from "./pipeline.ts"

// These wait for real timeouts and leases. stop-deadline.test.ts plays the same with TestClock.
describe.concurrent("a server stops within the drain timeout and loses nothing while", () => {
  for (const [name, fail, recover] of [
    ["PostgreSQL is down", "stop", "resume"],
    ["PostgreSQL is silent", "freeze", "thaw"],
  ] as const) {
    it.live(name, () =>
      Effect.gen(function* () {
        const database = yield* postgres
        const pipeline = yield* setUpPipeline(database.url("postgres"))
        pipeline.chain.mine(5, transfers())
        const server = yield* startServe({ ...pipeline.variables, DRAIN_TIMEOUT_MS: "6000" })
        yield* pipeline.caughtUp(server.url)
        yield* Effect.promise(() => database[fail]())
        pipeline.chain.mine(5, transfers())
        // A server that overruns the timeout exits with 1.
        assert.strictEqual(yield* server.stop, 0, server.output.stderr)

        yield* Effect.promise(async () => database[recover]())
        yield* pipeline.settled((yield* startServe(pipeline.variables)).url)
        assert.deepStrictEqual(pipeline.faults(), [])
      }),
    )
  }
})
