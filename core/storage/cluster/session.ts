import { Deferred, Effect, type Scope, Semaphore, Stream } from "effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import { SqlError, UnknownError } from "effect/sql/SqlError"
import { defaultEscape, makeCompiler } from "effect/sql/Statement"
import type { StorageError } from "../error.ts"
import type { SqlSession } from "../operations/cluster.ts"
import { onReadOnly } from "../postgres/broken-clients.ts"
import { classify, queryFailed } from "../postgres/error.ts"
import type { NativePool, NativeQuery, NativeResult, Value } from "../postgres/native.ts"
import { ONLY_OWN_SCHEMA } from "../postgres/schema.ts"
import { clientOptions, startSession } from "../postgres/session.ts"

const unsupported = (): never => {
  throw new Error("the cluster's SQL client does not support this kind of statement")
}

const compiler = makeCompiler({
  dialect: "pg",
  placeholder: (index) => `$${index}`,
  onIdentifier: defaultEscape('"'),
  onRecordUpdate: unsupported,
  onCustom: unsupported,
})

// A frozen server must not keep its locks. Heartbeats are stored without a time zone.
const SETTINGS = "SET idle_session_timeout = '15s'; SET timezone = 'UTC'"

const failed = (cause: unknown): StorageError => classify("cluster", queryFailed(cause))

export const toStorageError = (error: SqlError): StorageError => failed(error.reason.cause)

/** Effect's SQL client on one connection of our own driver, so that the URL and its TLS settings mean the same. */
export const openSession = Effect.fnUntraced(function* (
  pool: NativePool,
): Effect.fn.Return<SqlSession, StorageError, Scope.Scope> {
  const lost = yield* Deferred.make<never, StorageError>()
  const client = yield* Effect.acquireRelease(
    Effect.sync(() => new pool.Client(clientOptions("rows"))),
    (made) => Effect.sync(() => void made.end()),
  )
  const lose = (error: unknown) => Deferred.doneUnsafe(lost, Effect.fail(failed(error)))
  client.on("error", lose)
  yield* Effect.tryPromise({
    try: async () => {
      await client.connect()
      onReadOnly(client, lose)
      await startSession(client)
      await client.query({ text: `${SETTINGS}; ${ONLY_OWN_SCHEMA}` })
    },
    catch: failed,
  })

  const mutex = yield* Semaphore.make(1)
  const query = (options: Pick<NativeQuery, "rowMode">) => (text: string, values: ReadonlyArray<unknown>) =>
    Effect.tryPromise({
      try: () => client.query({ text, values: values as Array<Value>, ...options }),
      catch: (cause) => new SqlError({ reason: new UnknownError({ cause, message: queryFailed(cause).reason }) }),
    }).pipe(
      Effect.map((result) => (result as NativeResult).rows as Array<any>),
      mutex.withPermits(1),
    )
  const objects = query({})
  const arrays = query({ rowMode: "array" })
  const connection: Connection = {
    execute: objects,
    executeRaw: objects,
    executeUnprepared: objects,
    executeStream: (text, values) => Stream.fromIterableEffect(objects(text, values)),
    executeValues: arrays,
    executeValuesUnprepared: arrays,
  }
  const sql = yield* SqlClient.make({
    acquirer: Effect.succeed(connection),
    compiler,
    driver: "pg",
    spanAttributes: [],
  }).pipe(Effect.provide(Reactivity.layer))
  return { sql, lost: Deferred.await(lost) }
})
