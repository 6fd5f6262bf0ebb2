import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Draining } from "../../../../core/flow/delivery/draining.ts"
import type { Row } from "../../../../core/flow/delivery/envelope.ts"
import { makeSender } from "../../../../core/flow/delivery/sender.ts"
import { alwaysPresent, HeldLease, instant } from "../../../../core/flow/ownership/held-lease.ts"
import { NetworkMetrics } from "../../../../core/flow/ownership/metrics.ts"
import { OwnedNetwork } from "../../../../core/flow/ownership/owned-network.ts"
import { NetworkStatus } from "../../../../core/flow/ownership/status.ts"
import { retryingStorage } from "../../../../core/flow/ownership/until-stored.ts"
import { SinkHandle, type SinkRuntime } from "../../../../core/flow/sinks/sink-handle.ts"
import { Turns } from "../../../../core/flow/sinks/turns.ts"
import { Gate } from "../../../support/gate.ts"
import { fast } from "../../../support/host-sinks.ts"
import { openStorage } from "../../../support/runtime.ts"
import { turns } from "../../../support/test-clock.ts"
import { waitUntil } from "../../../support/wait.ts"

const payload = JSON.stringify({ type: "match", id: "one", network: "test", monitor: "all", event: {} })
const row: Row = { seq: 1, network: "test", monitor: "all", matchId: "one", life: 1, kind: "match", payload }

// The sender's caller interrupts it after a change, but the sender may run first.
it.live.each([
  { what: "stays", change: () => {}, expected: 1 },
  { what: "is paused", change: (handle: SinkHandle) => handle.pause("by hand"), expected: 0 },
  {
    what: "is replaced",
    change: (handle: SinkHandle) => handle.replace({ ...handle.runtime! }, null, false),
    expected: 0,
  },
])("a sink that $what while a match waits for its turn gets $expected attempts", ({ change, expected }) =>
  Effect.gen(function* () {
    const [handle, status, ready] = [new SinkHandle(), new NetworkStatus(), new Gate("closed")]
    let attempts = 0
    const runtime: SinkRuntime = {
      sink: { timeoutMs: 1000, ready: ready.pass, deliver: () => Effect.sync(() => void attempts++) },
      isDestination: false,
      retry: fast,
      throttle: null,
      aggregate: null,
      concurrency: 1,
      metrics: { record: () => {}, clearTrouble: () => {} },
      turns: new Turns(),
    }
    handle.replace(runtime, null, false)
    const services = Context.make(OwnedNetwork, {
      network: "test",
      owner: { network: "test", epoch: 1 },
      lease: new HeldLease(3_600_000, instant(), alwaysPresent),
      metrics: new NetworkMetrics("test", Context.empty()),
      storage: retryingStorage(yield* openStorage(":memory:"), status),
      status,
      sinkHandle: () => handle,
      messages: { severityOf: () => "info", of: () => Effect.die("no message is asked for") },
      onGone: () => Effect.void,
      onShown: () => Effect.void,
    })
    yield* Effect.forkScoped(
      makeSender("out", services).send([row], runtime, {
        retry: fast,
        earlier: 0,
        progress: { attempts: 0, since: null },
        draining: new Draining(),
        onRetry: () => Effect.void,
        waitsForSecret: false,
        untilFailuresStored: () => null,
      }),
    )
    yield* ready.reached
    change(handle)
    yield* ready.open
    yield* waitUntil("it is sent", () => attempts >= expected)
    yield* turns(50)
    assert.strictEqual(attempts, expected)
  }),
)
