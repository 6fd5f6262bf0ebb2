/* A process that runs a ledger's actions. A file named after a point makes the first run that gets there signal itself, or wait. */
import { once } from "node:events"
import { readFileSync, unlinkSync } from "node:fs"
import { join } from "node:path"
import { Effect, Layer, Result, Schema } from "effect"
import { eventsOf } from "../../../../core/actions/define/context.ts"
import {
  Action,
  Actions,
  type DatabaseClient,
  EventStore,
  EventType,
  layerPostgres,
  Match,
} from "../../../../core/index.ts"
import { add, handlerFor, type Ledger, LIBRARIES, type Library, type Opening } from "./libraries.ts"

export interface Task extends Opening {
  readonly library: Library
  /** Set if the library's MikroORM is also the event store. */
  readonly isStore?: true
  readonly batch?: number
  readonly storageUrl: string
  /** The folder of the files that name points. */
  readonly points: string
}

export const storeOf = ({ isStore, url }: Task, { orm }: Ledger): ReturnType<typeof EventStore.postgres> =>
  isStore ? EventStore.layer(orm) : EventStore.postgres(`${url}?schema=blockwatcher`)

export type Point = "between-writes" | "after-write" | "before-commit" | "after-commit"

const Credited = EventType.make({ name: "credited", version: 1, schema: Schema.Struct({ amount: Schema.Int }) })

/** In place of a signal in a point's file, this makes the run wait until its process gets SIGCONT. */
export const WAIT = "wait"

/** One action adds each transfer to the account a, and emits an event by which the other adds it to b. */
export const actionsOf = (ledger: Ledger, { batch }: Task, reach: (point: Point) => Promise<void> = async () => {}) => {
  let hasWritten = false
  const client: DatabaseClient = {
    ...ledger.client,
    transaction: async (work) => {
      await ledger.client.transaction((tx) => work(tx).then(() => void (hasWritten && reach("before-commit"))))
      if (hasWritten) await reach("after-commit")
    },
  }
  const change = (sign: number) => async (context: any) => {
    for (const { payload } of eventsOf(context) as ReadonlyArray<any>) {
      const amount = sign * Number(payload.args.value)
      await add(ledger, context.tx, "a", 2 * amount)
      await reach("between-writes")
      await add(ledger, context.tx, "a", -amount)
      await context.emit(Credited, { amount })
    }
    hasWritten = true
    await reach("after-write")
  }
  const policy = { ...(batch && { batch }), timeoutMs: 2_000, retry: { initialBackoffMs: 10, maxBackoffMs: 100 } }
  const on = Match.of("all", Schema.Struct({ args: Schema.Struct({ value: Schema.String }) }))
  return [
    Action.whileStanding({
      name: "credit",
      on,
      client,
      ...policy,
      apply: handlerFor(ledger, change(1)),
      revert: handlerFor(ledger, change(-1)),
    }),
    Action.make({
      name: "mirror",
      on: Credited,
      client: ledger.client,
      ...policy,
      run: handlerFor(ledger, async (context) => {
        for (const { payload } of eventsOf(context) as ReadonlyArray<any>)
          await add(ledger, context.tx, "b", payload.amount)
      }),
    }),
  ]
}

if (import.meta.main) {
  const task: Task = JSON.parse(process.argv[2]!)
  const reach = async (point: Point) => {
    const order = Result.try(() => {
      const text = readFileSync(join(task.points, point), "utf8")
      unlinkSync(join(task.points, point))
      return text
    }).pipe(Result.getOrUndefined)
    if (order === WAIT) await Promise.all([once(process, "SIGCONT"), console.log("waits")])
    else if (order !== undefined) process.kill(process.pid, order)
  }
  const ledger = await LIBRARIES[task.library](task)
  const actions = actionsOf(ledger, task, reach)
  await Actions.layer({ actions, settings: { concurrency: 16, drainTimeoutMs: 5_000, retentionMs: 3_600_000 } }).pipe(
    Layer.provide([storeOf(task, ledger), layerPostgres({ url: task.storageUrl })]),
    Layer.tap(() => Effect.sync(() => console.log("started"))),
    Layer.launch,
    Effect.runPromise,
  )
}
