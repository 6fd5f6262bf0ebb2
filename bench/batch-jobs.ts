/* What the contenders of batches.ts share: the program's tables and statements, and how a run ends. */
import { setTimeout } from "node:timers/promises"
import type { Pool } from "pg"

/** A run of one contender in a new database. */
export interface JobTask {
  readonly url: string
  readonly serverPid: number
  readonly events: number
  /** The most events of one run. Without it, each event has a run of its own. */
  readonly batch?: number | undefined
}

export const TABLES = `create table credits (id text primary key, amount numeric not null);
  create table accounts (id text primary key, balance numeric not null)`

export const CREDIT = "insert into credits values ($1, $2)"
export const CREDIT_ALL = "insert into credits select * from unnest($1::text[], $2::numeric[])"

const ADD_TO_BALANCE = "on conflict (id) do update set balance = accounts.balance + excluded.balance"
export const ADD = `insert into accounts values ($1, $2) ${ADD_TO_BALANCE}`
export const ADD_ALL = `insert into accounts select id, sum(amount) from unnest($1::text[], $2::numeric[]) u (id, amount)
  group by id order by id ${ADD_TO_BALANCE}`

export interface Credit {
  readonly id: string
  readonly amount: string
}

/** The payloads of the one-row job, in lists of up to 1,000. */
export function* creditsOf(events: number): Generator<ReadonlyArray<Credit>> {
  for (let first = 0; first < events; first += 1_000) {
    const length = Math.min(1_000, events - first)
    yield Array.from({ length }, (_, i) => ({ id: `deposit-${first + i}`, amount: `${10 ** 15 + first + i}` }))
  }
}

export const columnsOf = (credits: ReadonlyArray<Credit>): Array<ReadonlyArray<string>> => [
  credits.map(({ id }) => id),
  credits.map(({ amount }) => amount),
]

const POLL_MS = 20

/**
 * Waits until the functions have seen all events, and the query `unfinished` then finds no row. Asking the database earlier
 * would slow the runs.
 */
export const untilHandled = async (pool: Pool, haveAllRun: () => boolean, unfinished: string): Promise<void> => {
  while (!haveAllRun() || (await pool.query(`${unfinished} limit 1`)).rowCount !== 0) await setTimeout(POLL_MS)
}

/** Fails unless a query gives the expected number as `total`. */
export const checkTotal = async (pool: Pool, query: string, expected: bigint | number): Promise<void> => {
  const [{ total }] = (await pool.query(query)).rows
  if (total !== `${expected}`) throw new Error(`${query} gives ${total} instead of ${expected}`)
}
