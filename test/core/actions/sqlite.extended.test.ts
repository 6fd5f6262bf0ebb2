import { assert, describe } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/sqlite"
import { Clock, Duration, Effect, Schema } from "effect"
import { Action } from "../../../core/actions/define/action.ts"
import { Provider } from "../../../core/actions/define/provider.ts"
import { EventStore } from "../../../core/actions/event-store.ts"
import { layerSqlite } from "../../../core/storage/sqlite/layer.ts"
import { waitFor } from "../../support/wait.ts"
import { databaseFiles } from "../storage/sqlite/files.ts"
import { actionsContract } from "./contract.ts"
import { crashes } from "./contract/crashes.ts"
import { AT_ONCE, Noted, testOn, Transfers, writeMatch } from "./contract/fixtures.ts"
import { lostCommits } from "./contract/lost-commits.ts"
import { Credit, type Databases, entities, prepare, start } from "./program.ts"

const file = databaseFiles()
let created = 0

/** Everything in one file. */
const own = Effect.sync((): Databases => {
  const serial = ++created
  return {
    name: "runtime",
    storage: layerSqlite({ path: file(`${serial}/runtime.db`) }),
    store: EventStore.layerRuntime({ entities, prepare }),
  }
})

/** The program's tables in a file of its own. */
const another = Effect.gen(function* () {
  const serial = ++created
  const orm = yield* Effect.acquireRelease(
    Effect.promise(() => MikroORM.init({ entities, dbName: file(`${serial}.db`), driverOptions: { timeout: 0 } })),
    (opened) => Effect.promise(() => opened.close(true)),
  )
  yield* Effect.promise(() => prepare(orm))
  return {
    name: "program",
    storage: layerSqlite({ path: file(`${serial}/runtime.db`) }),
    store: EventStore.layer(orm),
  } satisfies Databases
})

describe("actions that write the runtime's own SQLite database", () => actionsContract(own))
describe("actions that write another SQLite database", () =>
  actionsContract(another, ["running", "calls", "runners", "sharing", "standing", "batches"]))

lostCommits(testOn(another))

describe("crashes", () => crashes(testOn(another)))

testOn(another)("a backlog in one store does not hold up the other", (databases) =>
  Effect.gen(function* () {
    const types: Array<string> = []
    const action = Action.async({
      name: "both",
      on: [Noted, Transfers],
      run: async ({ event }) => types.push(event.type),
    })
    const host = yield* start(databases, [action], { settings: { concurrency: 0 } })
    for (const id of ["a", "b", "c"]) {
      yield* writeMatch(host, ["both"], { id })
      yield* host.actions.emit(Noted, { text: id })
    }
    const { until } = yield* start(databases, [action], { settings: { concurrency: 1 } })
    yield* until("succeeded", "both", 6)
    assert.strictEqual(types.join(), "match,noted,match,noted,match,noted")
  }),
)

testOn(own)("a commit that SQLite rolls back does not mark the delivery as succeeded", (databases) =>
  Effect.gen(function* () {
    const credit = Action.async({
      name: "credit",
      on: Noted,
      retry: AT_ONCE,
      run: async ({ em }) => em.create(Credit, { id: "a", amount: "1" }),
    })
    const { actions, sql, until } = yield* start(databases, [credit])
    // A full disk also ends the whole transaction.
    yield* sql(`create trigger first_run_fails before delete on blockwatcher_runs
      when old.number = 1 begin select raise(rollback, 'disk full'); end`)
    yield* actions.emit(Noted, { text: "a" })
    yield* until("succeeded", "credit")
    assert.lengthOf(yield* sql("select id from credits"), 1)
  }),
)

testOn(another)(
  "records are removed if their delivery succeeds or is pruned after a sweep has passed it",
  (databases) =>
    Effect.gen(function* () {
      const pay = Provider.operation({
        name: "pay",
        repeat: "never",
        input: Schema.String,
        output: Schema.String,
        refusal: Schema.Never,
        call: () => Effect.succeed("paid"),
      })
      const action = Action.make({ name: "pays", on: Transfers, calls: { pay }, run: ({ calls }) => calls.pay("a") })
      const ids = ["late", "pruned", "failed", "prompt"]
      const states = new Map(ids.map((id) => [id, { canonical: true, life: 1 }]))
      const table = "blockwatcher_action_deliveries"
      yield* Effect.scoped(
        Effect.gen(function* () {
          const first = yield* start(databases, [action], { states })
          for (const id of ids) yield* writeMatch(first, ["pays"], { id })
          yield* first.until("succeeded", "pays", 4)
          yield* first.runtimeSql(
            `update ${table} set settled_at = 1, state = iif(match_id = 'prompt', state, 'failed')`,
          )
        }),
      )
      const real = yield* Clock.Clock
      const hurried: Clock.Clock = Object.assign(Object.create(real), {
        sleep: (time: Duration.Duration) => real.sleep(Duration.toSeconds(time) === 10 ? Duration.millis(20) : time),
      })
      const { sql, runtimeSql } = yield* Effect.provideService(start(databases, [action]), Clock.Clock, hurried)
      const untilLeft = (count: number) =>
        waitFor(
          `${count} calls are left`,
          sql("select 1 from blockwatcher_provider_calls"),
          ({ length }) => length === count,
        )
      yield* untilLeft(3)
      yield* runtimeSql(`update ${table} set state = 'succeeded' where match_id = 'late'`)
      yield* untilLeft(2)
      yield* runtimeSql(`delete from ${table} where match_id = 'pruned'`)
      yield* untilLeft(1)
    }),
)
