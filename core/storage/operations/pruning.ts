import { UNAUDITED_KEY } from "../../plugin/contract/batch.ts"
import { type Columns, columnsOf, computed, rowOf } from "../columns.ts"
import { EventEntity } from "../entities/events.ts"
import { GateHitEntity, MatchEntity } from "../entities/rows.ts"
import { IS_CRITICAL } from "./acknowledgements.ts"
import { type ParseAddress, pruneStates } from "./alerts.ts"
import type { NetworkRow, Owner } from "../network-row.ts"
import { all, type Database, type Queries, run, type Write } from "../queries.ts"
import { among, anyOf, GREATEST, indexedBy, insertedRows, ROW_ID, sql } from "../sql.ts"
import { pruneRevisions } from "./former-revisions.ts"
import { matchCountSql } from "./match-counts.ts"
import { MatchRemoval } from "./match-removal.ts"
import { receiptSql, type SweptReceipt, unneededReceipts, SWEPT_RECEIPT } from "./receipts.ts"
import { heldFrom, runningRereads } from "./rereads.ts"
import { type IsCritical, releaseSpared, spare } from "./spared-matches.ts"
import { streamSql } from "./streams.ts"
import { keptEventsPauseMs, makeSweep, type Swept, sweptAt } from "./sweep.ts"
import { readOldestUnconfirmed } from "./unconfirmed.ts"

export interface PruneInput {
  /** The length of the journal, in primaries. */
  readonly journalDepth: number
  /** Extends the journal back to this primary. */
  readonly keepFrom?: number
  /** Extends the journal back to the source's oldest record with this key. */
  readonly deferralKey?: string | undefined
  /** How long the events of matches are kept after their deliveries to actions finish, in ms. */
  readonly actionRetention: number
  /** How many feed items are kept. */
  readonly feedRetention: number
  /** Selects the matches that outlast the feed while they are unacknowledged. By default, none. */
  readonly isCritical?: IsCritical
  /** About how many rows one call may touch. A match is always removed with all its deliveries. */
  readonly limit: number
  /** Finds the alerts of receipts. Without it, addresses are taken as hex. */
  readonly parseAddress?: ParseAddress
}

export interface PruneOperations {
  /**
   * Removes expired rows in a bounded transaction. Returns false when nothing was left to remove. Besides expired counts of
   * matches, it removes only what is outside the journal:
   * - feed items that are also beyond `feedRetention`, and that no open Stream needs;
   * - matches with their deliveries, once no feed item, event, dead letter or undelivered row needs them;
   * - anchors, answers and former revisions of monitors;
   * - gate hits that have left their window, and states of alerts that are empty or were replaced;
   * - receipts that no delivery can ask for;
   * - events for actions, once their deliveries have been over for `actionRetention`. A failed delivery is not over.
   */
  readonly prune: (owner: Owner, input: PruneInput) => Write<boolean>
}

const m = columnsOf(MatchEntity)
const h = columnsOf(GateHitEntity)
const e = columnsOf(EventEntity, "e")
const KEPT_AT = computed<number>("coalesce(kept_primary, primary_pos)")

const itemAt = (position: Columns<number | null>) =>
  rowOf({ pk: m.pk, position, monitor: m.monitor, revision: m.revision, isCritical: IS_CRITICAL, keptAt: KEPT_AT })

// Matches are swept by their key alone, so the other two parts of the place are passed through.
const SWEPT_MATCH = rowOf({
  pk: m.pk,
  ...sweptAt([m.pk, computed("CAST($4 AS bigint)"), computed("CAST($5 AS bigint)")], sql`${KEPT_AT} < $2`),
})
const SWEPT_HIT = rowOf({ pk: h.pk, ...sweptAt([h.keptPrimary, h.keptSecondary, h.pk], "event_time + window_ms < $7") })
// A delivery that may still run also keeps the later lives of its match, which tell it whether the match is canonical.
const SWEPT_EVENT = rowOf({
  seq: e.seq,
  matchPk: e.matchPk.narrow<number>(),
  ...sweptAt(
    [e.createdAt, e.seq, e.matchPk.narrow<number>()],
    sql`e.primary_pos < $7 AND (SELECT 1 FROM blockwatcher_events o ${indexedBy("blockwatcher_events_match")}
      WHERE o.match_id = e.match_id AND o.life <= e.life AND (SELECT 1 FROM blockwatcher_action_deliveries d
        WHERE d.event_seq = o.seq AND (d.state = 'failed' OR coalesce(d.settled_at, $2) >= $2) LIMIT 1) = 1
      LIMIT 1) IS NULL`,
  ),
})

export const pruneSql = {
  // The sum keeps the database from walking the records of all keys in the order of their cursors.
  oldestRecord: sql`SELECT primary_pos FROM source_records WHERE network = $1 AND record_key = $2
    ORDER BY primary_pos + 0 LIMIT 1`,

  sweep: sql`SELECT ${SWEPT_MATCH} FROM matches ${indexedBy("matches_unlisted")}
    WHERE network = $1 AND coalesce(position, ended_position) IS NULL AND pk > $3 ORDER BY pk LIMIT $6`,

  oldestMatches: sql`SELECT ${itemAt(m.position)} FROM matches
    WHERE network = $1 AND position > 0 AND position <= $2 ORDER BY position LIMIT $3`,
  oldestRetracted: sql`SELECT ${itemAt(m.endedPosition)} FROM matches
    WHERE network = $1 AND ended_position > 0 AND ended_position <= $2 ORDER BY ended_position LIMIT $3`,
  trimMatches: sql`UPDATE matches SET position = NULL WHERE pk ${anyOf("$1")}`,
  trimRetracted: sql`UPDATE matches SET ended_position = NULL WHERE pk ${anyOf("$1")}`,
  putTrims: sql`INSERT INTO feed_trims AS t (network, monitor, kind, position) ${insertedRows("text", "text", "bigint")}
    ON CONFLICT (network, monitor, kind) DO UPDATE SET position = ${GREATEST}(t.position, excluded.position)`,

  newestAnchor: sql`SELECT primary_pos FROM anchors WHERE network = $1 AND primary_pos <= $2
    ORDER BY primary_pos DESC LIMIT 1`,
  deleteAnchors: sql`DELETE FROM anchors WHERE network = $1 AND primary_pos ${among(sql`SELECT primary_pos FROM anchors
    WHERE network = $1 AND primary_pos < $2 ORDER BY primary_pos LIMIT $3`)}`,
  deleteAnswers: sql`DELETE FROM source_answers WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM source_answers
    WHERE network = $1 AND kept_until < $2 ORDER BY kept_until LIMIT $3`)}`,

  newestHit: sql`SELECT event_time FROM gate_hits WHERE network = $1 AND primary_pos <= $2
    ORDER BY primary_pos DESC LIMIT 1`,
  sweepHits: sql`SELECT ${SWEPT_HIT} FROM gate_hits ${indexedBy("gate_hits_kept")}
    WHERE network = $1 AND kept_primary < $2 AND (kept_primary, kept_secondary, pk) > ($3, $4, $5)
    ORDER BY kept_primary, kept_secondary, pk LIMIT $6`,
  deleteHits: sql`DELETE FROM gate_hits WHERE pk ${anyOf("$1")}`,

  sweepEvents: sql`SELECT ${SWEPT_EVENT} FROM blockwatcher_events e ${indexedBy("blockwatcher_events_age")}
    WHERE e.network = $1 AND e.created_at < $2 AND (e.created_at, e.seq, e.match_pk) > ($3, $4, $5)
    ORDER BY e.created_at, e.seq LIMIT $6`,
  deleteActionDeliveries: sql`DELETE FROM blockwatcher_action_deliveries WHERE event_seq ${anyOf("$1")}`,
  deleteEvents: sql`DELETE FROM blockwatcher_events WHERE seq ${anyOf("$1")}`,
}

/** The rows that a match is taken to have: its own, and the deliveries to two sinks. */
const ROWS_PER_MATCH = 3

const matchesIn = (rows: number): number => Math.max(1, Math.floor(rows / ROWS_PER_MATCH))

const FEED = [
  { kind: "match", item: itemAt(m.position), oldest: pruneSql.oldestMatches, trim: pruneSql.trimMatches },
  { kind: "retracted", item: itemAt(m.endedPosition), oldest: pruneSql.oldestRetracted, trim: pruneSql.trimRetracted },
] as const

/**
 * Trims the oldest feed items of one kind, up to the first that must stay. Returns their number.
 * @param upTo the newest position that may be trimmed
 */
function* trimFeed(
  network: string,
  removal: MatchRemoval,
  { kind, item, oldest, trim }: (typeof FEED)[number],
  bound: number,
  upTo: number,
  limit: number,
  isCritical: IsCritical,
): Queries<number> {
  const found = yield* item.all(oldest, network, upTo, limit)
  const stays = found.findIndex(({ keptAt }) => keptAt >= bound)
  const items = stays === -1 ? found : found.slice(0, stays)
  const pks = items.map(({ pk }) => pk)
  yield* run(trim, pks)
  const displaced = kind === "match" ? yield* spare(network, items, isCritical) : []
  yield* removal.among([...new Set([...pks, ...displaced])])
  const newest = new Map(items.map(({ position, monitor }) => [monitor, position]))
  const kinds = Array.from(newest, () => kind)
  yield* run(pruneSql.putTrims, network, [...newest.keys()], kinds, [...newest.values()])
  return items.length
}

function* removeAnchors(network: string, bound: number, limit: number): Queries<number> {
  const [keep] = yield* all<[number]>(pruneSql.newestAnchor, network, bound)
  return keep === undefined ? 0 : yield* run(pruneSql.deleteAnchors, network, keep[0], limit)
}

export const pruneOperations = ({ write }: Database): PruneOperations => {
  const matches = makeSweep(SWEPT_MATCH, pruneSql.sweep)
  const hits = makeSweep(SWEPT_HIT, pruneSql.sweepHits)
  const events = makeSweep(SWEPT_EVENT, pruneSql.sweepEvents)
  const receipts = makeSweep(SWEPT_RECEIPT, receiptSql.sweepReceipts)

  /** Removes the matches that outlasted their feed items, as for a dead letter, or never had one. */
  const sweepMatches = (
    network: string,
    removal: MatchRemoval,
    bound: number,
    { limit, actionRetention }: PruneInput,
    now: number,
    isCritical: IsCritical,
  ) =>
    matches.scan(network, bound, limit, now, {
      // Each event that has to stay keeps its match.
      pauseMs: events.keptIn(network) > limit ? keptEventsPauseMs(actionRetention) : 0,
      *narrow(rows) {
        const pks = rows.map(({ pk }) => pk)
        yield* releaseSpared(pks, isCritical, now)
        const removed = yield* removal.among(pks)
        return rows.filter(({ pk }) => removed.has(pk))
      },
    })

  /** Removes hits whose window has passed, measured by the newest hit that no reorg can remove. */
  function* sweepHits(network: NetworkRow, bound: number, limit: number, now: number): Queries<Swept> {
    const [newest] = yield* all<[number]>(pruneSql.newestHit, network.id, bound)
    if (newest === undefined) return { over: [], scanned: 0, atEnd: true }
    const swept = yield* hits.scan(network.id, bound, limit, now, { others: [newest[0]] })
    const pks = swept.over.map(({ pk }) => pk)
    if ((yield* run(pruneSql.deleteHits, pks)) > 0) network.sweep(bound)
    return swept
  }

  /** Removes events whose deliveries have been over for `retentionMs`, and the matches that nothing else refers to. */
  function* sweepEvents(
    network: string,
    removal: MatchRemoval,
    bound: number,
    retentionMs: number,
    limit: number,
    now: number,
  ): Queries<Swept> {
    const pauseMs = keptEventsPauseMs(retentionMs)
    const swept = yield* events.scan(network, now - retentionMs, limit, now, { others: [bound], pauseMs })
    const seqs = swept.over.map(({ seq }) => seq)
    yield* run(pruneSql.deleteActionDeliveries, seqs)
    yield* run(pruneSql.deleteEvents, seqs)
    yield* removal.among([...new Set(swept.over.map(({ matchPk }) => matchPk))])
    return swept
  }

  function* sweepReceipts(
    network: string,
    bound: number,
    limit: number,
    now: number,
    parseAddress: ParseAddress | undefined,
  ): Queries<Swept> {
    const narrow = (rows: ReadonlyArray<SweptReceipt>) => unneededReceipts(network, rows, parseAddress, now)
    const swept = yield* receipts.scan(network, bound, limit, now, { narrow })
    const places = ([0, 1, 2] as const).map((i) => swept.over.map((row) => row.place[i]))
    yield* run(receiptSql.deleteReceipts, network, ...places)
    return swept
  }

  function* prune(network: NetworkRow, input: PruneInput, now: number): Queries<boolean> {
    const { id, checkpoint, feedPosition } = network
    if (checkpoint === null) return false
    const jobs = yield* runningRereads(id)
    const { deferralKey, keepFrom = Infinity, isCritical = () => false } = input
    const deferred = deferralKey === undefined ? [] : yield* all<[number]>(pruneSql.oldestRecord, id, deferralKey)
    const unaudited = yield* all<[number]>(pruneSql.oldestRecord, id, UNAUDITED_KEY)
    const unconfirmed = (yield* readOldestUnconfirmed(id)).map(({ primary }) => primary)
    const held = [keepFrom, ...jobs.map(heldFrom), ...deferred.flat(), ...unaudited.flat(), ...unconfirmed]
    const bound = Math.min(checkpoint.primary - input.journalDepth, ...held)
    const removal = new MatchRemoval(network, jobs, bound)
    const swept = yield* sweepMatches(id, removal, bound, input, now, isCritical)
    let left = input.limit - ROWS_PER_MATCH * swept.over.length
    let removed = swept.over.length
    const remove = (count: number) => {
      left -= count
      removed += count
    }
    const [heldForStreams] = (yield* all<[number | null]>(streamSql.heldPosition, id, now))[0]!
    const upTo = Math.min(feedPosition - input.feedRetention, heldForStreams ?? Infinity)
    for (const kind of FEED) {
      if (left > 0)
        remove(ROWS_PER_MATCH * (yield* trimFeed(id, removal, kind, bound, upTo, matchesIn(left), isCritical)))
    }
    if (left > 0) remove(yield* removeAnchors(id, bound, left))
    if (left > 0) remove(yield* run(pruneSql.deleteAnswers, id, bound, left))
    const states = left > 0 ? yield* pruneStates(network, bound, left) : 0
    if (states > 0) network.sweep(bound)
    remove(states)
    if (left > 0) remove(yield* run(matchCountSql.deleteCounts, id, now, left))
    if (left > 0) remove(yield* pruneRevisions(id, bound))
    if (left <= 0) return true
    const others = [
      yield* sweepHits(network, bound, left, now),
      yield* sweepEvents(id, removal, bound, input.actionRetention, left, now),
      yield* sweepReceipts(id, bound, left, now, input.parseAddress),
    ]
    return removed > 0 || !swept.atEnd || others.some(({ over, atEnd }) => over.length > 0 || !atEnd)
  }

  return { prune: (owner, input) => write("prune", owner, (network, now) => prune(network, input, now)) }
}
