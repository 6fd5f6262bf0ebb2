import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Layer, type Scope } from "effect"
import { Blockwatcher, layerPostgres, layerSqlite, type Storage } from "../core/index.ts"
import { countStored } from "../core/storage/migrations/0013-activity.ts"
import { open } from "../core/storage/sqlite/open.ts"
import webhook from "../plugins/sinks/webhook/index.ts"
import evmRpc from "../plugins/sources/evm-rpc/index.ts"
import { postgres } from "../test/support/postgres.ts"
import { network } from "./runtime.ts"

/**
 * Fills databases for queries.ts with bulk SQL. At every size there are the networks `net-0` to `net-4` and the sinks `sink-0`
 * and `sink-1`. Monitor `monitor-N` belongs to network N % 5 and sink N % 2. The monitors match by turns, evenly over the last
 * day, and each match has one delivery. Of a monitor's 100 matches, the newest 20 are undelivered and the 50th is dead.
 * One monitor in a hundred is critical, only `monitor-8` is info, and each has an open alert. The older half of the
 * critical matches is acknowledged.
 */
export interface Size {
  readonly monitors: number
  readonly matches: number
}

export interface Filled {
  readonly storage: Layer.Layer<Storage, unknown>
  /** The path or the URL. */
  readonly address: string
}

const NETWORKS = 5
const SINKS = 2
const DAY_MS = 86_400_000
const NOW = Date.now()

/** The time of the first match. */
export const SINCE = NOW - DAY_MS

/** Nothing connects to it, because no network runs. */
const UNUSED_URL = "http://127.0.0.1:1"

const dialects = {
  sqlite: {
    numbers: (count: number) =>
      `(with recursive up (n) as (select 0 union all select n + 1 from up where n + 1 < ${count}) select n from up) numbers`,
    hex: (value: string, digits: number) => `printf('%0${digits}x', ${value})`,
  },
  postgres: {
    numbers: (count: number) => `generate_series(0::bigint, ${count - 1}) numbers(n)`,
    hex: (value: string, digits: number) => `lpad(to_hex(${value}), ${digits}, '0')`,
  },
}

/** A JSON text in SQL. Each `<expression>` in its strings is evaluated. */
const json = (value: object): string => `'${JSON.stringify(value).replaceAll(/<(.+?)>/g, "' || ($1) || '")}'`

const statementsOf = ({ numbers, hex }: (typeof dialects)["sqlite"], { monitors, matches }: Size) => {
  const [ofNetwork, ofSink, ofMonitor] = [
    `'net-' || (n % ${NETWORKS})`,
    `'sink-' || (n % ${SINKS})`,
    `'monitor-' || (n % ${monitors})`,
  ]
  const [block, newest] = [`n / ${NETWORKS} + 1`, matches / NETWORKS]
  const [isWaiting, isDead] = [`n / ${monitors} >= 80`, `n / ${monitors} = 49`]
  const time = `${SINCE} + n * ${DAY_MS} / ${matches}`
  const address = `0x<${hex(`n % ${monitors} + 1`, 40)}>`
  const definition = {
    id: `<${ofMonitor}>`,
    network: `<${ofNetwork}>`,
    selector: {
      kind: "event",
      address: [address],
      event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    },
    sinks: [`<${ofSink}>`],
    enabled: true,
  }
  // Like a hash, an id differs from its start.
  const id = `${hex("n * 2654435761 % 4294967296", 8)} || ${hex("n", 56)}`
  const event = { kind: "event", name: "Transfer", address, args: { from: address, to: address, value: "<n>" } }
  const payload = { type: "match", id: `<${id}>`, monitor: definition.id, network: definition.network, event }
  const firing = { alert: { status: "firing", key: "", since: 1, id: `<${id}>` }, event, time: SINCE, sinks: [] }
  return [
    `insert into monitors (id, network, definition, revision, match_revision, effective_primary, effective_secondary)
      select ${ofMonitor}, ${ofNetwork}, ${json(definition)}, 'r', 'r', 0, 0 from ${numbers(monitors)}`,
    `update monitors set definition = replace(definition, '"enabled"', '"severity":"critical","enabled"') where id like '%07' or id = 'monitor-7'`,
    `update monitors set definition = replace(definition, '"enabled"', '"severity":"info","enabled"') where id = 'monitor-8'`,
    `insert into alert_series (network, series, monitor, revision, expects_keys)
      select ${ofNetwork}, n + 1, ${ofMonitor}, 'r', 0 from ${numbers(monitors)}`,
    `insert into alert_states (network, series, gate_key, primary_pos, secondary_pos, seen_primary, seen_secondary, since, firing,
        status, last_primary, last_secondary)
      select ${ofNetwork}, n + 1, '', n, 0, n, 0, ${SINCE}, ${json(firing)}, 'firing', n, 0 from ${numbers(monitors)}`,
    "delete from pipelines",
    `insert into pipelines (network, epoch, minted_primary, minted_secondary, checkpoint_primary, checkpoint_secondary, feed_position)
      select ${ofNetwork}, 1, ${newest}, 0, ${newest}, 0, ${newest} from ${numbers(NETWORKS)}`,
    `insert into matches
      (pk, id, life, network, monitor, revision, primary_pos, secondary_pos, event_time, position, late, ended, payload)
      select n + 1, ${id}, 1, ${ofNetwork}, ${ofMonitor}, 'r', ${block}, 0, ${time}, ${block}, 0, 0, ${json(payload)}
      from ${numbers(matches)}`,
    `update matches set acknowledgement = ${json({ by: "operator", at: NOW, comment: null })}
      where pk % 100 = 8 and pk <= ${matches / 2}`,
    `insert into deliveries (seq, network, sink, match_pk, kind, primary_pos, secondary_pos, state, attempts, slot,
        created_at, settled_at, died, dead_monitor, dead_kind, reason, cause)
      select n + 1, ${ofNetwork}, ${ofSink}, n + 1, 'match', ${block}, 0,
        case when ${isWaiting} then 'pending' when ${isDead} then 'dead' else 'delivered' end, 1, 0,
        ${time}, case when not ${isWaiting} then ${time} end, case when ${isDead} then n + 1 end,
        case when ${isDead} then ${ofMonitor} end, case when ${isDead} then 'match' end,
        case when ${isDead} then 'permanent: HTTP ' || (400 + n % 3) end, case when ${isDead} then 'permanent' end
      from ${numbers(matches)}`,
    ...countStored(NOW),
    // As the owners of the networks would store it.
    `insert into sink_activity (network, sink, delivered_at, failed_at, failure, failing, counted, counted_seq)
      select network, sink, ${SINCE}, ${NOW}, 'HTTP 503', 1, count(*), max(seq)
      from deliveries where settled_at is null group by network, sink`,
  ]
}

/** Creates the tables, the networks and the sinks. */
const prepare = (storage: Filled["storage"]) => {
  const networks = Array.from({ length: NETWORKS }, (_, i) => network(`net-${i}`, UNUSED_URL, 500))
  const sinks = Array.from({ length: SINKS }, (_, i) => ({
    id: `sink-${i}`,
    module: "webhook",
    config: { url: UNUSED_URL },
  }))
  const options = { storage, plugins: [evmRpc, webhook], resources: { networks, sinks }, startAfter: Effect.never }
  return Effect.scoped(Layer.build(Blockwatcher.layer(options)))
}

type Fill = (sizes: ReadonlyArray<Size>) => Effect.Effect<ReadonlyArray<Filled>, unknown, Scope.Scope>

export const fillSqlite: Fill = Effect.fnUntraced(function* (sizes) {
  const folder = yield* Effect.acquireRelease(
    Effect.promise(() => mkdtemp(join(tmpdir(), "blockwatcher-bench-"))),
    (made) => Effect.promise(() => rm(made, { recursive: true, force: true })),
  )
  return yield* Effect.forEach(
    sizes,
    Effect.fnUntraced(function* (size, i) {
      const path = join(folder, `${i}.db`)
      yield* prepare(layerSqlite({ path }))
      const { native } = yield* open(path)
      native.exec("PRAGMA synchronous = OFF; PRAGMA cache_size = -200000")
      for (const statement of statementsOf(dialects.sqlite, size)) native.exec(statement)
      native.exec("PRAGMA wal_checkpoint(TRUNCATE)")
      return { storage: layerSqlite({ path }), address: path }
    }, Effect.scoped),
  )
})

export const fillPostgres: Fill = Effect.fnUntraced(function* (sizes) {
  const server = yield* postgres
  return yield* Effect.forEach(
    sizes,
    Effect.fnUntraced(function* (size, i) {
      const name = `queries_${i}`
      const url = yield* Effect.promise(() => server.database(name))
      yield* prepare(layerPostgres({ url }))
      for (const statement of [...statementsOf(dialects.postgres, size), "vacuum analyze"]) {
        yield* Effect.promise(() => server.execute(name, statement))
      }
      return { storage: layerPostgres({ url }), address: url }
    }),
  )
})
