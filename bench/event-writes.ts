/*
 * Measures the bytes that are written for each payment to an action, in an empty database and beside a million old events.
 * Indexes on hashes make the difference, because each new entry then changes a page of its own. On SQLite it counts all
 * that the process writes, and on PostgreSQL the write-ahead log since a checkpoint.
 *
 * `node bench/event-writes.ts [sqlite] [postgres]`
 */
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Layer, References } from "effect"
import { Pool } from "pg"
import { Action, Blockwatcher, layerPostgres, layerSqlite } from "../core/index.ts"
import evmRpc, { evmEvent } from "../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../server/devnet/simulated/transfer.ts"
import { Postgres } from "../test/support/postgres.ts"
import { temporaryFolder } from "../test/support/process.ts"
import { waitUntil } from "../test/support/wait.ts"
import { CHAIN_ID, TOKEN } from "./generated-chain.ts"
import { serveChain } from "./processes.ts"

const PAYMENTS = 10_000
const OLD_EVENTS = 1_000_000

/** Adds events of another network, which nothing prunes. `hashes` selects their matches' ids as `hash`. */
const addEvents = (hashes: string) => `insert into blockwatcher_events
    (id, type, version, depth, created_at, match_pk, match_id, life, kind, network, primary_pos)
  select hash || '-1', 'old', 1, 0, ${Date.now()}, -1, hash, 1, 'match', 'old', 0 from (${hashes}) h`

const sqlite = Effect.gen(function* () {
  const path = `${yield* temporaryFolder}/events.db`
  return {
    storage: layerSqlite({ path }),
    fill: async (count: number) => {
      using database = new DatabaseSync(path)
      database.exec(
        `pragma cache_size = -500000; ${addEvents(`with recursive n (i) as
        (select 1 union all select i + 1 from n where i < ${count}) select lower(hex(randomblob(32))) as hash from n limit ${count}`)}`,
      )
    },
    written: async () => Number(/wchar: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"))![1]),
  }
})

const postgres = Effect.gen(function* () {
  const server = yield* Effect.acquireRelease(
    Effect.promise(() => Postgres.start()),
    (started) => Effect.promise(() => started.close()),
  )
  yield* Effect.promise(() => server.stop())
  yield* Effect.promise(() => server.resume({ durable: true }))
  const url = yield* Effect.promise(() => server.database("bench"))
  const pool = yield* Effect.acquireRelease(Effect.succeed(new Pool({ connectionString: url })), (opened) =>
    Effect.promise(() => opened.end()),
  )
  return {
    storage: layerPostgres({ url }),
    fill: async (count: number) => {
      await pool.query(
        addEvents(`select encode(sha256(int4send(i)), 'hex') as hash from generate_series(1, ${count}) i`),
      )
      await pool.query("checkpoint")
    },
    written: async () => Number((await pool.query("select pg_current_wal_lsn() - '0/0' as bytes")).rows[0].bytes),
  }
})

const DATABASES = { sqlite, postgres }

const kilobytesForEach = Effect.fnUntraced(function* (name: keyof typeof DATABASES, oldEvents: number, url: string) {
  const { storage, fill, written } = yield* DATABASES[name]
  yield* Effect.scoped(Layer.build(Layer.fresh(storage)))
  yield* Effect.promise(() => fill(oldEvents))
  let applied = 0
  const credit = Action.whileStanding({
    name: "credit",
    on: evmEvent({ id: "deposits", network: "chain", address: TOKEN, event: TRANSFER }),
    batch: 1_000,
    apply: ({ events }) => void (applied += events.length),
    revert: () => {},
  })
  const config = { chain_id: CHAIN_ID, url, confirmations: 0, start: 1, max_block_range: 500 }
  const resources = { networks: [{ id: "chain", module: "evm-rpc", config }] }
  const before = yield* Effect.promise(written)
  yield* Layer.build(Blockwatcher.layer({ storage, plugins: [evmRpc], actions: [credit], resources })).pipe(
    Effect.andThen(waitUntil("all payments are applied", () => applied >= PAYMENTS)),
    Effect.scoped,
  )
  return ((yield* Effect.promise(written)) - before) / PAYMENTS / 1000
}, Effect.scoped)

Effect.gen(function* () {
  const chain = yield* Effect.acquireRelease(
    Effect.promise(() => serveChain({ blocks: PAYMENTS / 10, logsPerBlock: 10 })),
    (served) => Effect.sync(served.stop),
  )
  const asked = process.argv.slice(2)
  for (const name of ["sqlite", "postgres"] as const) {
    if (asked.length > 0 && !asked.includes(name)) continue
    const empty = yield* kilobytesForEach(name, 0, chain.url)
    const filled = yield* kilobytesForEach(name, OLD_EVENTS, chain.url)
    yield* Console.log(`${name}: ${filled.toFixed(1)} kB for each payment, against ${empty.toFixed(1)} kB when empty`)
  }
}).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Warn"), NodeRuntime.runMain)
