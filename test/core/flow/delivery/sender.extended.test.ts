import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Draining } from "../../../../core/flow/delivery/draining.ts"
import { envelopeOf, type Row } from "../../../../core/flow/delivery/envelope.ts"
import { makeSender, type SendOptions } from "../../../../core/flow/delivery/sender.ts"
import { alwaysPresent, HeldLease, instant } from "../../../../core/flow/ownership/held-lease.ts"
import { NetworkMetrics } from "../../../../core/flow/ownership/metrics.ts"
import { OwnedNetwork } from "../../../../core/flow/ownership/owned-network.ts"
import { NetworkStatus } from "../../../../core/flow/ownership/status.ts"
import { retryingStorage } from "../../../../core/flow/ownership/until-stored.ts"
import { SinkHandle, type SinkRuntime } from "../../../../core/flow/sinks/sink-handle.ts"
import { Turns } from "../../../../core/flow/sinks/turns.ts"
import { Transient } from "../../../../core/plugin/index.ts"
import type { DeadRetraction } from "../../../../core/storage/dead-letter.ts"
import { Gate } from "../../../support/gate.ts"
import { fast } from "../../../support/host-sinks.ts"
import { openStorage } from "../../../support/runtime.ts"
import { turns } from "../../../support/test-clock.ts"
import { waitUntil } from "../../../support/wait.ts"

const payload = JSON.stringify({ type: "match", id: "one", network: "test", monitor: "all", event: {} })
const row: Row = { seq: 1, network: "test", monitor: "all", matchId: "one", life: 1, kind: "match", payload }

/** The failed retraction that a sender finds when it is told to look. */
const FAILED = { seq: 9, died: 1, matchId: "failed", cause: "transient", laterLife: "unsent" } as DeadRetraction

const setUp = Effect.fnUntraced(function* (sink: Partial<SinkRuntime["sink"]>) {
  const [handle, status, draining] = [new SinkHandle(), new NetworkStatus(), new Draining()]
  const storage = yield* openStorage(":memory:")
  const runtime: SinkRuntime = {
    sink: { timeoutMs: 1000, deliver: () => Effect.void, ...sink },
    isDestination: false,
    retry: fast,
    throttle: null,
    aggregate: null,
    concurrency: 1,
    metrics: { record: () => {}, hasTrouble: () => false, clearTrouble: () => {} },
    turns: new Turns(),
  }
  handle.replace(runtime, null, false)
  const services = Context.make(OwnedNetwork, {
    network: "test",
    owner: { network: "test", epoch: 1 },
    lease: new HeldLease(3_600_000, instant(), alwaysPresent),
    metrics: new NetworkMetrics("test", Context.empty()),
    storage: retryingStorage({ ...storage, deadRetractions: () => Effect.succeed([FAILED]) }, status),
    status,
    sinkHandle: () => handle,
    messages: { severityOf: () => "info", of: () => Effect.die("no message is asked for") },
    onGone: () => Effect.void,
    onPublished: () => Effect.void,
  })
  const sender = makeSender("out", services)
  const send = (first: Row, over: Partial<SendOptions> = {}) =>
    sender.send([first], runtime, {
      retry: fast,
      earlier: 0,
      progress: { attempts: 0, since: null },
      draining,
      onRetry: () => Effect.void,
      waitsForSecret: false,
      untilFailuresStored: () => null,
      ...over,
    })
  return { handle, sender, send, drain: Effect.sync(() => draining.begin(null)) }
})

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
    const ready = new Gate("closed")
    let attempts = 0
    const { handle, send } = yield* setUp({ ready: ready.pass, deliver: () => Effect.sync(() => void attempts++) })
    yield* Effect.forkScoped(send(row))
    yield* ready.reached
    change(handle)
    yield* ready.open
    yield* waitUntil("it is sent", () => attempts >= expected)
    yield* turns(50)
    assert.strictEqual(attempts, expected)
  }),
)

it.effect.each(["its turn", "a retry", "failed retractions"])(
  "a drain leaves a match undelivered, and not dead, that waits for %s",
  (what) =>
    Effect.gen(function* () {
      let attempts = 0
      const { send, drain } = yield* setUp({
        ...(what === "its turn" && { ready: Effect.never }),
        deliver: () => Effect.fail(new Transient({ reason: `failure ${++attempts}` })),
      })
      if (what !== "a retry") yield* drain
      const untilFailuresStored = () => (what === "failed retractions" ? Effect.never : null)
      const result = yield* send(row, { onRetry: () => drain, untilFailuresStored })
      assert.strictEqual(result._tag, "GivenUp")
      assert.strictEqual(attempts, what === "a retry" ? 1 : 0)
    }),
)

// "+a" is the match a, and "-a" its retraction.
it.effect.each([
  { backlog: "+a +b +failed +c", failures: "known", expected: 2 },
  { backlog: "+a +b +c", failures: "known", expected: 3 },
  { backlog: "+a -b +c", failures: "unread", expected: 2 },
  { backlog: "-a -b +c", failures: "known", expected: 2 },
  { backlog: "-a -b +c", failures: "unstored", expected: 2 },
  { backlog: "-a -b +c", failures: "absent", expected: 3 },
])("of $backlog, $expected go together while failed retractions are $failures", ({ backlog, failures, expected }) =>
  Effect.gen(function* () {
    let offered = 0
    const { sender, send } = yield* setUp({ deliverMany: ({ length }) => Effect.sync(() => (offered = length)) })
    const { resender } = sender
    const rows = backlog
      .split(" ")
      .map((word, seq): Row => ({ ...row, seq, matchId: word.slice(1), kind: word[0] === "+" ? "match" : "retracted" }))
    const batch = sender.newBatch()
    for (const one of rows) batch.add(envelopeOf([one], batch.generations))
    if (failures === "known") yield* Effect.forkScoped(resender.run)
    const collect = Effect.suspend(() => {
      if (failures === "known" || failures === "unread") resender.refresh()
      return Effect.as(turns(50), rows.length)
    })
    yield* send(rows[0]!, {
      collector: { batch, collect, began: () => {}, answered: () => false },
      untilFailuresStored: () => (failures === "unstored" ? Effect.void : null),
    })
    assert.strictEqual(offered, expected)
  }),
)
