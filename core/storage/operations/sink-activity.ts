import type { EntityManager } from "@mikro-orm/core"
import { columnsOf, computed, rowOf, type RowOf } from "../columns.ts"
import { SinkActivityEntity } from "../entities/activity.ts"
import type { Owner } from "../network-row.ts"
import { execute } from "../orm.ts"
import { type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { indexedBy, listedRows, sql } from "../sql.ts"

/** What waits for a sink and how its attempts ended, on all networks. Times are in ms since 1970. */
export interface SinkActivity {
  /** Its undelivered matches and retractions. A large backlog that is shrinking is a few seconds out of date. */
  readonly backlog: number
  readonly oldestWaitingAt: number | null
  readonly lastDeliveredAt: number | null
  /** Why the last failed attempt failed, without secrets. It stays after later successes. */
  readonly lastFailure: string | null
  readonly lastFailureAt: number | null
  /** Whether its most recent attempt failed. */
  readonly isFailing: boolean
}

export const IDLE_SINK: SinkActivity = {
  backlog: 0,
  oldestWaitingAt: null,
  lastDeliveredAt: null,
  lastFailure: null,
  lastFailureAt: null,
  isFailing: false,
}

/** What the owner of a network has learnt about a sink. Fields that are left out keep their stored values. */
export interface SinkNote {
  readonly deliveredAt?: number
  readonly failure?: { readonly at: number; readonly reason: string }
  readonly isFailing?: boolean
  /** The undelivered rows up to `lastSeq`. */
  readonly counted?: { readonly rows: number; readonly lastSeq: number }
}

export interface SinkActivityOperations {
  /**
   * Stores what was learnt about sinks, and ignores those that do not exist. It is written apart from the outcomes, so
   * a crash can lose the last second.
   */
  readonly noteSinks: (owner: Owner, notes: ReadonlyMap<string, SinkNote>) => Write<void>
  /** The activity of each sink, by id. Sinks that were never used are missing. */
  readonly sinkActivity: () => Read<ReadonlyMap<string, SinkActivity>>
}

/**
 * A network's backlog of this size is not counted for each reader. Readers start from its owner's last count, unless all
 * those rows have gone.
 */
const LARGE_BACKLOG = "1000"

/** The most undelivered rows that a reader counts beyond those in the owner's last count of a backlog. */
const NEW_ROWS = "50000"

const waitingOf = (network: string) =>
  sql`deliveries d ${indexedBy("deliveries_owed")} WHERE d.network = ${network} AND d.settled_at IS NULL`

const OF_PAIR = sql`${waitingOf("o.network")} AND d.sink = o.sink`

const NOTED = ["delivered_at", "failed_at", "failure", "failing", "counted", "counted_seq"]

const NOTE = rowOf(columnsOf(SinkActivityEntity))
const BACKLOG = rowOf({
  sink: computed<string>("o.sink"),
  oldestAt: computed<number>(sql`(SELECT d.created_at FROM ${OF_PAIR} ORDER BY d.seq LIMIT 1)`),
  rows: computed<number>(sql`coalesce(a.counted, 0) + (SELECT count(*)
    FROM (SELECT 1 FROM ${OF_PAIR} AND d.seq > coalesce(a.counted_seq, 0) ORDER BY d.seq LIMIT ${NEW_ROWS}) n)`),
})

export const sinkActivitySql = {
  noteSinks: sql`INSERT INTO sink_activity AS a (network, sink, ${NOTED.join(", ")})
    SELECT $1, u.* FROM ${listedRows({
      sink: "text",
      delivered_at: "bigint",
      failed_at: "bigint",
      failure: "text",
      failing: "bigint",
      counted: "bigint",
      counted_seq: "bigint",
    })} WHERE EXISTS (SELECT 1 FROM sinks WHERE id = u.sink)
    ON CONFLICT (network, sink) DO UPDATE SET
    ${NOTED.map((column) => `${column} = coalesce(excluded.${column}, a.${column})`).join(", ")}`,
  sinkNotes: sql`SELECT ${NOTE} FROM sink_activity`,
  // Skips from sink to sink in the index, so networks and sinks without a backlog cost almost nothing.
  backlogs: sql`WITH RECURSIVE behind (network, sink) AS (
      SELECT p.network, (SELECT d.sink FROM ${waitingOf("p.network")} ORDER BY d.sink LIMIT 1) FROM pipelines p
      UNION ALL
      SELECT o.network, (SELECT d.sink FROM ${waitingOf("o.network")} AND d.sink > o.sink ORDER BY d.sink LIMIT 1)
      FROM behind o WHERE o.sink IS NOT NULL)
    SELECT ${BACKLOG}
    FROM behind o LEFT JOIN sink_activity a ON a.network = o.network AND a.sink = o.sink AND a.counted >= ${LARGE_BACKLOG}
      AND a.counted_seq >= (SELECT d.seq FROM ${OF_PAIR} ORDER BY d.seq LIMIT 1)
    WHERE o.sink IS NOT NULL`,
}

export function* putSinkNotes(network: string, bySink: ReadonlyMap<string, SinkNote>): Queries<void> {
  const notes = [...bySink.values()]
  yield* run(
    sinkActivitySql.noteSinks,
    network,
    [...bySink.keys()],
    notes.map(({ deliveredAt }) => deliveredAt ?? null),
    notes.map(({ failure }) => failure?.at ?? null),
    notes.map(({ failure }) => failure?.reason ?? null),
    notes.map(({ isFailing }) => (isFailing === undefined ? null : Number(isFailing))),
    notes.map(({ counted }) => counted?.rows ?? null),
    notes.map(({ counted }) => counted?.lastSeq ?? null),
  )
}

export const removeSinkNotes = (em: EntityManager, sink: string): Promise<unknown> =>
  execute(em, "DELETE FROM sink_activity WHERE sink = ?", sink)

const isLater = (time: number | null, than: number | null): boolean => time !== null && time >= (than ?? 0)

/** Adds the attempts of one more network. */
const withAttempts = (known: SinkActivity, note: RowOf<typeof NOTE>): SinkActivity => {
  const { deliveredAt, failedAt, failure, failing } = note
  const lastAttemptAt = Math.max(known.lastDeliveredAt ?? 0, known.lastFailureAt ?? 0)
  return {
    ...known,
    ...(isLater(deliveredAt, known.lastDeliveredAt) && { lastDeliveredAt: deliveredAt }),
    ...(isLater(failedAt, known.lastFailureAt) && { lastFailure: failure, lastFailureAt: failedAt }),
    ...(isLater(failing === 1 ? failedAt : deliveredAt, lastAttemptAt) && { isFailing: failing === 1 }),
  }
}

export const sinkActivityOperations = ({ read, write, storable }: Database): SinkActivityOperations => {
  const storableNote = (note: SinkNote): SinkNote =>
    note.failure === undefined ? note : { ...note, failure: { ...note.failure, reason: storable(note.failure.reason) } }

  return {
    noteSinks: (owner, notes) =>
      write("noteSinks", owner, ({ id }) =>
        putSinkNotes(id, new Map(Array.from(notes, ([sink, note]) => [sink, storableNote(note)]))),
      ),

    sinkActivity: () =>
      read("sinkActivity", function* () {
        const sinks = new Map<string, SinkActivity>()
        for (const note of yield* NOTE.all(sinkActivitySql.sinkNotes)) {
          sinks.set(note.sink, withAttempts(sinks.get(note.sink) ?? IDLE_SINK, note))
        }
        for (const { sink, oldestAt, rows } of yield* BACKLOG.all(sinkActivitySql.backlogs)) {
          const known = sinks.get(sink) ?? IDLE_SINK
          sinks.set(sink, {
            ...known,
            backlog: known.backlog + rows,
            oldestWaitingAt: Math.min(known.oldestWaitingAt ?? oldestAt, oldestAt),
          })
        }
        return sinks
      }),
  }
}
