import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Scheduler } from "effect"
import { describe } from "vitest"
import { retryingStorage } from "../../../../core/flow/ownership/until-stored.ts"
import { CheckpointTracker } from "../../../../core/flow/delivery/checkpoint-tracker.ts"
import { endOf, SourceUnavailable, Storage } from "../../../../core/index.ts"
import { alwaysPresent, HeldLease, instant } from "../../../../core/flow/ownership/held-lease.ts"
import { NetworkMetrics } from "../../../../core/flow/ownership/metrics.ts"
import { OwnedNetwork } from "../../../../core/flow/ownership/owned-network.ts"
import { NetworkStatus } from "../../../../core/flow/ownership/status.ts"
import { InterestVersions } from "../../../../core/flow/pipeline/interest-versions.ts"
import { NetworkMonitors } from "../../../../core/flow/pipeline/monitors.ts"
import { makeProcessor } from "../../../../core/flow/pipeline/processor.ts"
import { SinkHandle } from "../../../../core/flow/sinks/sink-handle.ts"
import { recorder } from "../../../support/host-sinks.ts"
import { waitForCheckpoint, waitForNetwork } from "../../../support/network.ts"
import { networkNow, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { definitions, sourceThatRuns, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"

describe("a source", () => {
  it.live("that ends by an interruption of its own is started again", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      let runs = 0
      const plugin = sourceThatRuns(feed, (script, given) =>
        Effect.gen(function* () {
          runs++
          yield* given.head(endOf(1))
          return yield* runs === 1 ? Effect.interrupt : script(given)
        }),
      )
      const { values, sink } = recorder("mine")
      const runtime = yield* startRuntime({ plugins: [plugin], resources: definitions([sink]) })
      yield* waitForCheckpoint(runtime, "test", 1)
      assert.strictEqual(runs, 2)
      assert.deepStrictEqual(values, [1])
    }),
  )

  it.live("that was away is shown with the reason, and without it once it reads again", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      let runs = 0
      const plugin = sourceThatRuns(feed, (script, given) =>
        ++runs <= 2 ? Effect.fail(new SourceUnavailable({ reason: "the node is away" })) : script(given),
      )
      const runtime = yield* startRuntime({ plugins: [plugin], resources: definitions([recorder("mine").sink]) })
      yield* waitForNetwork(runtime, "the reason is shown", ({ error }) => error === "the node is away")
      yield* waitForCheckpoint(runtime, "test", 1)
      const network = yield* networkNow(runtime, "test")
      assert.strictEqual(network.state, "RUNNING")
      assert.strictEqual(network.error, null)
    }),
  )

  it.live("whose event has a field of another type than it declared loses that event alone", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append([transfer(1), transfer(2)])
      const plugin = sourceThatRuns(feed, (script, given) =>
        script({
          ...given,
          emit: (batch) => {
            const [first, ...rest] = batch.events
            const odd = { ...first!, fields: () => ({ ...first!.fields(), args: { value: "no integer" } }) }
            return given.emit({ ...batch, events: [odd, ...rest] })
          },
        }),
      )
      const { values, sink } = recorder("mine")
      const runtime = yield* startRuntime({ plugins: [plugin], resources: definitions([sink]) })
      yield* waitForCheckpoint(runtime, "test", 1)
      assert.deepStrictEqual(values, [2])
      assert.strictEqual((yield* networkNow(runtime, "test")).error, null)
    }),
  )

  it.live("that refused to start is tried again when its network is put unchanged", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.refusal = "the wrong chain"
      feed.append([transfer(1)])
      const { values, sink } = recorder("mine")
      const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources: definitions([sink]) })
      yield* waitForNetwork(runtime, "the network is FAILED", ({ state }) => state === "FAILED")
      feed.refusal = null
      yield* resourcesOf(runtime).putNetwork({ id: "test", module: "scripted", config: {} })
      yield* waitForCheckpoint(runtime, "test", 1)
      assert.strictEqual((yield* networkNow(runtime, "test")).state, "RUNNING")
      assert.deepStrictEqual(values, [1])
    }),
  )

  it.live("that is interrupted at any step of an emit leaves nothing behind that the next run waits for", () =>
    Effect.gen(function* () {
      const committing = Layer.mock(Storage, {
        alertSeries: () => Effect.succeed([]),
        oldestUnconfirmed: () => Effect.succeed([]),
        records: () => Effect.succeed([]),
        database: "sqlite",
        databaseId: 1,
        generation: 0,
        commitBatch: () => Effect.succeed({ rows: [], silenced: [], feedPosition: 0, published: 0 }),
      })
      const status = new NetworkStatus()
      const built = yield* Layer.build(committing)
      const services = built.pipe(
        Context.add(OwnedNetwork, {
          network: "test",
          owner: { network: "test", epoch: 1 },
          lease: new HeldLease(0, instant(), alwaysPresent),
          metrics: new NetworkMetrics("test", Context.empty()),
          storage: retryingStorage(Context.get(built, Storage), status),
          status,
          sinkHandle: SinkHandle.missing,
          messages: { severityOf: () => "info", of: () => Effect.die("no message is asked for") },
          onGone: () => Effect.void,
          onPublished: () => Effect.void,
        }),
        Context.add(NetworkMonitors, {
          interests: new InterestVersions(() => ({})),
          currentOf: () => undefined,
          sinksOf: () => [],
          ownSinksOf: () => [],
          isCritical: () => false,
          repeatOf: () => null,
          isDestination: () => false,
          confirmationsOf: () => 0,
          networkWait: () => 0,
          suspended: () => [],
          sinceOf: () => undefined,
          silencesAt: () => null,
          hasSink: () => true,
          isEffective: () => true,
          effectiveFrom: () => null,
          onEffective: () => {},
          onWaiting: () => {},
          onPredicateFailure: () => {},
        }),
      )
      const stuck: Array<number> = []
      // A fiber yields after so many steps, which is where an interruption meets it. Each round it emits one step later,
      // so that it is interrupted at another step of the emit.
      const yieldAfter = 64
      for (let steps = 0; steps <= yieldAfter; steps++) {
        const processor = yield* makeProcessor({
          tracker: new CheckpointTracker(),
          checkpoints: { wake: () => {}, stored: () => Effect.void, flush: Effect.void, run: Effect.never },
          freeCapacity: () => 0,
          dispatch: () => Effect.void,
          committed: () => null,
          onCommitted: () => {},
        }).pipe(Effect.provideContext(services))
        const running = yield* Effect.forkChild(Effect.provideContext(processor.run, services), {
          startImmediately: true,
        })
        const emitting = yield* Effect.gen(function* () {
          for (let step = 0; step < steps; step++) yield* Effect.suspend(() => Effect.void)
          yield* processor.emit({ events: [], upTo: endOf(0), resume: [], interests: 0 })
        }).pipe(
          Effect.provideService(Scheduler.MaxOpsBeforeYield, yieldAfter),
          Effect.forkChild({ startImmediately: true }),
        )
        yield* Fiber.interrupt(emitting)
        if ((yield* Effect.timeoutOption(processor.allCommitted, "10 seconds"))._tag === "None") stuck.push(steps)
        yield* Fiber.interrupt(running)
      }
      assert.deepStrictEqual(stuck, [])
    }),
  )
})
