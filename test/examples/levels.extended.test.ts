/* One example for each level of test that docs/internals/developing.md describes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { prunedLogs } from "../../server/devnet/simulated/faults/missing-logs.ts"
import { THIEF } from "../support/constants.ts"
import { receiver, waitForWords } from "../support/host-sinks.ts"
import { startServe } from "../support/process.ts"
import { startRuntime } from "../support/runtime.ts"
import { definitions, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { startWatchHarness } from "../support/watch-harness.ts"
import { makeNodePool } from "../system/nodes/scenario.ts"
import { setUpPipeline, transfers } from "../system/pipeline.ts"

it.live("a fork retracts a match", () =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    const ledger = receiver("ledger")
    yield* startRuntime({ plugins: [scriptedSource(feed)], resources: definitions([ledger.sink]) })
    feed.append([transfer(1)], [transfer(2)])
    yield* waitForWords(ledger, ["+1", "+2"])
    feed.fork(1, "other", [transfer(3)])
    yield* waitForWords(ledger, ["+1", "+2", "-2", "+3"])
  }),
)

it.live("a second node serves the logs that the first has pruned", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(2, { blocks: 20 })
    pool.nodes[0]!.misbehave(prunedLogs(5))
    const runtime = yield* pool.start
    yield* pool.caughtUp(runtime) // The webhook holds exactly the chain's transfers.
  }),
)

it.live("a new owner of a Safe pages", () =>
  Effect.gen(function* () {
    const { deploy, watch, expectPage } = yield* startWatchHarness()
    const safe = yield* deploy.safe()
    yield* watch([safe])
    yield* safe.addOwner(THIEF)
    yield* expectPage(/0x90F7…b906 is now an owner/)
  }),
)

it.live("a server continues where it was killed", () =>
  Effect.gen(function* () {
    const { chain, variables, caughtUp, faults } = yield* setUpPipeline()
    for (let life = 0; life < 2; life++) {
      chain.mine(5, transfers())
      const server = yield* startServe(variables)
      yield* caughtUp(server.url)
      yield* server.kill
    }
    assert.isEmpty(faults())
  }),
)
