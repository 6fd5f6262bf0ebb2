import { assert, describe, it } from "@effect/vitest"
import { Context, Deferred, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { KEPT_WITHOUT_EFFECT } from "../../../../core/definitions/audit/recorder.ts"
import { Actor, type AuditEntry, AuditLog, type AuditPageRequest, Seeds, StorageError } from "../../../../core/index.ts"
import { recorder } from "../../../support/host-sinks.ts"
import {
  databaseFile,
  networkNow,
  resourcesOf,
  type Runtime,
  startOver,
  startProcess,
} from "../../../support/runtime.ts"
import { allTransfers, definitions } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"

const plugins = [scriptedSource(new ScriptedFeed())]
const network = (config: object = {}) => ({ id: "test", module: "scripted", config })
const resources = { networks: [network()], monitors: [allTransfers([])] }

const logOf = (runtime: Runtime) => Context.get(runtime, AuditLog)

const entriesOf = (runtime: Runtime, request?: AuditPageRequest) =>
  Effect.map(logOf(runtime).entries(request), ({ entries }) => entries)

const line = ({ actor, operation, resource, outcome }: AuditEntry) => `${actor}: ${operation} ${resource} ${outcome}`

const linesOf = (runtime: Runtime, request?: AuditPageRequest) =>
  Effect.map(entriesOf(runtime, request), (entries) => entries.map(line))

const running = (runtime: Runtime) =>
  waitFor("it runs", networkNow(runtime, "test"), ({ state }) => state === "RUNNING")

const DOWN = new StorageError({ operation: "any", reason: "it is down", retryable: true })

describe("the audit log", () => {
  it.live("has the values that a list gains and loses, up to 100", () =>
    Effect.gen(function* () {
      const { runtime } = yield* startProcess(yield* databaseFile, { plugins })
      const { putList, changeList, deleteList } = resourcesOf(runtime)
      const many = Array.from({ length: 100 }, (_, i) => `v${i}`)
      yield* putList({ id: "l", values: [...many, "v0"] })
      yield* putList({ id: "l", values: ["a"] })
      yield* changeList("l", { add: ["0xB"], remove: ["a", "absent"] })
      yield* deleteList("l")
      assert.deepStrictEqual(
        (yield* entriesOf(runtime)).map(({ before, after }) => after ?? before),
        [
          { count: 100, added: 100, removed: 0, addedValues: many, removedValues: [] },
          { count: 1, added: 1, removed: 100 },
          { count: 1, added: 1, removed: 1, addedValues: ["0xb"], removedValues: ["a"] },
          { count: 1, values: ["0xb"] },
        ],
      )
    }),
  )

  it.live("has a row for each seed and resource that changes something, and none for a restart", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const seeds = (monitor: object, values: string) =>
        [
          { kind: "monitor", path: "monitors/all.json", text: JSON.stringify(allTransfers([], monitor)) },
          { kind: "list", path: "lists/l.txt", text: values },
        ] as const
      const options = {
        plugins,
        resources: { networks: [network()], lists: [{ id: "k", values: ["a"] }] },
        seeds: seeds({}, "a\nb"),
      }
      yield* (yield* startProcess(path, options)).close
      const { runtime } = yield* startProcess(path, options)
      assert.deepStrictEqual(yield* linesOf(runtime), [
        "the program: putList k SUCCEEDED",
        "the program: putNetwork test SUCCEEDED",
        "seed files: putList l SUCCEEDED",
        "seed files: putMonitor all SUCCEEDED",
      ])
      const { apply } = Context.get(runtime, Seeds)
      assert.strictEqual(yield* apply(seeds({ enabled: true }, "b\na")), 2)
      assert.lengthOf(yield* entriesOf(runtime), 4)
      yield* apply(seeds({ enabled: false }, "b\nc\nd"))
      const [list, monitor] = yield* entriesOf(runtime, { last: 2 })
      assert.deepInclude(list, {
        kind: "list",
        before: { count: 2 },
        after: { count: 3, added: 2, removed: 1, addedValues: ["c", "d"], removedValues: ["a"] },
      })
      assert.deepNestedInclude(monitor, {
        "before.enabled": true,
        "after.enabled": false,
        arguments: { seed: "monitors/all.json" },
      })
    }),
  )

  it.live("records a program's changes and operations under its actor, masked and bounded", () =>
    Effect.gen(function* () {
      const { runtime } = yield* startOver(() => ({}), {
        plugins,
        resources: definitions([recorder("out").sink], { key: "first-secret" }),
      })
      const { putNetwork, putMonitor, pauseNetwork, deleteMonitor, deleteSink, deleteNetwork } = resourcesOf(runtime)
      yield* running(runtime)
      yield* Effect.all([
        pauseNetwork("test"),
        putNetwork(network({ key: "second-secret" })),
        putMonitor(allTransfers([], { selector: { name: "x".repeat(100_000) } })),
        // The supervisor's fiber stores these two.
        deleteMonitor("all", { discard: true }),
        deleteSink("out"),
        deleteNetwork("test"),
      ]).pipe(Effect.provideService(Actor, "ann"))
      const entries = yield* entriesOf(runtime, { actor: "ann" })
      assert.deepStrictEqual(
        entries.map(({ operation, resource, error }) => `${operation} ${resource} ${error}`),
        [
          "pauseNetwork test",
          "putNetwork test",
          "putMonitor all",
          "deleteMonitor all",
          "deleteSink out",
          "deleteNetwork test",
        ].map((one) => `${one} null`),
      )
      assert.deepNestedInclude(entries[1], { "after.config": { key: "***" }, arguments: { onlySecretsChanged: true } })
      assert.deepNestedInclude(entries[5], { "before.module": "scripted", after: null })
      assert.match(
        JSON.stringify(entries[2]!.after),
        /"network":"test","selector":\{"name":"\(100002 bytes with the hash \w+\)"\}/,
      )
      assert.notInclude(JSON.stringify(yield* entriesOf(runtime)), "-secret")
    }),
  )

  it.live.each([
    ["change:before", 0, []],
    ["change:after", 1, ["ann: putMonitor new SUCCEEDED"]],
  ] as const)("has a change and its row, or neither, if the server stops at %s", ([point, stored, rows]) =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const [reached, released] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
      let isArmed = false
      const pass = (at: string) =>
        isArmed && at === point
          ? Effect.andThen(Deferred.succeed(reached, undefined), Deferred.await(released))
          : Effect.void
      const options = { plugins, resources, startAfter: Effect.never }
      const stopping = yield* startProcess(path, options, ({ change }) => ({
        change: (changes) => Effect.andThen(pass("change:before"), Effect.tap(change(changes), pass("change:after"))),
      }))
      const other = yield* startProcess(path, options)
      isArmed = true
      const input = allTransfers([], { id: "new" })
      const call = { actor: "ann", operation: "putMonitor", args: { input } }
      yield* Effect.forkScoped(logOf(stopping.runtime).record(call, stopping.resources.putMonitor(input)))
      yield* Effect.addFinalizer(() => Deferred.succeed(released, undefined))
      yield* Deferred.await(reached)
      assert.lengthOf((yield* other.storage.resources).monitors, 1 + stored)
      assert.deepStrictEqual(yield* linesOf(other.runtime, { actor: "ann" }), [...rows])
    }),
  )

  it.live("says that the outcome is unknown from before an operation until after it", () =>
    Effect.gen(function* () {
      let isReached = false
      const pause = () =>
        Effect.andThen(
          Effect.sync(() => void (isReached = true)),
          Effect.never,
        )
      const { runtime } = yield* startOver(() => ({}), { plugins })
      const call = { actor: "ann", operation: "addedLater", args: { network: "test", note: "a secret" } }
      const fiber = yield* Effect.forkChild(logOf(runtime).record(call, pause()))
      yield* waitUntil("it has begun", () => isReached)
      const during = yield* entriesOf(runtime)
      yield* Fiber.interrupt(fiber)
      assert.deepStrictEqual(yield* entriesOf(runtime), during)
      assert.deepStrictEqual(during.map(line), ["ann: addedLater test UNKNOWN"])
      assert.deepStrictEqual(during[0]!.arguments, { network: "test" })
      assert.match(during[0]!.error!, /outcome is unknown/)
    }),
  )

  it.live("keeps an operation from running without its row, and stores outcomes after an outage", () =>
    Effect.gen(function* () {
      let isDown = true
      const { runtime } = yield* startOver(
        ({ putAuditRow }) => ({
          putAuditRow: (row) => Effect.suspend(() => (isDown ? Effect.fail(DOWN) : putAuditRow(row))),
        }),
        { plugins, resources },
      )
      const { pauseNetwork, putMonitor } = resourcesOf(runtime)
      yield* running(runtime)
      assert.strictEqual(yield* Effect.flip(pauseNetwork("test")), DOWN)
      assert.strictEqual((yield* networkNow(runtime, "test")).state, "RUNNING")
      const trial = { actor: "ann", operation: "putMonitor", args: { input: { id: "all", validateOnly: true } } }
      yield* logOf(runtime).record(trial, putMonitor(allTransfers([]), { validateOnly: true }))
      isDown = false
      const lines = yield* waitFor("both are stored", linesOf(runtime), ({ length }) => length === 4)
      assert.sameMembers(lines.slice(2), ["the program: pauseNetwork test FAILED", "ann: putMonitor all SUCCEEDED"])
      assert.lengthOf(yield* entriesOf(runtime, { changesOnly: true }), 3)
    }),
  )

  it.live("lets a flood of refusals push out only the same actor's refusals", () =>
    Effect.gen(function* () {
      const { runtime, storage } = yield* startOver(() => ({}), { plugins })
      const refuse = (actor: string) =>
        logOf(runtime).recordRefusal({ actor, operation: "deleteSink", args: { id: "x" } }, { code: "FORBIDDEN" })
      yield* Effect.provideService(resourcesOf(runtime).putList({ id: "l", values: [] }), Actor, "eve")
      yield* refuse("bob")
      for (let i = 0; i < KEPT_WITHOUT_EFFECT + 300; i++) yield* refuse("eve")
      const rows = yield* storage.auditRows({ by: null, changesOnly: false }, { before: 1e9, limit: 1e5 })
      assert.lengthOf(rows, KEPT_WITHOUT_EFFECT + 2)
      assert.deepStrictEqual(
        rows.slice(-2).map(({ actor, operation }) => `${actor} ${operation}`),
        ["bob deleteSink", "eve putList"],
      )
    }),
  )

  it.effect("deletes entries after its retention", () =>
    Effect.gen(function* () {
      const { runtime } = yield* startOver(() => ({}), { settings: { auditRetentionMs: 50_000 } })
      const put = (id: string) => resourcesOf(runtime).putList({ id, values: [] })
      yield* put("old")
      yield* TestClock.adjust("40 seconds")
      yield* put("new")
      const later = Effect.andThen(TestClock.adjust("1 second"), linesOf(runtime))
      const left = yield* waitFor("one is deleted", later, ({ length }) => length < 2)
      assert.deepStrictEqual(left, ["the program: putList new SUCCEEDED"])
    }),
  )
})
