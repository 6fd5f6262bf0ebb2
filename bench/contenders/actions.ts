import { defineEntity, type MikroORM, p } from "@mikro-orm/core"
import { Context, Effect, Layer, Schema, type Scope } from "effect"
import { Pool } from "pg"
import {
  Action,
  Actions,
  EventStore,
  EventType,
  fromPg,
  layerPostgres,
  layerSqlite,
  type Storage,
} from "../../core/index.ts"
import { open as openSqlite } from "../../core/storage/sqlite/open.ts"
import { contend, startClock } from "../contender.ts"

/** Stores a backlog of deliveries that each write one row, or handles that backlog in one of three ways. */
export interface ActionsTask {
  /** The URL of a PostgreSQL database, or the path of an SQLite file. */
  readonly database: string
  readonly deliveries: number
  readonly work: "fill" | "em" | "fromPg" | "bare"
}

const CONCURRENCY = 16

const Credit = defineEntity({
  name: "Credit",
  tableName: "credits",
  properties: { id: p.text().primary(), amount: p.text() },
})

const CREDITS = "create table if not exists credits (id text not null primary key, amount text not null)"

const Deposited = EventType.make({
  name: "deposited",
  version: 1,
  schema: Schema.Struct({ id: Schema.String, amount: Schema.BigInt }),
})

let runs = 0

const credit = Action.make({
  name: "credit",
  on: Deposited,
  run: ({ event, em }) =>
    Effect.sync(() => {
      runs++
      em.create(Credit, { id: event.payload.id, amount: `${event.payload.amount}` })
    }),
})

const creditThrough = (pool: Pool) =>
  Action.async({
    name: "credit",
    on: Deposited,
    client: fromPg(pool, { isolation: "read committed" }),
    run: ({ event, tx }) => {
      runs++
      return tx.query(`${CREDITED} ($1, $2)`, [event.payload.id, `${event.payload.amount}`])
    },
  })

type Database = Layer.Layer<Storage, unknown>

const prepare = async (orm: MikroORM): Promise<void> => {
  const connection = orm.em.getConnection() as unknown as { execute(statement: string): Promise<unknown> }
  await connection.execute(CREDITS)
}

const start = (
  database: Database,
  action: Action<unknown, never>,
  concurrency: number,
): Effect.Effect<Actions["Service"], unknown, Scope.Scope> => {
  const settings = { concurrency, drainTimeoutMs: 10_000, retentionMs: 3_600_000 }
  const layer = Actions.layer({ actions: [action], settings }).pipe(
    Layer.provide(EventStore.layerRuntime({ entities: [Credit], prepare })),
    Layer.provide(database),
  )
  return Effect.map(Layer.build(layer), Context.get(Actions))
}

/** Emits the events without running any action. */
const fill = (database: Database, deliveries: number) =>
  Effect.scoped(
    Effect.gen(function* () {
      const actions = yield* start(database, credit, 0)
      const emit = (i: number) => actions.emit(Deposited, { id: `deposit-${i}`, amount: 10n ** 18n + BigInt(i) })
      yield* Effect.forEach(Array(deliveries).keys(), emit, { concurrency: 256, discard: true })
      return {}
    }),
  )

const runAll = (database: Database, action: Action<unknown, never>, deliveries: number) =>
  Effect.scoped(
    Effect.gen(function* () {
      runs = 0
      const actions = yield* start(database, action, CONCURRENCY)
      const read = startClock()
      // Counting in the database would slow the runs, so it starts after the last one.
      const succeeded = Effect.suspend(() =>
        runs < deliveries ? Effect.succeed(0) : actions.count({ state: "succeeded" }),
      )
      while ((yield* succeeded) < deliveries) yield* Effect.sleep(POLL_MS)
      return read(deliveries)
    }),
  )

/** How often to check whether all deliveries have run. */
const POLL_MS = 20

const END = `update blockwatcher_action_deliveries set state = 'succeeded', settled_at = `
const HANDLED = `insert into blockwatcher_handled_deliveries (delivery, handled_at) values `
const CREDITED = `insert into credits (id, amount) values `
const keyOf = (n: number) => n.toString(16).padStart(64, "0")

const bareOnSqlite = (path: string, deliveries: number) =>
  Effect.scoped(
    Effect.gen(function* () {
      const { native } = yield* openSqlite(path)
      const [begin, commit] = [native.prepare("BEGIN IMMEDIATE"), native.prepare("COMMIT")]
      const end = native.prepare(`${END} ? where pk = ?`)
      const handled = native.prepare(`${HANDLED} (?, ?)`)
      const credited = native.prepare(`${CREDITED} (?, ?)`)
      const read = startClock()
      for (let n = 1; n <= deliveries; n++) {
        begin.run()
        end.run(1, n)
        credited.run(`deposit-${n}`, `${10 ** 18}`)
        handled.run(keyOf(n), 1)
        commit.run()
      }
      return read(deliveries)
    }),
  )

/** Writes each row with a handled record, in one transaction. It has no queue to claim from. */
const bareOnPostgres = async (pool: Pool, deliveries: number) => {
  const numbers = Array(deliveries).keys()
  const loop = async () => {
    const connection = await pool.connect()
    for (const n of numbers) {
      await connection.query("begin")
      await connection.query(`${CREDITED} ($1, $2)`, [`deposit-${n}`, `${10 ** 18}`])
      await connection.query(`${HANDLED} ($1, $2)`, [keyOf(n), 1])
      await connection.query("commit")
    }
    connection.release()
  }
  const read = startClock()
  await Promise.all(Array.from({ length: CONCURRENCY }, loop))
  return read(deliveries)
}

const measure = Effect.fnUntraced(function* ({ database, deliveries, work }: ActionsTask) {
  const isPostgres = database.startsWith("postgres")
  const storage = isPostgres ? layerPostgres({ url: database }) : layerSqlite({ path: database })
  if (work === "fill") return yield* fill(storage, deliveries)
  if (work === "em") return yield* runAll(storage, credit, deliveries)
  if (!isPostgres) return yield* bareOnSqlite(database, deliveries)
  const pool = new Pool({ connectionString: database, max: CONCURRENCY })
  yield* Effect.addFinalizer(() => Effect.promise(() => pool.end()))
  if (work === "fromPg") return yield* runAll(storage, creditThrough(pool), deliveries)
  return yield* Effect.promise(() => bareOnPostgres(pool, deliveries))
})

await contend((task: ActionsTask) => Effect.runPromise(Effect.scoped(measure(task))))
