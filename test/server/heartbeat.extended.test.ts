import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Logger, Redacted, Scope } from "effect"
import { TestClock } from "effect/testing"
import { Blockwatcher, layerSqlite } from "../../core/index.ts"
import { makeTrouble } from "../../core/plugin/trouble.ts"
import { StorageError } from "../../core/storage/error.ts"
import { Storage } from "../../core/storage/storage.ts"
import { sendHeartbeat } from "../../server/send-heartbeat.ts"
import { newPath } from "../core/storage/backup/databases.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { resourcesOf } from "../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"

/** Advances the clock in steps, between which the database commits. */
const pass = Effect.fnUntraced(function* (seconds: number) {
  for (let step = 0; step < seconds; step++) {
    yield* TestClock.adjust("1 second")
    yield* Effect.callback<void>((resume) => void setImmediate(() => resume(Effect.void)))
  }
})

const full = Effect.fail(new StorageError({ operation: "write", reason: "the disk is full", retryable: true }))

const start = Effect.fnUntraced(function* (feed = new ScriptedFeed(), path = ":memory:") {
  const faults: Record<"commitBatch" | "renew" | "send", Effect.Effect<void, StorageError>> = {
    commitBatch: Effect.void,
    renew: Effect.void,
    send: Effect.void,
  }
  const fault = (name: keyof typeof faults) => Effect.suspend(() => faults[name])
  let sent = 0
  const log: Array<string> = []
  const faulty = Storage.useSync((real) =>
    Storage.of({
      ...real,
      commitBatch: (...args) => Effect.andThen(fault("commitBatch"), real.commitBatch(...args)),
      renew: (...args) => Effect.andThen(fault("renew"), real.renew(...args)),
    }),
  )
  const runtime = yield* Blockwatcher.layer({
    storage: Layer.provide(Layer.effect(Storage, faulty), layerSqlite({ path })),
    plugins: [scriptedSource(feed)],
    resources: {
      networks: [{ id: "net", module: "scripted", config: {} }],
      monitors: [{ id: "all", network: "net", selector: { name: "A" }, sinks: [] }],
    },
    heartbeat: Effect.map(fault("send"), () => void sent++),
  }).pipe(Layer.provide(Logger.layer([Logger.make(({ message }) => log.push(String(message)))])), Layer.build)
  return {
    feed,
    faults,
    resources: resourcesOf(runtime),
    reasons: () => log.filter((line) => line.startsWith("no heartbeat")),
    /** Lets time pass, and counts the heartbeats since the last call. */
    countFor: (seconds: number) =>
      Effect.map(pass(seconds), () => {
        const count = sent
        sent = 0
        return count
      }),
  }
})

describe("the heartbeat", () => {
  it.effect("comes once a minute from the owner, and from a standby only after it has taken over", () =>
    Effect.gen(function* () {
      const [path, scope] = [yield* newPath, yield* Scope.fork(yield* Effect.scope)]
      const owner = yield* Scope.provide(start(undefined, path), scope)
      assert.strictEqual(yield* owner.countFor(30), 1)
      const standby = yield* start(undefined, path)
      assert.strictEqual(yield* owner.countFor(120), 2)
      assert.strictEqual(yield* standby.countFor(0), 0)
      assert.deepStrictEqual(standby.reasons(), ["no heartbeat: this process owns no network"])
      yield* Scope.close(scope, Exit.void)
      assert.strictEqual(yield* standby.countFor(60), 1)
      assert.strictEqual(yield* owner.countFor(0), 0)
    }),
  )

  it.effect("stops for a failed network, unless it is paused", () =>
    Effect.gen(function* () {
      const { countFor, reasons, resources } = yield* start(
        Object.assign(new ScriptedFeed(), { refusal: "wrong chain" }),
      )
      assert.strictEqual(yield* countFor(70), 0)
      assert.deepStrictEqual(reasons(), ["no heartbeat: network net: wrong chain"])
      yield* resources.pauseNetwork("net")
      assert.strictEqual(yield* countFor(30), 1)
    }),
  )

  it.effect("stops for a trouble of the whole network, and not for that of one node", () =>
    Effect.gen(function* () {
      const { countFor, reasons } = yield* start()
      const ofNode = yield* makeTrouble({ network: "net", node: "spare" })
      const ofNetwork = yield* makeTrouble({ network: "net" })
      ofNode("node_down")
      assert.strictEqual(yield* countFor(30), 1)
      ofNetwork("chain_silent", "for an hour")
      assert.strictEqual(yield* countFor(70), 0)
      assert.deepStrictEqual(reasons(), ["no heartbeat: network net: no node has a new block: for an hour"])
      ofNetwork(null)
      assert.strictEqual(yield* countFor(10), 1)
    }),
  )

  it.effect.each([
    ["the database accepts no write", "renew", full, "the disk is full"],
    ["the database accepts only small writes", "commitBatch", full, "the disk is full"],
    ["a write hangs", "renew", Effect.sleep("125 seconds"), "accepted no write within 10 s"],
    ["its receiver hangs", "send", Effect.never, "did not answer within 10 s"],
    ["sending it throws", "send", Effect.die(new Error("a bug")), "a bug"],
  ] as const)("stops while %s, logs that once, and resumes without waiting a minute", ([, name, fault, reason]) =>
    Effect.gen(function* () {
      const { countFor, faults, feed, reasons } = yield* start()
      assert.strictEqual(yield* countFor(30), 1)
      faults[name] = fault
      feed.append([{ name: "A", value: 1n }])
      const during = yield* countFor(120)
      faults[name] = Effect.void
      assert.deepStrictEqual([during, yield* countFor(30)], [0, 1])
      assert.lengthOf(reasons(), 1)
      assert.include(reasons()[0], reason)
    }),
  )

  it.live("is a GET, and a refusal does not show the URL's path", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      const send = sendHeartbeat(Redacted.make(new URL("/ping/s3cret?up=1", receiver.origin)))
      yield* send
      assert.deepInclude(receiver.requests[0], { method: "GET", path: "/ping/s3cret?up=1" })
      receiver.always(respond(404))
      assert.strictEqual(
        (yield* Effect.flip(send)).message,
        `HTTP 404 from ${receiver.origin}; check BLOCKWATCHER_HEARTBEAT_URL`,
      )
    }),
  )
})
