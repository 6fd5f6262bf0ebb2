/*
 * A program shares its connections with the event store. The runtime's statements are short, but the program's may build
 * an index, wait for a lock, or pause within a transaction. So the runtime's limits are set for each of its transactions,
 * and a silent connection is closed only if the server is not working on its statement.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { codeOf } from "../error.ts"
import { Silence } from "./error.ts"
import { rowsAsLogin } from "./as-login.ts"
import type { NativeClient, NativePool, NativeResult } from "./native.ts"

type Query = (...args: ReadonlyArray<unknown>) => ReturnType<NativeClient["query"]>

const ownTransaction = new AsyncLocalStorage<true>()

/** Marks the transaction that `begin` starts as one of the runtime. */
export const asOwnTransaction = <A>(begin: () => A): A => ownTransaction.run(true, begin)

/** Sets limits in the message with which Kysely begins a transaction of the runtime, which saves a round trip. */
export const limitOwnTransactions = (client: NativeClient, limits: ReadonlyArray<string>): void => {
  const query = client.query.bind(client) as Query
  const settings = limits.map((limit) => `; SET LOCAL ${limit}`).join("")
  client.query = (text: unknown, ...rest: ReadonlyArray<unknown>) => {
    const isOwnStart = typeof text === "string" && text.startsWith("start transaction") && ownTransaction.getStore()
    return query(isOwnStart ? text + settings : text, ...rest)
  }
}

/** Identifies a session among those of all servers, which may reuse a process id. */
const SESSION_ID = "pid || ' ' || extract(epoch FROM backend_start)"

const OWN_SESSION = `SELECT ${SESSION_ID} AS id FROM pg_stat_get_activity(pg_backend_pid())`

/** A session that waits for its client has lost the statement, or its answer. */
const WORKING = `SELECT 1 FROM pg_stat_activity WHERE ${SESSION_ID} = $1 AND wait_event_type IS DISTINCT FROM 'Client'`

const TOO_MANY_CONNECTIONS = "53300"

/** Asks the server on a new connection whether a session is working on a statement. */
const isWorking = async (Client: NativePool["Client"], options: object, session: string): Promise<boolean> => {
  const probe = new Client(options)
  probe.on("error", () => {})
  try {
    await probe.connect()
    await probe.query({ text: "SET ROLE NONE" })
    return ((await probe.query({ text: WORKING, values: [session] })) as NativeResult).rows.length > 0
  } catch (error) {
    // A full server is alive, and the next probe may get in.
    return codeOf(error) === TOO_MANY_CONNECTIONS
  } finally {
    probe.end().catch(() => {})
  }
}

/**
 * Closes a connection whose statement gets no answer for `silenceMs`, unless the server is working on it. The server is
 * asked after half of that time, and again for as long as the statement runs.
 */
export const watchForSilence = async (client: NativeClient, silenceMs: number, probeOptions: object): Promise<void> => {
  const { stream } = client.connection
  let unanswered = 0
  const noteAnswer = () => void unanswered--
  const query = client.query.bind(client) as Query
  client.query = (...args: ReadonlyArray<unknown>) => {
    const answer = query(...args)
    // A cursor is no promise, and is read at the program's pace.
    if (answer instanceof Promise) {
      unanswered++
      answer.then(noteAnswer, noteAnswer)
    }
    return answer
  }

  let session: string | undefined
  /** How many bytes had arrived when the server was asked, until it confirms that the session works. */
  let doubtedAt: number | undefined
  stream.on("timeout", async () => {
    if (unanswered === 0) return
    if (doubtedAt === stream.bytesRead) {
      stream.destroy(new Silence(`no answer for ${silenceMs / 1_000} s`))
      return
    }
    doubtedAt = stream.bytesRead
    stream.setTimeout(silenceMs / 2)
    const Client = client.constructor as NativePool["Client"]
    if (session !== undefined && (await isWorking(Client, probeOptions, session))) doubtedAt = undefined
  })
  stream.setTimeout(silenceMs / 2)
  session = (await rowsAsLogin<[string]>(client, OWN_SESSION))[0]![0]
}
