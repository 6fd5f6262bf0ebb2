import { spawn } from "node:child_process"
import { once } from "node:events"
import { statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { freePort } from "../../../support/free-port.ts"
import type { Postgres } from "../../../support/postgres.ts"
import { programPath } from "../../../support/programs.ts"
import { waitUntil } from "../../../support/wait.ts"

/** Runs PgBouncer for the scope, in front of the database `postgres`. Returns its URL. */
export const pgbouncer = Effect.fnUntraced(function* (server: Postgres, settings: ReadonlyArray<string>) {
  const port = yield* Effect.promise(freePort)
  const file = join(server.folder, `pgbouncer-${port}.ini`)
  const lines = [
    "[databases]",
    `pooled = host=127.0.0.1 port=${server.port} dbname=postgres user=postgres`,
    "[pgbouncer]",
    "listen_addr = 127.0.0.1",
    `listen_port = ${port}`,
    "unix_socket_dir =",
    "auth_type = any",
  ]
  writeFileSync(file, [...lines, ...settings, ""].join("\n"))
  // Like PostgreSQL, it refuses to run as root.
  const { uid, gid } = statSync(server.folder)
  const child = spawn(programPath("pgbouncer"), [file], { uid, gid, stdio: ["ignore", "ignore", "pipe"] })
  const exited = once(child, "exit")
  yield* Effect.addFinalizer(() => Effect.promise(() => (child.kill("SIGKILL"), exited)))
  let log = ""
  child.stderr.on("data", (chunk) => (log += chunk))
  yield* waitUntil("PgBouncer listens", () => log.includes("process up"))
  return `postgres://postgres:hunter2@127.0.0.1:${port}/pooled`
})
