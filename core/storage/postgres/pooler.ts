import { isIPv6 } from "node:net"
import { Effect, type Scope } from "effect"
import type { Client } from "pg"
import { hostOf } from "./address.ts"
import { type QueryFailed, queryFailed } from "./error.ts"

/** The server process that ran a statement. `host` is null over a Unix socket. */
export interface Backend {
  readonly pid: number
  readonly host: string | null
  readonly port: string
  readonly database: string
}

const BACKEND = `SELECT pg_backend_pid() AS pid, host(inet_server_addr()) AS host, current_setting('port') AS port,
  current_database() AS database`

/**
 * How many other clients connect to look for a shared backend. It takes several, because a pooler may consist of
 * several processes, each with its own pool.
 */
const OTHER_CLIENTS = 5

const backendOf = (client: Client): Effect.Effect<Backend, QueryFailed> =>
  Effect.tryPromise({ try: async () => (await client.query<Backend>(BACKEND)).rows[0]!, catch: queryFailed })

/**
 * Detects a pooler in transaction or statement mode: it moves a client to another backend, or gives a client's backend
 * to another one. Returns null if the client has a session of its own. Sets nothing and holds no transaction open.
 * Such a pooler is refused, because storage relies on `LISTEN`, advisory locks, prepared statements and session settings.
 */
export const sharedBackend = Effect.fnUntraced(function* (
  client: Client,
  connect: Effect.Effect<Client, QueryFailed, Scope.Scope>,
) {
  const first = yield* backendOf(client)
  // At login, PostgreSQL reports its process id, and a pooler invents one.
  if ("processID" in client && client.processID === first.pid) return null
  for (let i = 0; i < OTHER_CLIENTS; i++) {
    const again = yield* backendOf(client)
    const other = yield* Effect.scoped(Effect.flatMap(connect, backendOf))
    if (again.pid !== first.pid || other.pid === first.pid) return first
  }
  return null
})

/** Where to connect instead of a pooler. Hosted servers only know their internal address. */
export const directAddress = (pooler: URL, backend: Backend): string => {
  const host = hostOf(pooler)
  const at = (server: string, port = "5432") =>
    `postgres://${isIPv6(server) ? `[${server}]` : server}:${port}/${encodeURIComponent(backend.database)}`
  if (host.endsWith(".neon.tech")) return at(host.replace("-pooler.", "."))
  if (/\.supabase\.com?$/.test(host)) return at(host)
  const isOnPoolerHost = backend.host === null || backend.host === "::1" || backend.host.startsWith("127.")
  return at(isOnPoolerHost ? pooler.hostname : backend.host, backend.port)
}
