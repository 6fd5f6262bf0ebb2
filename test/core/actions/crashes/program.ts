/* A program whose action books orders, and ends its process for the order "bad". It prints when each run begins and ends. */
import { writeSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import { Effect, Layer, Schema } from "effect"
import type { Pool } from "pg"
import {
  Action,
  Blockwatcher,
  EventStore,
  EventType,
  fromPg,
  layerPostgres,
  layerSqlite,
} from "../../../../core/index.ts"
import { Credit, entities, prepare } from "../program.ts"
import { newPool } from "../../../support/pool.ts"

const never = new Promise<never>(() => {})

const print = (line: string) => import.meta.main && writeSync(1, `${line}\n`)

const ENDS = {
  "an unawaited rejection": async () => {
    void Promise.reject(new Error("nobody awaits this"))
    await never
  },
  "a rejection as the run returns": () => void Promise.reject(new Error("nobody awaits this")),
  "a rejection after the run": () => void sleep(50).then(() => Promise.reject(new Error("nobody awaits this"))),
  "process.exit": () => process.exit(1),
  "a kill": () => void process.kill(process.pid, "SIGKILL"),
}

export interface Task {
  /** The URL of PostgreSQL, or the path of a SQLite file. */
  readonly database: string
  readonly writes: "em" | "client"
  /** How the bad order ends the process. Without it, the bug is mended. */
  readonly end?: keyof typeof ENDS
}

export const Ordered = EventType.make({ name: "ordered", version: 1, schema: Schema.String })

export const programOf = ({ database, writes, end }: Task, actionConcurrency: number) => {
  const work = async (action: string, order: string) => {
    const id = `${action} ${order}`
    print(`begins ${id}`)
    if (id === "book bad" && end !== undefined) await ENDS[end]()
    else await sleep(20)
    print(`ends ${id}`)
    return id
  }
  const withManager = (name: string) =>
    Action.make({
      name,
      on: Ordered,
      run: async ({ event, em }) => void em.create(Credit, { id: await work(name, event.payload), amount: "1" }),
    })
  const withClient = (name: string, pool: Pool) =>
    Action.make({
      name,
      on: Ordered,
      client: fromPg(pool, { isolation: "repeatable read" }),
      run: async ({ event, tx }) => {
        await tx.query("insert into credits (id, amount) values ($1, '1')", [await work(name, event.payload)])
      },
    })
  // The pool is so small that some claimed deliveries wait for a connection.
  const openPool = Effect.acquireRelease(
    Effect.sync(() => newPool(database, 4)),
    (pool) => Effect.promise(() => pool.end()),
  )
  return Layer.unwrap(
    Effect.gen(function* () {
      return Blockwatcher.layer({
        storage: database.startsWith("postgres") ? layerPostgres({ url: database }) : layerSqlite({ path: database }),
        eventStore: EventStore.layerRuntime({ entities, prepare }),
        plugins: [],
        actions: [writes === "em" ? withManager("book") : withClient("book", yield* openPool), withManager("audit")],
        settings: { actionConcurrency },
      })
    }),
  )
}

if (import.meta.main) await Effect.runPromise(Layer.launch(programOf(JSON.parse(process.argv[2]!), 16)))
