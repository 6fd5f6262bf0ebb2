import { type EntityManager, IsolationLevel } from "@mikro-orm/postgresql"
import { Effect, Exit, type Scope } from "effect"
import type { StorageError } from "../error.ts"
import { classify, isConflict, type QueryFailed, queryFailed } from "./error.ts"
import { type NativeClient, type NativeResult, type PooledClient, types, type Value } from "./native.ts"
import type { Opened } from "./open.ts"
import { encoderOf } from "./parameters.ts"

const CONFLICTS = 5

/** Runs statements in order on one connection. */
export interface Session {
  /** Returns the rows of a statement, as arrays in the order of its columns. */
  readonly all: <Row extends ReadonlyArray<unknown>>(
    text: string,
    values: ReadonlyArray<Value>,
  ) => Effect.Effect<ReadonlyArray<Row>, QueryFailed>
  /** Runs a statement, and returns the number of changed rows. */
  readonly run: (text: string, values: ReadonlyArray<Value>) => Effect.Effect<number, QueryFailed>
  /** Sends statements without parameters in one message. Returns the rows of the last one. */
  readonly say: <Row extends ReadonlyArray<unknown>>(
    ...statements: ReadonlyArray<string>
  ) => Effect.Effect<ReadonlyArray<Row>, QueryFailed>
}

/** The connection pool. A broken connection is replaced on the next request. */
export interface Connection {
  /** A session for the scope. If the scope fails or is interrupted, the connection is closed instead of reused. */
  readonly session: Effect.Effect<Session, QueryFailed, Scope.Scope>
  /** Runs a read on a pooled connection. */
  readonly read: <A>(
    operation: string,
    work: (session: Session) => Effect.Effect<A, QueryFailed>,
  ) => Effect.Effect<A, StorageError>
  /** Runs a MikroORM transaction. */
  readonly unit: <A>(operation: string, work: (em: EntityManager) => Promise<A>) => Effect.Effect<A, StorageError>
  /** Runs a read-only MikroORM transaction on a consistent snapshot. */
  readonly snapshot: <A>(operation: string, work: (em: EntityManager) => Promise<A>) => Effect.Effect<A, StorageError>
}

const statements = new Map<string, { readonly name: string; readonly encode: ReturnType<typeof encoderOf> }>()

/** A prepared statement. Its name is the same on every connection. */
const statementOf = (text: string) =>
  statements.getOrInsertComputed(text, () => ({ name: `blockwatcher_${statements.size + 1}`, encode: encoderOf(text) }))

/** Wraps a driver connection. */
export const sessionOn = (client: NativeClient): Session => {
  const prepared = (text: string, values: ReadonlyArray<Value>): Effect.Effect<NativeResult, QueryFailed> =>
    Effect.tryPromise({
      try: async () => {
        const { name, encode } = statementOf(text)
        const result = await client.query({ name, text, values: encode(values), rowMode: "array", types })
        return result as NativeResult
      },
      catch: queryFailed,
    })
  return {
    all: (text, values) => Effect.map(prepared(text, values), ({ rows }) => rows as Array<any>),
    run: (text, values) => Effect.map(prepared(text, values), ({ rowCount }) => rowCount ?? 0),
    say: (...statements) =>
      Effect.map(
        Effect.tryPromise({
          try: () => client.query({ text: statements.join("; "), rowMode: "array", types }),
          catch: queryFailed,
        }),
        (answer) => (Array.isArray(answer) ? answer.at(-1)! : answer).rows as Array<any>,
      ),
  }
}

export const connection = ({ orm, pool }: Opened): Connection => {
  const client = Effect.suspend((): Effect.Effect<PooledClient, QueryFailed, Scope.Scope> => {
    let acquired: PooledClient | undefined
    let isClosed = false
    const acquire = async () => {
      acquired = await pool.connect()
      // The pool cannot cancel a request, so one that was interrupted returns its connection itself.
      if (isClosed) acquired.release()
      return acquired
    }
    return Effect.addFinalizer((exit) =>
      Effect.sync(() => {
        isClosed = true
        // After a failure or interrupt, the connection may still be running a statement, so it must not be reused.
        acquired?.release(Exit.isFailure(exit))
      }),
    ).pipe(Effect.andThen(Effect.tryPromise({ try: acquire, catch: queryFailed })))
  })
  const session = Effect.map(client, sessionOn)

  const transaction = <A>(
    operation: string,
    work: (em: EntityManager) => Promise<A>,
    options: { readonly isolationLevel: IsolationLevel; readonly readOnly?: boolean },
  ) =>
    Effect.tryPromise({ try: () => orm.em.fork().transactional((em) => work(em), options), catch: queryFailed }).pipe(
      Effect.uninterruptible,
      Effect.retry({ times: CONFLICTS, while: isConflict }),
      Effect.mapError((failed) => classify(operation, failed)),
    )

  return {
    session,
    read: (operation, work) =>
      session.pipe(
        Effect.flatMap(work),
        Effect.scoped,
        Effect.mapError((failed) => classify(operation, failed)),
      ),
    unit: (operation, work) => transaction(operation, work, { isolationLevel: IsolationLevel.READ_COMMITTED }),
    snapshot: (operation, work) =>
      transaction(operation, work, { isolationLevel: IsolationLevel.REPEATABLE_READ, readOnly: true }),
  }
}
