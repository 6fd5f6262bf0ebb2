import { assert, it } from "@effect/vitest"
import { Context, Effect, Logger, References, Schema } from "effect"
import { Action, Actions, Feed, Match, Provider } from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { respond } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, type Runtime, startRuntime } from "../../../support/runtime.ts"
import { DATABASES, describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { backUp, newPath, onPostgres, onSqlite } from "./databases.ts"
import { logs, makeInstallation } from "./installation.ts"

const postgres = postgresServer()

const EMPTY = { SQLite: Effect.map(newPath, onSqlite), PostgreSQL: Effect.map(postgres.database, onPostgres) }

const pageAfter = (after: string) => (runtime: Runtime) => Context.get(runtime, Feed).matches({ first: 1000, after })

const newestPosition = (runtime: Runtime) => Effect.map(pageAfter("0")(runtime), ({ endCursor }) => endCursor)

const errorOf = (runtime: Runtime, text: string) =>
  waitFor(text, networkNow(runtime, "net"), ({ error }) => error?.includes(text) === true)

describeEachDatabase("a restore on %s", (name) => {
  it.live("takes over the replaced database: orphans are retracted, nothing repeats, and positions hold", () =>
    Effect.gen(function* () {
      const { chain, run, catchUp, faults, messages, monitor, sinks } = yield* makeInstallation
      const database = yield* EMPTY[name]
      const { file, position } = yield* run(database, (runtime) =>
        Effect.gen(function* () {
          const file = yield* backUp(database)
          chain.mine(5, logs)
          yield* catchUp(runtime)
          yield* resourcesOf(runtime).putSink({ ...sinks[1], id: "later" })
          yield* resourcesOf(runtime).putMonitor({ ...monitor, predicate: "false" })
          return { file, position: yield* newestPosition(runtime) }
        }),
      )
      chain.reorg(2, { length: 3, logs })
      const { takenOver } = yield* restore(database, file, "auto")
      assert.deepStrictEqual(takenOver, { networks: ["net"], resumed: [], changed: ["net"], added: ["sinks/later"] })
      assert.lengthOf((yield* run(database, pageAfter(position))).items, 3)
      assert.deepStrictEqual(faults("plain"), [])
      assert.lengthOf(messages("plain", "match"), 13)
      assert.isEmpty(messages("resets", "reset"))
    }),
  )

  it.live("with --move keeps the positions that another database refuses", () =>
    Effect.gen(function* () {
      const { chain, run } = yield* makeInstallation
      const [from, to] = [yield* EMPTY.SQLite, yield* EMPTY[name]]
      const position = yield* run(from, newestPosition)
      chain.mine(2, logs)
      assert.strictEqual((yield* Effect.flip(run(to, pageAfter(position))))._tag, "InvalidPosition")
      yield* restore(to, yield* backUp(from), "move")
      assert.lengthOf((yield* run(to, pageAfter(position))).items, 2)
    }),
  )

  it.live("of a lost database reuses no id or position, even when the same backup is restored twice", () =>
    Effect.gen(function* () {
      const { chain, run, catchUp, messages, receiver } = yield* makeInstallation
      const lost = yield* EMPTY[name]
      const { file, position } = yield* run(lost, (runtime) =>
        Effect.gen(function* () {
          const first = chain.reorg(1, { length: 2, logs })
          yield* catchUp(runtime)
          const file = yield* backUp(lost)
          // The backup holds block 5 of the first fork as retracted, and that of the second as canonical.
          chain.restore(first)
          chain.mine(3, logs)
          yield* catchUp(runtime)
          return { file, position: yield* newestPosition(runtime) }
        }),
      )
      const positions = [position]
      for (const [database, mode] of [
        [yield* EMPTY[name], "auto"],
        [lost, "new-generation"],
      ] as const) {
        const before = receiver.requests.map(({ headers }) => headers["webhook-id"])
        chain.reorg(2, { length: 3, logs })
        const { networks } = yield* restore(database, file, mode)
        assert.deepStrictEqual(networks, [{ id: "net", cursor: endOf(6), isLost: true }])
        yield* run(database, (runtime) =>
          Effect.gen(function* () {
            for (const old of positions) {
              const pageBefore = Context.get(runtime, Feed).matches({ last: 1000, before: old })
              for (const page of [pageAfter(old)(runtime), pageBefore])
                assert.strictEqual((yield* Effect.flip(page))._tag, "StalePosition")
            }
            const { items, endCursor } = yield* pageAfter("0")(runtime)
            assert.lengthOf(items, chain.head.number)
            assert.lengthOf((yield* pageAfter(items[0]!.cursor)(runtime)).items, items.length - 1)
            positions.push(endCursor)
          }),
        )
        for (const { headers } of receiver.requests.slice(before.length))
          assert.notInclude(before, headers["webhook-id"])
      }
      assert.deepStrictEqual(
        messages("resets", "reset").map(({ after }) => after),
        [6, 4, 6, 4].map(endOf),
      )
      assert.isEmpty(messages("plain", "reset"))
    }),
  )

  it.live.each(["this", "another"])(
    "parks action deliveries that could repeat a call of %s process, until they are retried",
    (payer) =>
      Effect.gen(function* () {
        const { chain, run, start } = yield* makeInstallation
        let calls = 0
        const pay = Provider.operation({
          name: "pay",
          repeat: "never",
          input: Schema.Null,
          output: Schema.Int,
          refusal: Schema.Never,
          call: () => Effect.sync(() => ++calls),
        })
        const action = Action.make({
          name: "pay",
          on: Match.of("all", Schema.Unknown),
          calls: { pay },
          run: (context) => context.calls.pay(null),
        })
        const until = (runtime: Runtime, state: "succeeded" | "parked", count: number) =>
          waitFor(state, Context.get(runtime, Actions).list({ state }), ({ deliveries }) => deliveries.length === count)
        const lost = yield* EMPTY.SQLite
        const file = yield* run(
          lost,
          (runtime) =>
            Effect.gen(function* () {
              yield* until(runtime, "succeeded", 5)
              const file = yield* backUp(lost)
              chain.mine(1, logs)
              yield* until(runtime, "succeeded", 6)
              return file
            }),
          [action],
        )
        const database = yield* EMPTY[name]
        yield* restore(database, file, "auto")
        const relay = Action.make({ name: "pay", on: Match.of("all", Schema.Unknown), run: async () => ++calls })
        const runtime = yield* start(database, [payer === "this" ? action : relay])
        const [parked] = (yield* until(runtime, "parked", 1)).deliveries
        assert.deepStrictEqual([parked!.code, calls], ["records_lost", 6])
        yield* Context.get(runtime, Actions).retry(parked!.id)
        yield* until(runtime, "succeeded", 6)
        assert.strictEqual(calls, 7)
      }),
  )
})

describeEachDatabase("a restore on %s", (name) => {
  it.live("takes nothing over from an unrelated database, and sends no match until the reset is accepted", () =>
    Effect.gen(function* () {
      const { chain, run, start, catchUp, receiver, messages } = yield* makeInstallation
      const [lost, unrelated] = [yield* EMPTY[name], yield* EMPTY[name]]
      const file = yield* run(lost, () => backUp(lost))
      chain.mine(1, logs)
      yield* run(unrelated, () => Effect.void)
      assert.isNull((yield* restore(unrelated, file, "auto")).takenOver)
      const before = receiver.requests.length
      receiver.always(respond(400))
      yield* Effect.scoped(
        Effect.flatMap(start(unrelated), (runtime) => errorOf(runtime, "until sink resets accepts a reset")),
      )
      for (const { body } of receiver.requests.slice(before)) {
        assert.deepStrictEqual(JSON.parse(body.toString()), { type: "reset", network: "net", after: endOf(5) })
      }
      receiver.always(respond(200))
      yield* run(unrelated, () => Effect.void)
      chain.mine(1, logs)
      yield* catchUp(yield* start(unrelated))
      assert.lengthOf(messages("resets", "reset"), 1)
    }),
  )

  it.live("brings back a network that was deleted after the backup", () =>
    Effect.gen(function* () {
      const { chain, run, catchUp, messages } = yield* makeInstallation
      const database = yield* EMPTY[name]
      const file = yield* run(database, (runtime) =>
        Effect.gen(function* () {
          const file = yield* backUp(database)
          chain.mine(3, logs)
          yield* catchUp(runtime)
          yield* resourcesOf(runtime).deleteMonitor("all")
          yield* resourcesOf(runtime).deleteNetwork("net")
          return file
        }),
      )
      chain.reorg(1, { length: 2, logs })
      yield* restore(database, file, "auto")
      yield* run(database, () => Effect.void)
      assert.deepStrictEqual(
        messages("resets", "reset").map(({ after }) => after),
        [endOf(5)],
      )
    }),
  )
})

it.live("resets are rejected for a sink without a reset function", () =>
  Effect.gen(function* () {
    const sink = { id: "host", resets: true, deliver: () => Effect.void }
    const { message } = yield* Effect.flip(startRuntime({ resources: { sinks: [sink] } }))
    assert.include(message, "has no reset function")
    yield* startRuntime({ resources: { sinks: [{ ...sink, reset: () => Effect.void }] } })
  }),
)

for (const name of DATABASES) {
  it.live(
    `a new network continues from the checkpoint that a deletion logged, unless the hash differs (${name})`,
    () =>
      Effect.gen(function* () {
        const { chain, start, catchUp, network, monitor } = yield* makeInstallation
        const runtime = yield* start(yield* EMPTY[name])
        const resources = resourcesOf(runtime)
        yield* catchUp(runtime)
        let log = ""
        yield* resources.deleteMonitor("all")
        yield* resources
          .deleteNetwork("net")
          .pipe(
            Effect.provide(Logger.layer([Logger.make(({ message }) => (log += message))])),
            Effect.provideService(References.MinimumLogLevel, "Error"),
          )
        const checkpoint = JSON.parse(/last checkpoint was (\{.*?\})/.exec(log)![1]!)
        assert.deepStrictEqual(checkpoint, { ...endOf(5), hash: chain.head.hash })
        chain.mine(2, logs)
        const startAt = (start: unknown) => resources.putNetwork({ ...network, config: { ...network.config, start } })
        yield* startAt({ ...checkpoint, hash: chain.head.hash })
        yield* resources.putMonitor(monitor)
        yield* errorOf(runtime, `but the node has ${checkpoint.hash}`)
        yield* startAt(checkpoint)
        yield* catchUp(runtime)
        assert.lengthOf((yield* pageAfter("0")(runtime)).items, 2)
      }),
    { tags: [name] },
  )
}
