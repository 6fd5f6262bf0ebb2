import { releaseBrokenClients } from "./broken-clients.ts"
import type { NativeClient } from "./native.ts"
import { prepareMarked } from "./prepared.ts"
import { Silence } from "./error.ts"
import { MARK_SESSION } from "./schema.ts"
import { limitOwnTransactions, watchForSilence } from "./shared-session.ts"

/** The purpose of a connection: long migrations, the runtime's short statements, or a program's own statements. */
export type ClientUse = "migrations" | "rows" | "program"

/** Runs before a pool hands out a new connection. If it fails, the connection is closed. */
export type OnConnect = (client: NativeClient) => void | Promise<void>

const CONNECT_MS = 5_000
/** A peer that is silent for this long counts as gone. Its connection could look alive for hours. */
const SILENCE_MS = 10_000
const LOCK_MS = 5_000
/** A pool closes a connection that has been idle for this long, so a quiet process holds few. */
const IDLE_MS = 8_000
const CONNECTIONS = 12

/**
 * The settings of the planner. Tables fill faster than their statistics are updated, so every statement is written for
 * index scans and nested loops, and is planned once. A plan made for an empty table must still be fast when the table
 * is large.
 */
const planner = [
  "SET plan_cache_mode = force_generic_plan",
  ...["seqscan", "bitmapscan", "hashjoin", "mergejoin"].map((way) => `SET enable_${way} = off`),
  // Hot rows are cached, so the planner must not avoid an index because of random reads.
  "SET random_page_cost = 1",
  "SET max_parallel_workers_per_gather = 0",
  "SET jit = off",
].join("; ")

const LIMITS = [
  // A frozen or dead process must not keep its network's row locked.
  `idle_in_transaction_session_timeout = ${SILENCE_MS}`,
  `lock_timeout = ${LOCK_MS}`,
]

/** A commit must be on disk, whatever the server's default is. */
const DURABLE =
  "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'"

export const SETTINGS = [...LIMITS.map((limit) => `SET ${limit}`), DURABLE].join("; ")

/** Configures a connection for the runtime's statements. */
export const startSession = async (client: NativeClient): Promise<void> => {
  const { stream } = client.connection
  stream.setTimeout(SILENCE_MS, () => stream.destroy(new Silence("no answer for 10 s")))
  await client.query({ text: `${planner}; ${SETTINGS}; ${MARK_SESSION}` })
}

/** Prepares a connection for a program, whose statements are planned as usual and may take any time. */
const startProgramSession = async (client: NativeClient): Promise<void> => {
  prepareMarked(client)
  limitOwnTransactions(client, LIMITS)
  await watchForSilence(client, SILENCE_MS, probeOptions)
  await client.query({ text: `${DURABLE}; ${MARK_SESSION}` })
}

const start: Readonly<Record<ClientUse, OnConnect>> = {
  migrations: () => {},
  rows: startSession,
  program: startProgramSession,
}

/**
 * The options of a connection that only probes the server. It has no application name, which a pooler would set on a
 * shared session.
 */
export const probeOptions = { connectionTimeoutMillis: CONNECT_MS, query_timeout: SILENCE_MS }

export const clientOptions = (use: ClientUse, onConnect?: OnConnect) => ({
  application_name: "blockwatcher",
  connectionTimeoutMillis: CONNECT_MS,
  keepAlive: true,
  keepAliveInitialDelayMillis: SILENCE_MS,
  max: CONNECTIONS,
  idleTimeoutMillis: IDLE_MS,
  onPoolCreated: releaseBrokenClients,
  onConnect: async (client: NativeClient) => {
    await start[use](client)
    await onConnect?.(client)
  },
})
