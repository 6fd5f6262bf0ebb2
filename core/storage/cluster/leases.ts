import { Effect } from "effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { cursorOf } from "../network-row.ts"
import type { NetworkProgress } from "../storage.ts"
import { toStorageError } from "./session.ts"

/** What a standby shows of a network. */
export type StandbyProgress = Pick<NetworkProgress, "checkpoint" | "checkpointAt" | "feedPosition" | "paused">

export interface LeaseRow {
  readonly network: string
  /** Who holds the lease. Null if it was released or has expired. */
  readonly holder: string | null
  /** The network's progress, for `parseProgress`. It is text, so that changes are cheap to detect. */
  readonly progress: string
}

export const readLeases = (sql: SqlClient) =>
  sql<LeaseRow>`SELECT network,
      CASE WHEN lease_until > extract(epoch FROM clock_timestamp()) * 1000 THEN lease_owner END AS holder,
      json_build_array(checkpoint_primary, checkpoint_secondary, checkpoint_at, feed_position, paused)::text AS progress
    FROM pipelines WHERE deleted = 0`.pipe(Effect.mapError(toStorageError), Effect.withTracerEnabled(false))

export const parseProgress = ({ progress }: LeaseRow): StandbyProgress => {
  type Columns = readonly [number | null, number | null, number, number, number]
  const [primary, secondary, checkpointAt, feedPosition, paused] = JSON.parse(progress) as Columns
  return { checkpoint: cursorOf(primary, secondary), checkpointAt, feedPosition, paused: paused === 1 }
}

/** Marks the holder as present until the session ends. The lock is shared, because its last session may linger. */
export const lockPresence = (sql: SqlClient, holder: string) =>
  Effect.mapError(sql`SELECT pg_advisory_lock_shared(hashtextextended(${holder}, 0))`, toStorageError)

/** Ends a holder's leases, and returns their number. */
export const revoke = (sql: SqlClient, holder: string) =>
  sql`UPDATE pipelines SET lease_until = 0 WHERE network IN (
      SELECT network FROM pipelines WHERE lease_owner = ${holder} AND lease_until > 0 ORDER BY network FOR UPDATE)
    RETURNING 1`.pipe(Effect.mapBoth({ onSuccess: (rows) => rows.length, onFailure: toStorageError }))

/**
 * Ends a holder's leases if it has no session and `confirm` agrees, and returns their number. The holder cannot become
 * present meanwhile.
 */
export const revokeIfAbsent = Effect.fnUntraced(function* (
  sql: SqlClient,
  holder: string,
  confirm: Effect.Effect<boolean>,
) {
  const lock = sql`SELECT 1 WHERE pg_try_advisory_lock(hashtextextended(${holder}, 0))`
  if ((yield* Effect.mapError(lock, toStorageError)).length === 0) return 0
  // If this fails, the session is lost, and the lock with it.
  yield* Effect.addFinalizer(() => Effect.ignore(sql`SELECT pg_advisory_unlock(hashtextextended(${holder}, 0))`))
  return (yield* confirm) ? yield* revoke(sql, holder) : 0
}, Effect.scoped)
