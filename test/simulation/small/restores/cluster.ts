/* A site on PostgreSQL, in real time: two real processes, `pg_dump` and `pg_restore`, and a replica to fail over to. */
import { execFile, fork } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { Effect, Redacted } from "effect"
import { postgresDatabase } from "../../../../core/storage/backup/postgres.ts"
import { COMPILE_CACHE } from "../../../support/bundle/bundled.ts"
import { freePort } from "../../../support/free-port.ts"
import { Postgres } from "../../../support/postgres.ts"
import { postgresTool } from "../../../support/programs.ts"
import { temporaryDatabase } from "../../database.ts"
import { Books } from "./books.ts"
import type { FromMember, ToMember } from "./member.ts"
import { inSchema, type Options } from "./program.ts"
import type { Process, Site } from "./site.ts"

const SECRET = "a secret of the simulation, long enough to be accepted"

const runTool = (tool: string, ...args: ReadonlyArray<string>) => promisify(execFile)(postgresTool(tool), args)

const launch = async (options: Options, log: (text: string) => void): Promise<Process> => {
  const cluster = { address: `127.0.0.1:${await freePort()}`, secret: SECRET }
  const env = { ...process.env, NODE_COMPILE_CACHE: COMPILE_CACHE }
  const child = fork(join(import.meta.dirname, "member.ts"), [JSON.stringify({ ...options, cluster })], { env })
  const exited = once(child, "exit").then(() => null)
  const answers: Array<(answer: { readonly value: unknown } | null) => void> = []
  child.on("message", (message: FromMember) =>
    "log" in message ? log(`[${child.pid}] ${message.log}`) : answers[message.id]!(message.answer),
  )
  const end = (signal: NodeJS.Signals) => (child.kill(signal), exited)
  return {
    ask: (name, args) => {
      const { promise, resolve } = Promise.withResolvers<{ readonly value: unknown } | null>()
      const message: ToMember = { id: answers.push(resolve) - 1, name, args }
      child.send(message, (error) => error && resolve(null))
      return Promise.race([promise, exited])
    },
    stop: () => end("SIGTERM"),
    kill: () => end("SIGKILL"),
  }
}

export const clusterSite = Effect.fnUntraced(function* (hasOwnStore: boolean, log: (text: string) => void) {
  const servers = yield* Effect.acquireRelease(
    Effect.promise(async () => [await Postgres.start()]),
    (all) => Effect.promise(() => Promise.all(all.map((server) => server.close()))),
  )
  const { folder } = yield* temporaryDatabase(undefined)
  let primary = servers[0]!
  const runtime = yield* Effect.promise(() => primary.database("runtime"))
  const books = new Books(hasOwnStore ? yield* Effect.promise(() => primary.database("books")) : runtime)
  const admin = (statement: string, server = primary) => server.execute("postgres", statement)
  const untilFound = async (query: string, server: Postgres) => {
    while ((await admin(query, server)).length === 0) await sleep(20)
  }
  const loseRuntime = async () => void (await primary.execute("runtime", "drop schema blockwatcher cascade"))
  let dumps = 0

  return {
    runtime,
    books,
    maintenance: postgresDatabase(Redacted.make(inSchema(runtime))),
    folder,
    size: 2,
    launch: (options) => launch(options, log),
    copy: async (part) => {
      const file = join(folder, `dump-${++dumps}`)
      const [url, only] = part === "books" ? [books.place, []] : [runtime, ["--schema=blockwatcher"]]
      await runTool("pg_dump", "--format=custom", `--file=${file}`, ...only, url)
      return async () => void (await runTool("pg_restore", "--clean", `--dbname=${url}`, file))
    },
    loseRuntime,
    replicate: async (losesCommits) => {
      const replica = await primary.replica()
      servers.push(replica)
      if (!losesCommits) {
        await admin("alter system set synchronous_standby_names = '*'")
        await admin("select pg_reload_conf()")
        await untilFound("select 1 from pg_stat_replication where sync_state = 'sync'", primary)
      }
      const [{ lsn }] = (await admin("select pg_current_wal_flush_lsn() as lsn")) as [{ lsn: string }]
      await untilFound(`select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`, replica)
      if (losesCommits) await replica.stop()
      return async () => {
        await primary.stop()
        await replica.replace(primary)
        primary = replica
      }
    },
  } satisfies Site
})
