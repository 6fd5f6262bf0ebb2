/* What a Stream reads besides the items of the feed, and the rows by which other processes know that it is open. */
import { Struct } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import type { Anchor } from "../../plugin/contract/source.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { MonitorEntity } from "../entities/resources.ts"
import { MatchEntity, PipelineEntity } from "../entities/rows.ts"
import { DeletedFeedEntity, OpenStreamEntity } from "../entities/streams.ts"
import type { MatchItem } from "../feed-item.ts"
import { LATENESS } from "../lateness.ts"
import { cursorOf } from "../network-row.ts"
import { type Database, type Queries, type Read, run } from "../queries.ts"
import { amongJson, indexedBy, sql } from "../sql.ts"
import type { MonitorProgress } from "../stored.ts"
import { progressOf } from "./resources.ts"

/** A network and some monitors, as they all were at one moment. */
export interface NetworkSnapshot {
  /** Both are null until the network has fixed its start. */
  readonly start: Cursor | null
  readonly committed: Cursor | null
  /** The newest confirmed primary that its source knew of at the last commit, if it tells. */
  readonly confirmedHead: number | null
  readonly feedPosition: number
  /** The end of its feed when a network with this id was last deleted, or 0. */
  readonly deletedAt: number
  readonly isRollingBack: boolean
  /** The newest hash that it has stored. */
  readonly anchor: Anchor | null
  /** Its hash of the primary that was asked about, if it has one. */
  readonly hash: string | null
  /** Those of the monitors that exist, on whichever network. */
  readonly monitors: ReadonlyArray<MonitorProgress & { readonly network: string }>
}

/** A match that its network has found after later blocks, as by a recheck or a backfill. */
export type LateMatch = Pick<
  MatchItem,
  "monitor" | "revision" | "position" | "life" | "cursor" | "time" | "payload"
> & {
  readonly isBackfilled: boolean
}

/** One network of a Stream that is open in some process. */
export interface OpenStream {
  readonly network: string
  /** A random id of the Stream. */
  readonly reader: string
  /** The ids of its monitors, for people. */
  readonly monitors: string
  /** Streams whose positions descend from one another share this. Null if its positions have none. */
  readonly lineage: string | null
  /** A hash of its monitors and their first blocks. */
  readonly definitions: string | null
  /** Orders the releases of one lineage: the newer one has the higher number. */
  readonly since: number
  /** Pruning keeps the items after this position. Null if the Stream can read them from the node. */
  readonly heldPosition: number | null
  /** While it reads from the node: the last primary that it has, and the one that it reads up to. */
  readonly scanned: number | null
  readonly scansTo: number | null
  /** When the row expires, in ms, unless the Stream renews it. */
  readonly until: number
}

export interface StreamOperations {
  /** @internal Null if the network was never claimed. `primary` is the one whose hash is wanted. */
  readonly networkSnapshot: (
    network: string,
    monitors: ReadonlyArray<string>,
    primary: number,
  ) => Read<NetworkSnapshot | null>
  /** @internal The late matches that stand in the feed: those of some blocks without backfilled ones, or a page of all. */
  readonly lateMatches: (
    network: string,
    among:
      | { readonly blocks: PrimaryRange }
      | { readonly after: number; readonly upTo: number; readonly limit: number },
  ) => Read<ReadonlyArray<LateMatch>>
  /** @internal The position of each monitor's last item when its network was deleted. */
  readonly deletedItems: () => Read<ReadonlyArray<{ network: string; monitor: string; position: number }>>
  /** @internal The Streams of all processes that are open at a time. */
  readonly openStreams: (now: number) => Read<ReadonlyArray<OpenStream>>
  /** @internal Stores or renews these rows, and removes those that have expired. */
  readonly putOpenStreams: (rows: ReadonlyArray<OpenStream>, now: number) => Read<void>
  /** @internal */
  readonly closeStream: (reader: string) => Read<void>
}

const p = columnsOf(PipelineEntity, "p")
const o = columnsOf(MonitorEntity, "o")
const ofNewestAnchor = (column: string) =>
  `(SELECT ${column} FROM anchors WHERE network = $1 ORDER BY primary_pos DESC LIMIT 1)`

const SNAPSHOT = rowOf({
  ...Struct.pick(p, [
    "startPrimary",
    "startSecondary",
    "committedPrimary",
    "committedSecondary",
    "confirmedHead",
    "feedPosition",
  ]),
  deletedAt: computed<number | null>("(SELECT position FROM deleted_feeds WHERE network = $1 AND monitor = '')"),
  rollsBackTo: computed<number | null>("(SELECT from_primary FROM invalidations WHERE network = $1)"),
  anchorPrimary: computed<number | null>(ofNewestAnchor("primary_pos")),
  anchorHash: computed<string | null>(ofNewestAnchor("hash")),
  hash: computed<string | null>("(SELECT hash FROM anchors WHERE network = $1 AND primary_pos = $3)"),
  monitor: rowOf(
    Struct.pick(o, ["id", "network", "matchRevision", "effectivePrimary", "effectiveSecondary", "skipped"]),
  ),
})

const m = columnsOf(MatchEntity)
const LATE = rowOf({
  ...Struct.pick(m, ["monitor", "revision", "life", "payload"]),
  position: m.position.narrow<number>(),
  cursor: cursorIn(m),
  time: m.eventTime,
  isBackfilled: m.late.map((late) => late === LATENESS.backfilled),
})

const OPEN = rowOf(columnsOf(OpenStreamEntity))
const DELETED = rowOf(columnsOf(DeletedFeedEntity))

export const streamSql = {
  networkSnapshot: sql`SELECT ${SNAPSHOT} FROM pipelines p LEFT JOIN monitors o ON o.id ${amongJson("$2")}
    WHERE p.network = $1`,
  // The order and `coalesce` keep PostgreSQL from reading all the network's matches through an index on the position.
  lateInBlocks: sql`SELECT ${LATE} FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND primary_pos BETWEEN $2 AND $3 AND late = ${String(LATENESS.late)} AND ended = 0 AND coalesce(position, 0) > 0
    ORDER BY primary_pos, secondary_pos`,
  lateAtPositions: sql`SELECT ${LATE} FROM matches
    WHERE network = $1 AND position > $2 AND position <= $3 AND late <> ${String(LATENESS.live)} AND ended = 0
    ORDER BY position LIMIT $4`,
  deletedItems: sql`SELECT ${DELETED} FROM deleted_feeds WHERE network > ''`,
  openStreams: sql`SELECT ${OPEN} FROM open_streams WHERE network > '' AND open_until > $1 ORDER BY network, reader`,
  putOpenStream: sql`INSERT INTO open_streams
      (network, reader, monitors, lineage, definitions, since, held_position, scanned_primary, last_primary, open_until)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT (network, reader) DO UPDATE SET
      held_position = excluded.held_position, scanned_primary = excluded.scanned_primary,
      last_primary = excluded.last_primary, open_until = excluded.open_until`,
  expireStreams: sql`DELETE FROM open_streams WHERE network > '' AND open_until <= $1`,
  closeStream: sql`DELETE FROM open_streams WHERE network > '' AND reader = $1`,
  heldPosition: sql`SELECT min(held_position) FROM open_streams WHERE network = $1 AND open_until > $2`,
}

function* readSnapshot(network: string, ids: ReadonlyArray<string>, primary: number): Queries<NetworkSnapshot | null> {
  const rows = yield* SNAPSHOT.all(streamSql.networkSnapshot, network, JSON.stringify(ids), primary)
  const [row] = rows
  if (row === undefined) return null
  const { anchorPrimary, anchorHash } = row
  return {
    start: cursorOf(row.startPrimary, row.startSecondary),
    committed: cursorOf(row.committedPrimary, row.committedSecondary),
    confirmedHead: row.confirmedHead,
    feedPosition: row.feedPosition,
    deletedAt: row.deletedAt ?? 0,
    isRollingBack: row.rollsBackTo !== null,
    anchor: anchorPrimary === null ? null : { primary: anchorPrimary, hash: anchorHash! },
    hash: row.hash,
    monitors: rows.flatMap(({ monitor }) =>
      monitor.id === null ? [] : { id: monitor.id, network: monitor.network, ...progressOf(monitor) },
    ),
  }
}

/** The writes belong to no network. Each statement commits by itself, so `read` can run it. */
export const streamOperations = ({ read }: Database): StreamOperations => ({
  networkSnapshot: (...input) => read("networkSnapshot", () => readSnapshot(...input)),

  lateMatches: (network, among) =>
    read("lateMatches", () =>
      "blocks" in among
        ? LATE.all(streamSql.lateInBlocks, network, among.blocks.from, among.blocks.to)
        : LATE.all(streamSql.lateAtPositions, network, among.after, among.upTo, among.limit),
    ),

  deletedItems: () => read("deletedItems", () => DELETED.all(streamSql.deletedItems)),

  openStreams: (now) => read("openStreams", () => OPEN.all(streamSql.openStreams, now)),

  putOpenStreams: (rows, now) =>
    read("putOpenStreams", function* () {
      yield* run(streamSql.expireStreams, now)
      for (const row of rows) {
        const identity = [row.network, row.reader, row.monitors, row.lineage, row.definitions, row.since]
        yield* run(streamSql.putOpenStream, ...identity, row.heldPosition, row.scanned, row.scansTo, row.until)
      }
    }),

  closeStream: (reader) =>
    read("closeStream", function* () {
      yield* run(streamSql.closeStream, reader)
    }),
})
