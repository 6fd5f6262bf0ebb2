import type { Effect } from "effect"
import type { NotOwner, StorageError } from "./error.ts"
import type { NetworkRow, Owner } from "./network-row.ts"
import type { Sql } from "./sql.ts"

export type Read<A> = Effect.Effect<A, StorageError>

/** A write that only the current owner of the network may make. */
export type Write<A> = Effect.Effect<A, StorageError | NotOwner>

type Scalar = string | number | null

/**
 * A statement's parameter. Lists make it work on many rows, and must be equally long. PostgreSQL binds them as arrays,
 * and SQLite runs the statement for each position. With empty lists it does not run.
 */
export type Value = Scalar | ReadonlyArray<Scalar>

export interface Query {
  readonly method: "all" | "run"
  readonly statement: Sql
  readonly values: ReadonlyArray<Value>
}

/**
 * Logic that both databases share. It yields statements and is resumed with their results: synchronously by SQLite, and
 * asynchronously by PostgreSQL.
 */
export type Queries<A> = Generator<Query, A, unknown>

const isEmptyList = (value: Value): boolean => Array.isArray(value) && value.length === 0

/** Returns the rows of a statement, as arrays in the order of its columns. */
export function* all<Row>(statement: Sql, ...values: ReadonlyArray<Value>): Queries<ReadonlyArray<Row>> {
  return values.some(isEmptyList) ? [] : ((yield { method: "all", statement, values }) as ReadonlyArray<Row>)
}

/** Returns the number of rows that a statement changed. */
export function* run(statement: Sql, ...values: ReadonlyArray<Value>): Queries<number> {
  return values.some(isEmptyList) ? 0 : ((yield { method: "run", statement, values }) as number)
}

/**
 * Logic that both databases share and that runs in a transaction. Besides statements, it may yield calls of `Bulk`,
 * which each database implements in its own way.
 */
export type Writes<A> = Generator<Query | BulkCall, A, unknown>

/** A call of a member of `Bulk`, as `bulk` in bulk.ts makes it. */
export interface BulkCall {
  readonly method: "bulk"
  readonly name: string
  readonly values: ReadonlyArray<unknown>
}

/**
 * The option for writes that must not be retried after an unknown outcome: a retry would skip the stored rows, leaving
 * them unsent.
 */
export const ONCE = { repeatable: false }

/**
 * Runs shared logic. The logic may be started again, so it must only change rows.
 *
 * `operation` names it in errors and metrics. Dashboards depend on those labels, so some differ from the name of their
 * method, such as `mint` for `commitBatch`.
 */
export interface Database {
  readonly generation: () => number
  readonly read: <A>(operation: string, queries: () => Queries<A>) => Read<A>
  /** Runs in the network's next transaction, if `owner` still owns it. Changes to `network` are stored with it. */
  readonly write: <A>(
    operation: string,
    owner: Owner,
    writes: (network: NetworkRow, now: number) => Writes<A>,
    options?: typeof ONCE,
  ) => Write<A>
  /** Replaces the characters that the database cannot store, in a text that comes from outside. */
  readonly storable: (text: string) => string
}
