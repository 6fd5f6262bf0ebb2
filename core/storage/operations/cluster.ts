import type { Effect, Scope } from "effect"
import type { SqlClient } from "effect/sql"
import type { StorageError } from "../error.ts"
import type { Write } from "../queries.ts"
import type { Lease, Owner } from "../network-row.ts"

export interface SqlSession {
  readonly sql: SqlClient.SqlClient
  /** Fails when the connection ends. */
  readonly lost: Effect.Effect<never, StorageError>
}

/** What a cluster needs from its database. */
export interface ClusterStorage {
  /** Opens a connection outside the pool. */
  readonly session: Effect.Effect<SqlSession, StorageError, Scope.Scope>
  /** Releases the lease, and reserves the network for another holder. After `ms`, anyone may claim it. */
  readonly handOver: (owner: Owner, next: Pick<Lease, "holder" | "ms">) => Write<void>
}
