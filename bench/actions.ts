import { Postgres } from "../test/support/postgres.ts"
import type { Measured } from "./contender.ts"
import type { ActionsTask } from "./contenders/actions.ts"
import type { DepositCosts, DepositsTask } from "./contenders/deposits.ts"
import { runContender } from "./processes.ts"

/** An action's speed beside that of a bare loop. `logs` counts deliveries. */
export interface ActionSpeed {
  readonly name: string
  readonly action: Measured
  readonly bare: Measured
  /** The ratio to reach. */
  readonly target: number
}

/** Measures how fast a backlog of one-row actions is handled. Each way gets a new database and a cold process. */
export const measureActions = async (folder: string, deliveries: number): Promise<ReadonlyArray<ActionSpeed>> => {
  const measure = async (database: string, work: ActionsTask["work"]) => {
    await runContender("actions", { database, deliveries, work: "fill" } satisfies ActionsTask)
    return runContender<Measured>("actions", { database, deliveries, work } satisfies ActionsTask)
  }
  const server = await Postgres.start()
  const onSqlite = (work: ActionsTask["work"]) => measure(`${folder}/actions-${work}.db`, work)
  const onPostgres = async (work: ActionsTask["work"]) => measure(await server.database(work.toLowerCase()), work)
  try {
    const bare = await onPostgres("bare")
    return [
      { name: "on PostgreSQL, with em", action: await onPostgres("em"), bare, target: 0.5 },
      { name: "on PostgreSQL, with fromPg", action: await onPostgres("fromPg"), bare, target: 0.5 },
      { name: "on SQLite", action: await onSqlite("em"), bare: await onSqlite("bare"), target: 0.7 },
    ]
  } finally {
    await server.close()
  }
}

/** Measures what a deposit from a chain costs, in each way to credit it. */
export const measureDeposits = async (folder: string, deposits: number): Promise<ReadonlyMap<string, DepositCosts>> => {
  const server = await Postgres.start()
  const costs = new Map<string, DepositCosts>()
  try {
    for (const way of ["fromPg", "fromDrizzle", "em", "house account"] as const) {
      const name = `deposits_${costs.size}`
      const task: DepositsTask = { url: await server.database(name), path: `${folder}/${name}.db`, deposits, way }
      costs.set(way, await runContender("deposits", task))
    }
    return costs
  } finally {
    await server.close()
  }
}
