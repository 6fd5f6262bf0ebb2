import { Effect } from "effect"
import { NETWORK } from "../network-columns.ts"
import { NetworkRow } from "../network-row.ts"
import type { Stamp } from "./commit-stamps.ts"
import type { Session } from "./connection.ts"
import type { QueryFailed } from "./error.ts"
import { literal } from "./parameters.ts"
import type { NumberName, Numbers } from "./queries/numbers.ts"
import { sql } from "./queries/sql.ts"

/** The state that the writes of one transaction share. The network's row is locked and written back once. */
export interface Group {
  readonly session: Session
  readonly network: NetworkRow
  /** Whether the transaction wrote events for actions. */
  wroteEvents: boolean
  /** Allocates `count` increasing numbers. */
  readonly take: (name: NumberName, count: number) => Effect.Effect<ReadonlyArray<number>, QueryFailed>
  /** Drops the reserved numbers, which may be lower than those that another process has used. */
  readonly forgetNumbers: Effect.Effect<void>
}

/** The functions of `Members` as PostgreSQL implements them: each returns an effect, because it asks the server. */
export type Remote<Members> = {
  readonly [K in keyof Members]: Members[K] extends (...values: infer Values) => infer A
    ? (...values: Values) => Effect.Effect<A, QueryFailed>
    : never
}

// These statements use literals instead of parameters, so that they can share a message with BEGIN and COMMIT.

const lockSql = (id: string): string =>
  `SELECT ${NETWORK.postgres}
    FROM pipelines WHERE network = ${literal(id)} FOR UPDATE`

const updateSql = (network: NetworkRow): string =>
  `UPDATE pipelines SET (${NETWORK.postgres}) = (${network.values.map(literal).join(", ")})
    WHERE network = ${literal(network.id)}`

/**
 * Begins a transaction and locks the network's row. Returns undefined if the row is missing and `make` is false. After
 * waiting for the lock, the transaction sees what was committed meanwhile.
 */
export const beginGroup = Effect.fnUntraced(function* (
  session: Session,
  numbers: Numbers,
  id: string,
  make: boolean,
): Effect.fn.Return<Group | undefined, QueryFailed> {
  let [tuple] = yield* session.say("BEGIN ISOLATION LEVEL READ COMMITTED", lockSql(id))
  if (tuple === undefined && make) {
    yield* session.run(sql.insertNetwork, [id])
    ;[tuple] = yield* session.say(lockSql(id))
  }
  if (tuple === undefined) return undefined
  return {
    session,
    wroteEvents: false,
    network: new NetworkRow(id, NETWORK.decode(tuple)),
    take: (name, count) => numbers.take(session, name, count),
    forgetNumbers: numbers.forget,
  }
})

export const commitGroup = (
  session: Session,
  network: NetworkRow | undefined,
  stamp: Stamp | null,
): Effect.Effect<void, QueryFailed> =>
  Effect.map(
    session.say(
      ...(network?.dirty === true ? [updateSql(network)] : []),
      ...(stamp ? [stamp.statement] : []),
      "COMMIT",
    ),
    () => stamp?.committed(),
  )
