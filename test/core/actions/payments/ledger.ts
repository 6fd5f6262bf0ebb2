/* Ledgers that have no key of their own, one for each way to write. As a program, it runs them for a test. */
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { Effect, Layer, Schema } from "effect"
import { Pool } from "pg"
import { Action, Actions, EventStore, fromPg, layerPostgres, Match } from "../../../../core/index.ts"
import { Credit, entities, prepare, SETTINGS } from "../program.ts"

const LEVELS = ["read committed", "repeatable read", "serializable"] as const

const nameOf = (level: string) => level.replace(" ", "-")

export const WAYS = ["em", ...LEVELS.map(nameOf)]

export const monitorsOf = (way: string) => [`${way}-1`, `${way}-2`]

export const eventStore = EventStore.layerRuntime({ entities, prepare })

/** Each run adds a row with its way as the tenant, and then awaits `beforeCommit`. */
export const actionsOf = (pool: Pool, beforeCommit: (run: string) => Promise<unknown>) => {
  const common = (name: string) => ({
    name,
    on: monitorsOf(name).map((monitor) => Match.of(monitor, Schema.Unknown)),
    retry: { maxAttempts: 1 },
    timeoutMs: 300_000,
  })
  const withEm = (amount: string) => async (context: any) => {
    context.em.create(Credit, { id: randomUUID(), tenant: "em", amount })
    await beforeCommit(`em ${amount}`)
  }
  const withTx = (way: string, amount: string) => async (context: any) => {
    await context.tx.query("insert into credits values ($1, $2, $3)", [randomUUID(), way, amount])
    await beforeCommit(`${way} ${amount}`)
  }
  return [
    Action.whileStanding({ ...common("em"), apply: withEm("1"), revert: withEm("-1") }),
    ...LEVELS.map((isolation) =>
      Action.whileStanding({
        ...common(nameOf(isolation)),
        client: fromPg(pool, { isolation }),
        apply: withTx(nameOf(isolation), "1"),
        revert: withTx(nameOf(isolation), "-1"),
      }),
    ),
  ]
}

if (import.meta.main) {
  const url = process.argv[2]!
  const seen = new Set<string>()
  const waitOnce = async (run: string) => {
    if (seen.has(run)) return
    seen.add(run)
    await Promise.all([once(process, "SIGCONT"), console.log(`waits: ${run}`)])
  }
  await Actions.layer({ actions: actionsOf(new Pool({ connectionString: url }), waitOnce), settings: SETTINGS }).pipe(
    Layer.provide(eventStore),
    Layer.provide(layerPostgres({ url })),
    Layer.launch,
    Effect.runPromise,
  )
}
