/* A connection of the package pg stays usable after its transaction, when each statement would commit by itself. */

/** The part of a pooled connection of pg that is used. */
export interface PgConnection {
  query(sql: string, values?: Array<any>): Promise<{ readonly rows: Array<any>; readonly command: string }>
  release(destroy?: boolean): void
  on(event: "error", listener: () => void): unknown
  listeners(event: "error"): ReadonlyArray<unknown>
}

const ENDS_TRANSACTION = /^\s*(commit|end|abort|rollback)(\s+(work|transaction))?[\s;]*$/i

export const RUN_HAS_ENDED =
  "the transaction of this run has ended: await each statement, and stay within the action's timeoutMs"

const ignore = () => {}

/** Keeps a lost connection from ending the process, as an event without a listener would. Its next statement fails instead. */
export const survivesLoss = <Connection extends PgConnection>(connection: Connection): Connection => {
  if (!connection.listeners("error").includes(ignore)) connection.on("error", ignore)
  return connection
}

/** Lends a connection to `work`, which cannot end its transaction or release it. Afterwards it refuses every statement. */
export const lend = async <Connection extends PgConnection>(
  connection: Connection,
  work: (lent: Connection) => Promise<void>,
): Promise<void> => {
  let isLent = true
  const query = (...args: [sql: any, values?: any]) => {
    if (isLent && !ENDS_TRANSACTION.test(args[0]?.text ?? args[0])) return connection.query(...args)
    const reason = isLent
      ? "an action must not end its transaction, which commits when it succeeds: use a savepoint, or throw to roll back"
      : RUN_HAS_ENDED
    return Promise.reject(new Error(reason))
  }
  try {
    await work(Object.create(connection, { query: { value: query }, release: { value: ignore } }))
  } finally {
    isLent = false
  }
}
