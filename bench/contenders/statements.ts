import { Effect } from "effect"
import { commitSql } from "../../core/storage/operations/commit.ts"
import { lifeSql } from "../../core/storage/operations/newest-lives.ts"
import type { Native, Value } from "../../core/storage/sqlite/native.ts"
import { open } from "../../core/storage/sqlite/open.ts"
import { byPosition } from "../../core/storage/sqlite/queries/runner.ts"
import { deadLettersSql, letterSql } from "../../core/storage/operations/dead-letters.ts"
import { deliverySql } from "../../core/storage/operations/deliveries.ts"
import { feedSql } from "../../core/storage/operations/feed.ts"
import { matchRemovalSql } from "../../core/storage/operations/match-removal.ts"
import { networkSql } from "../../core/storage/operations/networks.ts"
import { pruneSql } from "../../core/storage/operations/pruning.ts"
import { recipientSql } from "../../core/storage/operations/recipients.ts"
import { rollbackSql } from "../../core/storage/operations/rollback.ts"
import { deliveryColumns, matchColumns, sql } from "../../core/storage/sqlite/queries/sql.ts"
import { contend } from "../contender.ts"
import { fill, type Filled } from "../filled-database.ts"

/**
 * Times each hot SQLite statement in a small and a large database. Statements touch the rows that the pipeline would:
 * the newest, or the oldest for pruning. Writes are rolled back.
 */
export interface StatementsTask {
  /** A database file and the number of its delivery rows, for each size. */
  readonly databases: ReadonlyArray<{ readonly path: string; readonly rows: number }>
}

/** One statement: µs per call for each size, and the indexes in its query plan. */
export interface StatementTimes {
  readonly name: string
  readonly micros: ReadonlyArray<number>
  readonly plan: string
}

type Parameters = (i: number) => ReadonlyArray<Value>

const CALLS = 200
const ROUNDS = 7

/** The hot statements with their parameters: `i` counts the calls, so that each touches a different row. */
const statementsOf = ({
  network,
  sink,
  newest,
  monitor,
  id,
}: Filled): Readonly<Record<string, readonly [string, Parameters]>> => {
  const recent = (i: number) => newest - 200 - i
  return {
    insertMatch: [
      insertInto("matches", matchColumns),
      (i) => [
        newest + 1 + i,
        id(newest + 1 + i),
        1,
        network,
        monitor(i),
        "r",
        newest + 1 + i,
        0,
        1,
        newest + 1 + i,
        0,
        0,
        null,
        null,
        null,
        "x",
      ],
    ],
    insertDelivery: [
      insertInto("deliveries", deliveryColumns),
      (i) => [
        newest + 1 + i,
        network,
        sink,
        newest + 1 + i,
        "match",
        newest + 1 + i,
        0,
        "pending",
        0,
        1,
        null,
        1,
        null,
        null,
        null,
        null,
        null,
      ],
    ],
    network: [sql.network, () => [network]],
    counter: [sql.counter, () => ["delivery"]],
    anyInRange: [commitSql.anyInRange.sqlite, (i) => [network, newest + i, newest + i + 9, 0]],
    newestLife: [lifeSql.newestLives.sqlite, (i) => [network, recent(i), 0, id(recent(i))]],
    addAnchor: [commitSql.addAnchors.sqlite, (i) => [network, recent(i), "0x1"]],
    anchor: [commitSql.anchorsAt.sqlite, (i) => [network, recent(i)]],
    anchors: [networkSql.anchors.sqlite, () => [network, newest, 100]],
    hitsInRange: [sql.hitsInRange, (i) => [network, recent(i), recent(i) + 9]],
    hit: [sql.hit, (i) => [network, recent(i), 0, monitor(recent(i)), id(recent(i))]],
    sessionHits: [sql.sessionHits, (i) => [monitor(i), "r", "", 0, recent(i), recent(i) + 999]],
    offered: [sql.offered, (i) => [newest - (i % 100), network]],
    delivered: [sql.delivered, (i) => [1, null, 1, newest - (i % 100), newest - (i % 100), network]],
    dead: [
      sql.dead,
      (i) => [1, "transient: HTTP 503", "transient", null, 1, 1_000_000_000 + i, newest - (i % 100), network],
    ],
    undelivered: [deliverySql.undelivered.sqlite, () => [network, sink, 0, 256]],
    openSlots: [deliverySql.openSlots.sqlite, () => [network]],
    nextUndeliveredSink: [deliverySql.nextUndeliveredSink.sqlite, () => [network, ""]],
    feedMatches: [feedSql.feedMatches.sqlite, (i) => [network, recent(i), recent(i) + 99, 100]],
    feedMatchesOf: [feedSql.feedMatchesOf.sqlite, (i) => [network, recent(i), recent(i) + 999, 100, monitor(i)]],
    feedRetracted: [feedSql.feedRetracted.sqlite, () => [network, newest, newest + 100, 100]],
    feedStates: [feedSql.feedStates.sqlite, () => []],
    standingMembers: [rollbackSql.standingMembers.sqlite, () => [network, recent(0), 0, 100]],
    standing: [rollbackSql.standing.sqlite, (i) => [network, recent(i), 0, 100]],
    endMatch: [rollbackSql.endMatches.sqlite, (i) => [recent(i), newest + i]],
    cancelOrDiscard: [rollbackSql.cancelOrDiscard.sqlite, (i) => [1, newest - (i % 100)]],
    deliveriesOf: [recipientSql.deliveriesOf.sqlite, (i) => [network, recent(i), recent(i)]],
    reviveDead: [letterSql.reviveDead.sqlite, () => [network, recent(0), 0, 100]],
    deadLetters: [deadLettersSql({ sink: false, monitor: false, kinds: ["match"] }).sqlite, () => [50, 0, network]],
    replayDelivered: [letterSql.replayDelivered.sqlite, (i) => [1, 1, newest - (i % 100), network]],
    requeueableRetractions: [letterSql.requeueableRetractions.sqlite, () => [network, sink, 100]],
    oldestUndelivered: [deliverySql.oldestUndelivered.sqlite, () => [network, sink]],
    sweep: [pruneSql.sweep.sqlite, () => [network, 500, 0, 0, 0, 100]],
    deleteDelivery: [matchRemovalSql.deleteDeliveries.sqlite, (i) => [1 + i]],
    deleteMatch: [matchRemovalSql.deleteMatches.sqlite, (i) => [1 + i]],
    oldestMatches: [pruneSql.oldestMatches.sqlite, () => [network, 500, 100]],
    trimMatch: [pruneSql.trimMatches.sqlite, (i) => [1 + i]],
    newestAnchor: [pruneSql.newestAnchor.sqlite, () => [network, newest]],
  }
}

const insertInto = (table: string, columns: string): string =>
  `INSERT INTO ${table} (${columns}) VALUES (${columns.replaceAll(/[^,]+/g, "?")})`

const timeOnce = (native: Native, source: string, parameters: Parameters): number => {
  const { text, order } = byPosition(source)
  const calls = Array.from({ length: CALLS }, (_, i) => parameters(i)).map((values) =>
    order.length === 0 ? values : order.map((at) => values[at]!),
  )
  const statement = native.prepare(text)
  const call = /^\s*SELECT/.test(text)
    ? (values: ReadonlyArray<Value>) => void statement.all(...values)
    : (values: ReadonlyArray<Value>) => void statement.run(...values)
  native.exec("BEGIN IMMEDIATE")
  const started = performance.now()
  for (const values of calls) call(values)
  const micros = ((performance.now() - started) * 1000) / CALLS
  native.exec("ROLLBACK")
  return micros
}

const median = (values: ReadonlyArray<number>): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

const planOf = (native: Native, text: string): string =>
  native
    .prepare<{ readonly detail: string }>(`EXPLAIN QUERY PLAN ${text}`)
    .all(...Array.from({ length: text.split("?").length - 1 }, () => 1))
    .map(({ detail }) => /USING (?:COVERING )?(INDEX \w+|INTEGER PRIMARY KEY)/.exec(detail)?.[1] ?? detail)
    .join(", ")

const measure = Effect.fnUntraced(function* ({ databases }: StatementsTask) {
  const opened: Array<{ readonly native: Native; readonly filled: Filled }> = []
  for (const { path, rows } of databases) {
    const { native } = yield* open(path)
    opened.push({ native, filled: fill(native, rows) })
  }
  const statements: Array<StatementTimes> = []
  for (const [name, [text]] of Object.entries(statementsOf(opened[0]!.filled))) {
    // Alternate the sizes, so that machine load affects them equally.
    const rounds = Array.from({ length: ROUNDS }, () =>
      opened.map(({ native, filled }) => timeOnce(native, text, statementsOf(filled)[name]![1])),
    )
    const micros = opened.map((_, size) => median(rounds.map((round) => round[size]!)))
    statements.push({ name, micros, plan: planOf(opened[0]!.native, byPosition(text).text) })
  }
  return { statements }
})

await contend((task: StatementsTask) => Effect.runPromise(Effect.scoped(measure(task))))
