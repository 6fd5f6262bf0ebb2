import { fork } from "node:child_process"
import { once } from "node:events"
import { defineEntity, p } from "@mikro-orm/core"
import { Context, Effect, Layer, Schema } from "effect"
import { Action, Actions, EventStore, EventType, layerPostgres } from "../../core/index.ts"
import { postgres } from "../../test/support/postgres.ts"
import { contend, type Measured, startClock } from "../contender.ts"

/** Compares one process with two that credit accounts in one PostgreSQL database. */
export interface ProcessesTask {
  readonly deliveries: number
  readonly accounts: number
  readonly oneAtATime: boolean
  /** Set for a process that runs the action. */
  readonly url?: string
}

export interface ProcessSpeeds {
  readonly one: Measured
  readonly two: Measured
}

/** The share of the deliveries that runs before the clock starts, while the processes start and warm up. */
const WARM_UP = 0.4

const Account = defineEntity({
  name: "Account",
  properties: { id: p.text().primary(), balance: p.integer(), version: p.integer().version() },
})

const Deposited = EventType.make({ name: "deposited", version: 1, schema: Schema.String })

const runtime = (url: string, task: ProcessesTask, concurrency: number) => {
  const credit = Action.async({
    name: "credit",
    on: Deposited,
    ...(task.oneAtATime && { oneAtATime: ({ payload }) => payload }),
    run: async ({ event, em }) => (await em.findOneOrFail(Account, event.payload)).balance++,
  })
  return Actions.layer({
    actions: [credit],
    settings: { concurrency, drainTimeoutMs: 0, retentionMs: 3_600_000 },
  }).pipe(Layer.provideMerge(EventStore.layerRuntime({ entities: [Account] })), Layer.provide(layerPostgres({ url })))
}

const startProcess = (task: ProcessesTask) =>
  Effect.acquireRelease(
    Effect.sync(() => fork(import.meta.filename, [JSON.stringify(task)])),
    (child) => Effect.promise(async () => child.kill() && (await once(child, "exit"))),
  )

const measure = Effect.fnUntraced(function* (url: string, task: ProcessesTask, processes: number) {
  const { deliveries, accounts } = task
  const services = yield* Layer.build(runtime(url, task, 0))
  const { orm } = Context.get(services, EventStore)
  const sql = (statement: string) =>
    Effect.promise(() => orm.em.getConnection().execute(statement) as Promise<Array<any>>)
  yield* Effect.promise(() => orm.schema.update())
  yield* sql(`insert into account (id, balance) select generate_series(0, ${accounts - 1}), 0`)
  const emit = (i: number) => Context.get(services, Actions).emit(Deposited, `${i % accounts}`)
  yield* Effect.forEach(Array(deliveries).keys(), emit, { concurrency: 256, discard: true })

  const untilCredited = (least: number) =>
    sql("select sum(balance) as total from account").pipe(
      Effect.map(([{ total }]) => Number(total)),
      Effect.delay(100),
      Effect.repeat({ until: (total) => total >= least }),
      Effect.timeout("5 minutes"),
    )
  yield* Effect.replicateEffect(startProcess({ ...task, url }), processes)
  const before = yield* untilCredited(deliveries * WARM_UP)
  const read = startClock()
  return read((yield* untilCredited(deliveries)) - before)
}, Effect.scoped)

const compare = Effect.fnUntraced(function* (task: ProcessesTask) {
  if (task.url !== undefined) {
    process.once("disconnect", () => process.exit())
    return yield* Layer.launch(runtime(task.url, task, 16))
  }
  const server = yield* postgres
  return {
    one: yield* measure(yield* Effect.promise(() => server.database("one")), task, 1),
    two: yield* measure(yield* Effect.promise(() => server.database("two")), task, 2),
  } satisfies ProcessSpeeds
}, Effect.scoped)

await contend((task: ProcessesTask) => Effect.runPromise(compare(task)))
