import type { EntityManager } from "@mikro-orm/core"
import type { Owner } from "../network-row.ts"
import { execute } from "../orm.ts"
import { all, type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { indexedBy, listedRows, sql } from "../sql.ts"
import { deliverySql } from "./deliveries.ts"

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
  /** Ignores sinks that do not exist. */
  readonly noteSinks: (owner: Owner, notes: ReadonlyMap<string, SinkNote>) => Write<void>
  /** By sink. Sinks that were never used are missing. */
  readonly sinkActivity: () => Read<ReadonlyMap<string, SinkActivity>>
}

/** A network's backlog of this size is not counted for each reader. They start from its owner's last count. */
export const LARGE_BACKLOG = 1_000

/** The most rows that a reader counts beyond those. */
const NEW_ROWS = 50_000

const waitingOf = (network: string) =>
  sql`deliveries d ${indexedBy("deliveries_owed")} WHERE d.network = ${network} AND d.settled_at IS NULL`

const OF_PAIR = sql`${waitingOf("o.network")} AND d.sink = o.sink ORDER BY d.seq`

const NOTED = ["delivered_at", "failed_at", "failure", "failing", "counted", "counted_seq"]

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
  sinkNotes: sql`SELECT network, sink, ${NOTED.join(", ")} FROM sink_activity`,
  // Skips from sink to sink in the index, so networks and sinks without a backlog cost almost nothing.
  backlogs: sql`WITH RECURSIVE owed (network, sink) AS (
      SELECT p.network, (SELECT d.sink FROM ${waitingOf("p.network")} ORDER BY d.sink LIMIT 1) FROM pipelines p
      UNION ALL
      SELECT o.network, (SELECT d.sink FROM ${waitingOf("o.network")} AND d.sink > o.sink ORDER BY d.sink LIMIT 1)
      FROM owed o WHERE o.sink IS NOT NULL)
    SELECT o.network, o.sink, (SELECT count(*) FROM (SELECT 1 FROM ${OF_PAIR} LIMIT ${`${LARGE_BACKLOG}`}) n),
      (SELECT d.seq FROM ${OF_PAIR} LIMIT 1), (SELECT d.created_at FROM ${OF_PAIR} LIMIT 1)
    FROM owed o WHERE o.sink IS NOT NULL`,
}

type NoteTuple = readonly [
  network: string,
  sink: string,
  deliveredAt: number | null,
  failedAt: number | null,
  failure: string | null,
  failing: number | null,
  counted: number | null,
  countedSeq: number | null,
]

type BacklogTuple = readonly [network: string, sink: string, rows: number, oldestSeq: number, oldestAt: number]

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
const withAttempts = (known: SinkActivity, [, , deliveredAt, failedAt, failure, failing]: NoteTuple): SinkActivity => {
  const lastAttemptAt = Math.max(known.lastDeliveredAt ?? 0, known.lastFailureAt ?? 0)
  return {
    ...known,
    ...(isLater(deliveredAt, known.lastDeliveredAt) && { lastDeliveredAt: deliveredAt }),
    ...(isLater(failedAt, known.lastFailureAt) && { lastFailure: failure, lastFailureAt: failedAt }),
    ...(isLater(failing === 1 ? failedAt : deliveredAt, lastAttemptAt) && { isFailing: failing === 1 }),
  }
}

/** The owner's last count, unless all its rows have gone since, plus the newer rows. */
function* largeBacklog([network, sink, , oldestSeq]: BacklogTuple, notes: ReadonlyArray<NoteTuple>): Queries<number> {
  const note = notes.find((one) => one[0] === network && one[1] === sink && (one[7] ?? 0) >= oldestSeq)
  const [rows, afterSeq] = [note?.[6] ?? 0, note?.[7] ?? 0]
  const [newer] = yield* all<[rows: number]>(deliverySql.countOwed, network, sink, afterSeq, NEW_ROWS)
  return Math.max(LARGE_BACKLOG, rows + newer![0])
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
        const notes = yield* all<NoteTuple>(sinkActivitySql.sinkNotes)
        for (const note of notes) sinks.set(note[1], withAttempts(sinks.get(note[1]) ?? IDLE_SINK, note))
        for (const backlog of yield* all<BacklogTuple>(sinkActivitySql.backlogs)) {
          const [, sink, rows, , oldestAt] = backlog
          const known = sinks.get(sink) ?? IDLE_SINK
          sinks.set(sink, {
            ...known,
            backlog: known.backlog + (rows < LARGE_BACKLOG ? rows : yield* largeBacklog(backlog, notes)),
            oldestWaitingAt: Math.min(known.oldestWaitingAt ?? oldestAt, oldestAt),
          })
        }
        return sinks
      }),
  }
}
