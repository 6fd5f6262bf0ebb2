/* The source of examples/outbox, against real servers. */
import { execFile } from "node:child_process"
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { delimiter, dirname } from "node:path"
import { promisify } from "node:util"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Pool } from "pg"
import { faultsIn } from "../../../support/advice.ts"
import { printed } from "../../../support/code-blocks.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { newPool } from "../../../support/pool.ts"
import { type Postgres, postgres } from "../../../support/postgres.ts"
import { hastenTimeout } from "../../../support/postponed-timeout.ts"
import { postgresTool } from "../../../support/programs.ts"
import { resourcesOf } from "../../../support/runtime.ts"
import { exampleText } from "../../../support/user-files.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { follow } from "./guide.ts"
import { ALL } from "./harness.ts"

const PAGE = "examples/outbox/README.md"
const OUTBOX = { files: { "plugin.ts": exampleText("outbox/outbox.ts") } }

const insert = (from: number, to = from) =>
  `insert into outbox (event) select jsonb_build_object('order', 'a', 'topic', 'paid', 'cents', n) from generate_series(${from}, ${to}) n`

const execute = (server: Postgres, statement: string) => wait(() => server.execute("postgres", statement))

/** A TCP proxy that can swallow all that its clients send, without closing their connections, as a lost route does. */
const silentProxy = Effect.fnUntraced(function* (port: number) {
  const sockets = new Set<Socket>()
  const silenced = new WeakSet<Socket>()
  /** The open connections of clients that wait for an answer which will never come. */
  const waiting = new Set<Socket>()
  let isSilent = false
  let abandoned = 0
  const server = createServer((client) => {
    const upstream = connect(port, "127.0.0.1")
    for (const socket of [client, upstream]) {
      sockets.add(socket)
      socket.on("error", () => {})
    }
    if (isSilent) silenced.add(client)
    client.on("data", (chunk) => (silenced.has(client) ? waiting.add(client) : upstream.write(chunk)))
    upstream.on("data", (chunk) => client.write(chunk))
    upstream.on("close", () => client.destroy())
    client.on("close", () => {
      if (waiting.delete(client)) abandoned++
      upstream.destroy()
    })
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      server.close()
      for (const socket of sockets) socket.destroy()
    }),
  )
  yield* wait(() => once(server.listen(0, "127.0.0.1"), "listening"))
  return {
    port: (server.address() as AddressInfo).port,
    /** Silences the open connections for good, and new ones until `recover`. */
    fallSilent: () => {
      isSilent = true
      for (const socket of sockets) silenced.add(socket)
    },
    recover: () => {
      isSilent = false
    },
    isAwaited: () => waiting.size > 0,
    /** How many silent connections their clients have closed. */
    abandoned: () => abandoned,
  }
})

/** The outbox with a single client that has no timeouts, which the example `reconnecting` must replace. */
const WITH_ONE_CLIENT = `import { Schema } from "effect"
import { Client } from "pg"
import { EventsPlugin } from "blockwatcher/plugin/events"
import { reconnecting } from "./_shared/reconnecting.ts"

const ROWS = "select id as position, at as time, jsonb_build_array(event) as events from outbox where id > $1 order by id"

export default EventsPlugin.make({
  name: "outbox",
  event: Schema.Struct({ cents: Schema.Int }),
  config: Schema.Struct({ url: Schema.String }),
  make: async ({ url }) => {
    const withClient = reconnecting(() => new Client(url).on("error", () => {}), (client) => client.end())
    return { after: (id) => withClient(async (client) => (await client.query(ROWS, [id])).rows) }
  },
})
`

const SOURCES = [
  { name: "the outbox", timeoutMs: 10_000, error: /timeout/, options: () => OUTBOX },
  {
    name: "a source with `reconnecting`",
    timeoutMs: 30_000,
    error: /no answer within 30 s/,
    options: () => ({
      files: { "plugin.ts": WITH_ONE_CLIENT, "_shared/reconnecting.ts": exampleText("reconnecting.ts") },
    }),
  },
]

it.live("the outbox delivers a row whose transaction commits after later ones", () =>
  Effect.gen(function* () {
    // On the shared server, the transactions of other tests would hold the outbox back.
    const url = (yield* postgres).url("postgres")
    const pool = yield* Effect.acquireRelease(
      Effect.sync(() => newPool(url)),
      (opened) => Effect.promise(() => opened.end()),
    )
    const slow = yield* Effect.acquireRelease(
      Effect.promise(() => pool.connect()),
      (client) => Effect.sync(() => client.release(true)),
    )
    const query = (client: Pick<Pool, "query">, text: string) => Effect.promise(() => client.query(text))
    yield* query(pool, printed(PAGE, "sql", "create table outbox"))
    yield* query(pool, insert(1))
    const { ledger, holds } = yield* follow("outbox", url, { ...ALL, predicate: "cents < 5 || cents == 700" }, OUTBOX)
    yield* holds("cents", [1])

    yield* query(slow, `begin; ${insert(2)}`)
    yield* query(pool, insert(3, 700))
    const lastPoll = `select max(query_start) as at from pg_stat_activity
        where datname = current_database() and query like 'select pg_snapshot_xmin%'`
    const polls = new Set<number>()
    yield* waitFor("it has polled", query(pool, lastPoll), ({ rows }) => polls.add(Number(rows[0].at)).size > 4)
    assert.strictEqual(ledger.standing.size, 1)
    yield* query(slow, "commit")
    yield* holds("cents", [1, 2, 3, 4, 700])
    assert.lengthOf(ledger.told, 5)
  }),
)

it.live.each(SOURCES)("$name recovers after its server starts late, and after its connection goes silent", (source) =>
  Effect.gen(function* () {
    const server = yield* postgres
    yield* execute(server, printed(PAGE, "sql", "create table outbox"))
    yield* execute(server, insert(1))
    const proxy = yield* silentProxy(server.port)
    const url = server.url("postgres").replace(`:${server.port}/`, `:${proxy.port}/`)
    yield* hastenTimeout(source.timeoutMs, proxy.isAwaited)

    yield* wait(() => server.stop())
    const { ledger, holds, network } = yield* follow("outbox", url, ALL, source.options())
    yield* waitFor("it fails", network, ({ error }) => /ECONNRESET|EPIPE|Connection terminated/.test(error ?? ""))
    yield* wait(() => server.resume())
    yield* holds("cents", [1])

    proxy.fallSilent()
    yield* execute(server, insert(2))
    yield* waitFor("it fails", network, ({ error }) => source.error.test(error ?? ""))
    yield* waitFor("it has also given up a new connection", Effect.sync(proxy.abandoned), (count) => count >= 2)
    proxy.recover()
    yield* execute(server, insert(3))
    yield* holds("cents", [1, 2, 3])
    yield* waitFor("the error ends", network, ({ error }) => error === null)
    assert.lengthOf(ledger.told, 3)
  }),
)

/** Starts a network on an outbox with three rows, whose transaction ids are far above those of a new server. */
const beforeMove = Effect.gen(function* () {
  const oldServer = yield* postgres
  const newServer = yield* postgres
  yield* execute(oldServer, printed(PAGE, "sql", "create table outbox"))
  yield* execute(oldServer, "do $$ begin for i in 1..200 loop perform pg_current_xact_id(); commit; end loop; end $$")
  yield* execute(oldServer, insert(1, 3))
  const following = yield* follow("outbox", oldServer.url("postgres"), ALL, OUTBOX)
  const [newest] = yield* execute(oldServer, printed(PAGE, "sql", "select max(tx"))
  yield* waitForCheckpoint(following.runtime, "test", Number(newest!["position"]))

  const resources = resourcesOf(following.runtime)
  const config = { url: newServer.url("postgres"), start: "earliest", poll_interval_ms: 10 }
  const env = {
    ...process.env,
    PATH: `${dirname(postgresTool("pg_dump"))}${delimiter}${process.env["PATH"]}`,
    OLD_URL: oldServer.url("postgres"),
    NEW_URL: config.url,
  }
  const shell = (command: string) => wait(() => promisify(execFile)("sh", ["-c", command], { env }))

  /** Follows the last steps of the manual, and checks that each row is delivered once. */
  const readWithNewNetwork = Effect.gen(function* () {
    yield* resources.deleteMonitor(ALL.id)
    yield* resources.deleteNetwork("test")
    yield* resources.putNetwork({ id: "moved", module: "outbox", config })
    yield* resources.putMonitor({ ...ALL, id: "all-moved", network: "moved" })
    yield* execute(newServer, insert(5))
    // Copied rows would be read once the new server's transaction ids have passed theirs.
    yield* execute(newServer, "do $$ begin for i in 1..400 loop perform pg_current_xact_id(); commit; end loop; end $$")
    yield* execute(newServer, insert(6))
    yield* following.holds("cents", [1, 2, 3, 4, 5, 6])
    assert.lengthOf(following.ledger.told, 6)
  })
  return { ...following, resources, newServer, config, lastId: newest!["last_id"], shell, readWithNewNetwork }
})

it.live("the manual's steps move the outbox to another server, and each row is delivered once", () =>
  Effect.gen(function* () {
    const { newServer, shell, readWithNewNetwork } = yield* beforeMove
    yield* shell(printed(PAGE, "sh", "pg_dump"))
    yield* execute(newServer, insert(4))
    yield* readWithNewNetwork
  }),
)

it.live("an outbox that was copied with its rows has a true error, and the manual's repair loses nothing", () =>
  Effect.gen(function* () {
    const { runtime, resources, network, newServer, config, lastId, shell, readWithNewNetwork } = yield* beforeMove
    yield* shell('pg_dump "$OLD_URL" | psql "$NEW_URL"')
    yield* resources.putNetwork({ id: "test", module: "outbox", config })
    yield* execute(newServer, insert(4))
    yield* waitFor("it fails", network, ({ error }) => /the stream ends at/.test(error ?? ""))
    const [fault] = yield* faultsIn(runtime)
    assert.match(fault!.text, /moved to another server, its new events up to position \d+ are skipped, and so lost/)
    assert.notMatch(fault!.remedy, /loses nothing/)

    yield* execute(newServer, printed(PAGE, "sql", "delete from outbox").replace("LAST_ID", `${lastId}`))
    yield* readWithNewNetwork
  }),
)
