import { assert, describe } from "@effect/vitest"
import { Clock, Effect, Latch, Metric } from "effect"
import { endOf } from "../../../../../../core/model/cursor.ts"
import evmRpc, { evmFunction } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { faultsIn, runAdvice } from "../../../../../support/advice.ts"
import { receiver } from "../../../../../support/host-sinks.ts"
import { checkpointOf, waitForCheckpoint, waitForNetwork, waitForState } from "../../../../../support/network.ts"
import { databaseFile, networkNow, resourcesOf, type Runtime, startRuntime } from "../../../../../support/runtime.ts"
import { allTransfers } from "../../../../../support/scripted-network.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { quick } from "../../driver.ts"
import { inRealTime } from "../../live.ts"

const transfers = { kind: "event", event: TRANSFER }
const slowMonitor = allTransfers(["ledger"], {
  id: "slow",
  selector: { ...transfers, reads: { n: { plugin: "slow" } } },
})

const progressOf = (runtime: Runtime) =>
  Effect.map(networkNow(runtime, "test"), (network) => [checkpointOf(network), network.inFlightEvents])

const inFlight = (runtime: Runtime, count: number) =>
  waitForNetwork(runtime, `${count} are in flight`, ({ inFlightEvents }) => inFlightEvents === count)

/** The transfers 1 and 2 are in block 3, and 3 is in block 5 of 8. They wait for a function, but another monitor has them. */
const setUp = Effect.gen(function* () {
  const chain = new SimulatedChain().mine(2)
  chain.mine(1, [transfer(1, 2, 3, 1), transfer(1, 2, 3, 2)]).mine(1)
  chain.mine(1, [transfer(1, 2, 3, 3)]).mine(3)
  const node = yield* simulatedNode(chain)
  const [answers, accepts] = [Latch.makeUnsafe(false), Latch.makeUnsafe(true)]
  const slow = evmFunction({ signature: "function slow() returns (uint256)", run: () => Effect.as(answers.await, 1n) })
  const [ledger, other] = [receiver("ledger", { before: () => accepts.await }), receiver("other")]
  const path = yield* databaseFile
  const network = { id: "test", module: "evm-rpc", config: { ...quick, start: 1, url: node.url } }
  const start = Effect.gen(function* () {
    const runtime = yield* startRuntime({
      path,
      plugins: [evmRpc, slow],
      resources: {
        networks: [network],
        monitors: [slowMonitor, allTransfers(["other"], { selector: transfers })],
        sinks: [ledger.sink, other.sink],
      },
    })
    yield* waitUntil("the other monitor is not held up", () => other.told.length >= 3)
    yield* waitForCheckpoint(runtime, "test", 2)
    yield* waitForNetwork(runtime, "its matches are finished", ({ inFlightEvents }) => inFlightEvents <= 3)
    return runtime
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
  return { start, network, answers, accepts, ledger, other }
})

describe("events that wait for a read", () => {
  inRealTime(
    "are in flight and after the checkpoint until they are delivered, also across a pause and a restart",
    Effect.gen(function* () {
      const { start, answers, accepts, ledger, other } = yield* setUp
      yield* Effect.scoped(
        Effect.gen(function* () {
          const runtime = yield* start
          assert.deepStrictEqual(yield* progressOf(runtime), [2, 3])
          yield* resourcesOf(runtime).pauseNetwork("test")
          yield* waitForState(runtime, "PAUSED")
          assert.deepStrictEqual(yield* progressOf(runtime), [2, 3])
          yield* resourcesOf(runtime).resumeNetwork("test")
        }),
      )
      const runtime = yield* start
      yield* inFlight(runtime, 3)
      yield* accepts.close
      yield* answers.open
      yield* waitUntil("the first is attempted", () => ledger.attempts.length > 0)
      assert.strictEqual((yield* progressOf(runtime))[0], 2)
      yield* accepts.open
      yield* waitForCheckpoint(runtime, "test", 8)
      assert.deepStrictEqual(yield* progressOf(runtime), [8, 0])
      for (const sink of [ledger, other]) assert.deepStrictEqual(sink.words(), ["+1", "+2", "+3"])
      yield* resourcesOf(runtime).deleteMonitor("slow")
    }),
  )

  inRealTime(
    "keep their monitor from being deleted, unless they are discarded",
    Effect.gen(function* () {
      const runtime = yield* (yield* setUp).start
      const refusal = yield* Effect.flip(resourcesOf(runtime).deleteMonitor("slow"))
      assert.deepInclude(refusal, { conflict: "BACKLOG", backlog: "has 3 events that wait for their reads" })
      yield* resourcesOf(runtime).deleteMonitor("slow", { discard: true })
      yield* waitForCheckpoint(runtime, "test", 8)
      yield* inFlight(runtime, 0)
    }),
  )

  inRealTime(
    "keep it from being pruned, and the answer to disabling it names the backfill that recovers them",
    Effect.gen(function* () {
      const { start, network, answers, ledger } = yield* setUp
      const runtime = yield* start
      const resources = resourcesOf(runtime)
      const seeds = [{ kind: "network" as const, path: "test.json", text: JSON.stringify(network) }]
      const pruning = yield* Effect.flip(resources.applySeeds(seeds, { prune: true }))
      assert.include(pruning.message, 'monitor "slow" still has 3 events')
      const { warning } = yield* resources.putMonitor({ ...slowMonitor, enabled: false })
      yield* waitForCheckpoint(runtime, "test", 8)
      yield* answers.open
      yield* resources.putMonitor(slowMonitor)
      const { code, output } = yield* runAdvice(runtime, warning!)
      assert.strictEqual(code, 0, output)
      yield* waitUntil("they arrive", () => ledger.told.length >= 3)
      assert.deepStrictEqual(ledger.words(), ["+1", "+2", "+3"])
    }),
  )

  inRealTime(
    "are a fault once they are old, until they are read",
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      let ahead = 0
      const currentTimeMillisUnsafe = () => clock.currentTimeMillisUnsafe() + ahead
      const shifted = Object.assign(Object.create(clock), {
        currentTimeMillisUnsafe,
        currentTimeMillis: Effect.sync(currentTimeMillisUnsafe),
      })
      const { start, answers } = yield* setUp
      const runtime = yield* Effect.provideService(start, Clock.Clock, shifted)
      const codes = Effect.map(faultsIn(runtime), (all) =>
        all.flatMap(({ resource, code }) => (resource === "slow" ? code : [])).join(),
      )
      assert.strictEqual(yield* codes, "")
      for (const [step, code] of [
        [5_000, "events_waiting"],
        [300_000, "events_overdue"],
      ] as const) {
        const later = Effect.suspend(() => ((ahead += step), codes))
        yield* waitFor(`the fault is ${code}`, later, (shown) => shown === code)
      }
      yield* answers.open
      yield* waitFor("the fault ends", codes, (shown) => shown === "")
    }),
  )

  inRealTime(
    "do not limit a rewind, and arrive once after it",
    Effect.gen(function* () {
      const { start, answers, ledger } = yield* setUp
      const runtime = yield* start
      yield* resourcesOf(runtime).rewindNetwork("test", endOf(4))
      yield* answers.open
      yield* waitForCheckpoint(runtime, "test", 8)
      assert.deepStrictEqual(ledger.words(), ["+1", "+2", "+3"])
    }),
  )
})
