/*
 * A failover breaks every connection, so each new one is checked before it is used. While commits are missing, connections
 * are refused as in an outage, until one process has started a new generation. No connection outlasts its generation.
 */
import { Clock, Effect, type Scope } from "effect"
import { Signal } from "../../base/signal.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import { ALL_COUNTERS, type Counter, generationAt, type Identity, identityOf } from "../generation.ts"
import { CommitStamps, expiredStamps, type Loss } from "./commit-stamps.ts"
import { type Connection, type Session, sessionOn } from "./connection.ts"
import { QueryFailed, queryFailed } from "./error.ts"
import { describeLoss, recoverFrom } from "./lost-commits.ts"
import type { NativeClient, NativePool } from "./native.ts"
import { rowsAsLogin } from "./as-login.ts"
import { runQueries } from "./queries/runner.ts"
import { MARKED_SESSIONS, SCHEMA_OID } from "./schema.ts"
import { clientOptions, SETTINGS } from "./session.ts"

const CHECK_EVERY_MS = 1_000

/**
 * Ends the sessions of other servers, which must not read the renumbered rows before they know the generation. Those of
 * other logins learn it by polling.
 */
const endSessionsIn = (schemaOid: number) => `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE usename = session_user AND pid IN (${MARKED_SESSIONS} AND objid = ${schemaOid})`

/**
 * Selects the counters, and a last row that changes with a restart or failover of the server, and if the database or
 * its table is replaced.
 */
const COUNTERS_AND_ORIGIN = `${ALL_COUNTERS} UNION ALL SELECT concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()),
  (SELECT oid FROM pg_database WHERE datname = current_database()), pg_relation_filenode('counters')), NULL
  ORDER BY value NULLS LAST`

/**
 * The failure of a connection while commits are missing. Its code is PostgreSQL's own for a server that does not accept
 * connections yet.
 */
const refusal = () =>
  new QueryFailed({ code: "57P03", reason: "the database has lost commits, and no new generation has started yet" })

export const makeFailover = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const context = yield* Effect.context<never>()
  const setTrouble = yield* makeTrouble()
  const stamps = new CommitStamps()
  const origins = new Set<string>()
  const admitted = new Set<NativeClient>()
  const ended = new Signal()
  const suspected = new Signal()
  let identity: Identity | null = null
  let isSuspected = false

  const enter = (next: Identity) => {
    const isFirst = identity === null
    identity = next
    if (isFirst) return
    stamps.forget()
    // They may lead to the old primary.
    for (const { connection } of admitted) connection.stream.destroy()
    ended.notify()
  }

  /** Reads the counters, and follows a generation that another process has started. */
  const inspect = Effect.fnUntraced(function* (session: Session) {
    const known = identity?.generation ?? -1
    const lossIn = stamps.compare()
    const rows = yield* session.say<Counter>(COUNTERS_AND_ORIGIN)
    const counters = rows.slice(0, -1)
    origins.add(rows.at(-1)![0])
    const found = identityOf(counters)
    if (found.generation > (identity?.generation ?? -1)) enter(found)
    let loss: Loss | null = found.generation > known ? null : lossIn(counters)
    if (found.generation < known) loss ??= { since: 0, rewinds: [] }
    else if (loss !== null && origins.size === 1) {
      // A server that has run throughout has lost nothing: somebody has deleted the rows.
      stamps.forget()
      loss = null
    }
    if (loss === null) {
      const detail = describeLoss(counters, clock.currentTimeMillisUnsafe())
      setTrouble(detail === null ? null : "commits_lost", detail ?? undefined)
    }
    return { counters, loss, isCurrent: loss === null && found.generation === identity!.generation }
  })

  const verify = Effect.fnUntraced(function* (session: Session) {
    const { counters, isCurrent } = yield* inspect(session)
    if (isCurrent) return counters
    if (!isSuspected) suspected.notify()
    isSuspected = true
    return yield* refusal()
  })

  /**
   * Starts a new generation after lost commits. It uses a connection of its own, without a timeout, because renumbering
   * the feed can take long.
   */
  const recover = Effect.fnUntraced(function* ({ Client }: NativePool) {
    const client = yield* Effect.acquireRelease(
      Effect.sync(() => new Client(clientOptions("migrations"))),
      (made) => Effect.sync(() => void made.end()),
    )
    // A lost connection also fails its statement, which reports it.
    client.on("error", () => {})
    yield* Effect.tryPromise({ try: () => client.connect(), catch: queryFailed })
    const session = sessionOn(client)
    // A replica that may still catch up is read-only, and fails here.
    yield* session.say(SETTINGS, "BEGIN ISOLATION LEVEL READ COMMITTED", "LOCK TABLE counters")
    const { counters, loss } = yield* inspect(session)
    if (loss !== null) {
      ended.notify()
      yield* Effect.logError(
        "the database has lost commits, as after a failover to a replica; starting a new generation",
      )
      const now = yield* Clock.currentTimeMillis
      const generation = Math.max(generationAt(now), identity!.generation + 1)
      const [schema] = yield* session.say<[number]>(`SELECT ${SCHEMA_OID}`)
      yield* Effect.tryPromise({ try: () => rowsAsLogin(client, endSessionsIn(schema![0])), catch: queryFailed })
      yield* runQueries(session, recoverFrom(loss, counters, generation, now))
      yield* session.say("COMMIT")
      yield* inspect(session)
    }
    isSuspected = false
  }, Effect.scoped)

  const check = Effect.fnUntraced(function* (session: Session) {
    const expired = expiredStamps(yield* verify(session))
    if (expired.length > 0) yield* session.run("DELETE FROM counters WHERE name = ANY($1::text[])", [expired])
  })

  return {
    stamps,
    /** The database's identity, which is known once a connection was admitted. */
    identity: () => identity!,
    ended: Effect.suspend(() => ended.next),
    isSuspected: () => isSuspected,
    /** Checks a new connection, and rejects if it must not be used. */
    admit: async (client: NativeClient): Promise<void> => {
      await Effect.runPromiseWith(context)(verify(sessionOn(client)))
      admitted.add(client)
      client.on("end", () => admitted.delete(client))
    },
    /**
     * Looks for lost commits in the background, and makes up for them. It also reads the stamps of other processes, so
     * that their losses are noticed even if they do not survive.
     */
    watch: ({ session }: Connection, pool: NativePool): Effect.Effect<void, never, Scope.Scope> => {
      const work = Effect.suspend((): Effect.Effect<void, QueryFailed> =>
        // The operations of the storage report an outage.
        isSuspected ? recover(pool) : Effect.ignore(Effect.scoped(Effect.flatMap(session, check))),
      )
      const job = backgroundJob("make up for lost commits", work, { before: () => suspected.wait(CHECK_EVERY_MS) })
      return Effect.asVoid(Effect.forkScoped(job))
    },
  }
})
