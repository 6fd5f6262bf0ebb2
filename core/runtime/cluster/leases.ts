import { Effect, Latch } from "effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { Signal } from "../../base/signal.ts"
import { elapsedMs, instant, type Instant, type Presence } from "../../flow/ownership/held-lease.ts"
import { type LeaseRow, lockPresence, readLeases, revoke, revokeIfAbsent } from "../../storage/cluster/leases.ts"
import { makeHolder } from "../../storage/holder.ts"
import type { ClusterStorage } from "../../storage/operations/cluster.ts"
import { reconnecting } from "./reconnecting.ts"

/** A lease holder that also names its server. Processes outside the cluster ignore the addition. */
export const makeServerHolder = (address: string): string => `${makeHolder()} cluster=${address}`

/** The server of a holder; null if it is outside the cluster. */
export const serverOf = (holder: string | null): string | null => holder?.match(/ cluster=(\S+)/)?.[1] ?? null

const READ_EVERY_MS = 400

/**
 * A server starts attempts only for this long after its session last answered, and others wait this long before they end
 * its leases. Every release must use the same value.
 */
export const PRESENCE_MS = 2_000

const untilDone = (done: Latch.Latch) => Effect.asVoid(Effect.timeoutOption(done.await, PRESENCE_MS))

/** Keeps the database session that shows this server to be alive, and reads all leases over it. */
export const watchLeases = Effect.fnUntraced(function* (storage: ClusterStorage, self: string, onRead: () => void) {
  const readNow = new Signal()
  let rows: ReadonlyMap<string, LeaseRow> = new Map()
  let current: { readonly sql: SqlClient; readonly confirmedAt: Instant } | null = null
  /** Opens when a read that has not begun yet is over. */
  let nextRead = Latch.makeUnsafe()

  const read = Effect.fnUntraced(function* (sql: SqlClient) {
    const done = nextRead
    nextRead = Latch.makeUnsafe()
    yield* Effect.addFinalizer(() => done.open)
    const confirmedAt = instant()
    rows = new Map((yield* readLeases(sql)).map((row) => [row.network, row]))
    current = { sql, confirmedAt }
    onRead()
  }, Effect.scoped)

  const keep = Effect.fnUntraced(function* (sql: SqlClient, working: Effect.Effect<void>) {
    yield* lockPresence(sql, self)
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        current = null
      }),
    )
    while (true) {
      yield* Effect.andThen(read(sql), working)
      yield* readNow.wait(READ_EVERY_MS)
    }
  })
  yield* Effect.forkScoped(reconnecting(storage, "keep the database session that deliveries need", keep))

  const refresh = Effect.suspend(() => {
    const done = nextRead
    readNow.notify()
    return untilDone(done)
  })
  const session = () => (current !== null && elapsedMs(current.confirmedAt) < PRESENCE_MS ? current.sql : null)
  const confirmed: Effect.Effect<SqlClient> = Effect.suspend(() => {
    const sql = session()
    return sql === null ? Effect.andThen(refresh, confirmed) : Effect.succeed(sql)
  })

  return {
    presence: { session, confirmed } satisfies Presence,
    isPresent: () => session() !== null,
    /** The leases as last read, by network. A network that never ran has no row. */
    rows: () => rows,
    holderOf: (network: string) => rows.get(network)?.holder ?? null,
    /** Reads the leases again, unless the database does not answer. */
    refresh,
    /** Waits for the next regular read of the leases. A `refresh` for each claim would slow a take-over down. */
    untilNextRead: Effect.suspend(() => untilDone(nextRead)),
    refreshSoon: readNow.notify,
    revoke: (holder: string) => Effect.flatMap(confirmed, (sql) => revoke(sql, holder)),
    /** Ends the leases of a holder that has no session, once it can no longer start an attempt. */
    revokeIfAbsent: (holder: string, isStillDead: () => boolean) =>
      Effect.flatMap(confirmed, (sql) =>
        revokeIfAbsent(sql, holder, Effect.map(Effect.sleep(PRESENCE_MS), isStillDead)),
      ),
  }
})

export type Leases = Effect.Success<ReturnType<typeof watchLeases>>
