import { defineEntity, p } from "@mikro-orm/core"
import { Context, Effect, Layer, Schema } from "effect"
import { Client, Pool } from "pg"
import { Action, Actions, Blockwatcher, EventStore, fromDrizzle, fromPg, layerSqlite, Match } from "../../core/index.ts"
import { load } from "../../test/core/actions/clients/libraries.ts"
import { payingSource } from "../../test/core/actions/payments/source.ts"
import { allTransfers, transfer } from "../../test/support/scripted-network.ts"
import { ScriptedFeed } from "../../test/support/scripted-source.ts"
import { contend, type Measured, startClock } from "../contender.ts"

/** Stores a backlog of payments from a chain, and credits each to a balance. */
export interface DepositsTask {
  /** The URL of the program's PostgreSQL database. */
  readonly url: string
  /** The path of the runtime's SQLite file. */
  readonly path: string
  readonly deposits: number
  readonly way: "fromPg" | "fromDrizzle" | "em" | "house account"
}

export interface DepositCosts extends Measured {
  readonly roundTrips: number
  readonly runs: number
}

const ACCOUNTS = 1_000
const POLL_MS = 20

const Account = defineEntity({
  name: "Account",
  tableName: "accounts",
  properties: { id: p.integer().primary(), balance: p.integer(), version: p.integer().version() },
})

const costs = { roundTrips: 0, runs: 0 }

Client.prototype.query = new Proxy(Reflect.get(Client.prototype, "query"), {
  apply: (query, connection, args) => {
    costs.roundTrips++
    return Reflect.apply(query, connection, args)
  },
})

const creditOf = (way: DepositsTask["way"], pool: Pool) => {
  const options = { isolation: "read committed" } as const
  const action = (client: Action["client"], credit: (context: any, id: number) => Promise<unknown>) =>
    Action.whileStanding({
      on: Match.of("all", Schema.Struct({ args: Schema.Struct({ value: Schema.String }) })),
      client,
      apply: async (context) => {
        costs.runs++
        await credit(context, way === "house account" ? 0 : Number(context.event.payload.args.value) % ACCOUNTS)
      },
      revert: () => {},
    })
  if (way === "em") return action(undefined, async ({ em }, id) => (await em.findOneOrFail(Account, id)).balance++)
  if (way === "fromDrizzle") {
    const { sql } = load("drizzle-orm")
    const client = fromDrizzle(load("drizzle-orm/node-postgres").drizzle(pool), options)
    return action(client, ({ tx }, id) => tx.execute(sql`update accounts set balance = balance + 1 where id = ${id}`))
  }
  return action(fromPg(pool, options), ({ tx }, id) =>
    tx.query("update accounts set balance = balance + 1 where id = $1", [id]),
  )
}

const measure = Effect.fnUntraced(function* ({ url, path, deposits, way }: DepositsTask) {
  const pool = new Pool({ connectionString: url, max: 16 })
  yield* Effect.addFinalizer(() => Effect.promise(() => pool.end()))
  const feed = new ScriptedFeed()
  feed.append(...Array.from({ length: deposits }, (_, i) => [transfer(i)]))
  const start = (settings: { readonly actionConcurrency?: number }) =>
    Blockwatcher.layer({
      storage: layerSqlite({ path }),
      eventStore: EventStore.postgres(url, [Account]),
      plugins: [payingSource(feed, "block.hash")],
      actions: [creditOf(way, pool)],
      settings,
      resources: {
        networks: [{ id: "test", module: "scripted", config: { range: 500 } }],
        monitors: [allTransfers(["actions"])],
      },
    }).pipe(Layer.build, Effect.map(Context.get(Actions)))
  const untilAll = Effect.fnUntraced(function* (actions: Actions["Service"], state: "waiting" | "succeeded") {
    while ((yield* actions.count({ state })) < deposits) yield* Effect.sleep(POLL_MS)
  })

  yield* Effect.scoped(Effect.flatMap(start({ actionConcurrency: 0 }), (actions) => untilAll(actions, "waiting")))
  yield* Effect.promise(() =>
    pool.query(`insert into accounts (id, balance) select generate_series(0, ${ACCOUNTS}), 0`),
  )
  const actions = yield* start({})
  const read = startClock()
  costs.roundTrips = 0
  // Counting in the database would slow the runs, so it starts after the last one.
  while (costs.runs < deposits) yield* Effect.sleep(POLL_MS)
  yield* untilAll(actions, "succeeded")
  return { ...read(deposits), ...costs } satisfies DepositCosts
})

await contend((task: DepositsTask) => Effect.runPromise(Effect.scoped(measure(task))))
