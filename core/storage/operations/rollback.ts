import { Effect, Result, Struct } from "effect"
import { compareCursors, type Cursor, nextOf } from "../../model/cursor.ts"
import { covers } from "../../model/ranges.ts"
import { bulk, type NewRetraction } from "../bulk.ts"
import { columnsOf, cursorIn, rowOf, type RowOf } from "../columns.ts"
import { InvalidationEntity, MatchEntity } from "../entities/rows.ts"
import { rollBackReminders, rollBackStates } from "./alerts.ts"
import { StorageError } from "../error.ts"
import { actionOf, type EventTerms, goesToOutbox } from "../events.ts"
import type { NetworkRow, Owner, RolledBack } from "../network-row.ts"
import { all, type Database, type Queries, type Read, run, type Write, type Writes } from "../queries.ts"
import { among, anyOf, indexedBy, sql } from "../sql.ts"
import { rollBackBackfills } from "./backfill-rollback.ts"
import { rollBackRecheck } from "./rereads.ts"
import { letterSql } from "./dead-letters.ts"
import { BY_OPERATOR, noteJournalGap } from "./journal-gaps.ts"
import { subtractCounts } from "./match-counts.ts"
import { missedBlockSql } from "./missed-blocks.ts"
import { rollBackValues } from "./monitor-values.ts"
import { retractEvents } from "./outbox.ts"
import { readPrunedHistory } from "./pruned-ranges.ts"
import { pruneSql } from "./pruning.ts"
import { DROPPED_STATE, liveSinksOf, mayHaveArrived, type Recipient, recipientsOf } from "./recipients.ts"
import { rollBackEndedDefinitions } from "./set-aside/ended-definitions.ts"
import { type EndCause, endSetAside } from "./set-aside/rollback.ts"
import { presumeReceived } from "./unconfirmed.ts"

/** A pending invalidation. It is stored from the first step of the rollback to the last. */
export interface Invalidation {
  /** The last valid cursor. Everything after it is rolled back. */
  readonly from: Cursor
  readonly cause: string
  /** Whether the retractions of all matches after `from` are stored. */
  readonly retracted: boolean
}

/** An invalidation to record. With `moveStart`, a start after `from` moves back to it. */
export interface NewInvalidation extends Pick<Invalidation, "from" | "cause"> {
  readonly moveStart?: boolean
}

/** The result of one retraction step. */
export interface Retracted {
  /** The number of matches that this step retracted. */
  readonly matches: number
  /** Whether no match after `from` is left. Repeat the step until it is true. */
  readonly done: boolean
  /** The feed position after the step. `published` is the number of new feed items. */
  readonly feedPosition: number
  readonly published: number
}

export interface RollbackOperations {
  /**
   * Rollback step 1: stores the invalidation, so that any later owner finishes it. If one is already stored, the lower
   * `from` and its cause win. A lower `from` restarts the retraction steps.
   */
  readonly invalidate: (owner: Owner, what: NewInvalidation) => Write<void>
  /** The pending invalidation, or null. */
  readonly invalidation: (network: string) => Read<Invalidation | null>
  /**
   * Rollback step 2: retracts up to `limit` matches after `from`, in cursor order, in one transaction. Repeat it until
   * `done`.
   *
   * Pending and unconfirmed deliveries are cancelled and offered ones are discarded. Each sink that may have received the match
   * (offered, delivered, dead or discarded) gets a pending retraction, which does not delay the checkpoint. A match in
   * the feed gets a retraction there. An emission is retracted as a whole if its newest member is after `from`.
   *
   * Within the same limit, dead retractions after `from` are requeued and gate hits after `from` are removed. The
   * remaining hits of retracted emissions are held again if they belong to the monitor's current revision.
   *
   * With `terms`, retractions for the outbox sink are stored as delivered, each with an event for the actions that
   * received the match.
   */
  readonly retract: (owner: Owner, limit: number, terms?: EventTerms) => Write<Retracted>
  /**
   * Rollback step 3: moves `committed`, the checkpoint, backfills and the monitors' `effectiveFrom` back to `from`. Removes the
   * anchors and records after it, rolls back gate hits that were stored since step 2, and deletes the invalidation.
   * @param journalDepth how many primaries before the checkpoint rows are kept
   */
  readonly rewind: (owner: Owner, journalDepth: number) => Write<RolledBack>
}

const m = columnsOf(MatchEntity)

/** A canonical match. `position` is its feed position, and `kept…` is the cursor of its emission's newest member. */
const CANONICAL = rowOf({
  ...Struct.pick(m, ["pk", "id", "position", "keptPrimary", "keptSecondary", "monitor"]),
  cursor: cursorIn(m),
})

const pending = columnsOf(InvalidationEntity)
const INVALIDATION = rowOf({
  from: rowOf({ primary: pending.fromPrimary, secondary: pending.fromSecondary }),
  cause: pending.cause,
  retracted: pending.retracted.map(Boolean),
})

export const rollbackSql = {
  invalidation: sql`SELECT ${INVALIDATION} FROM invalidations WHERE network = $1`,
  putInvalidation: sql`INSERT INTO invalidations AS i (network, from_primary, from_secondary, cause, retracted)
    VALUES ($1, $2, $3, $4, 0) ON CONFLICT (network) DO UPDATE SET from_primary = excluded.from_primary,
    from_secondary = excluded.from_secondary, cause = excluded.cause, retracted = 0
    WHERE (excluded.from_primary, excluded.from_secondary) < (i.from_primary, i.from_secondary)`,
  retracted: sql`UPDATE invalidations SET retracted = 1 WHERE network = $1`,
  deleteInvalidation: sql`DELETE FROM invalidations WHERE network = $1`,

  standing: sql`SELECT ${CANONICAL} FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND (primary_pos, secondary_pos) >= ($2, $3) AND ended = 0
    ORDER BY primary_pos, secondary_pos, pk LIMIT $4`,
  standingMembers: {
    sqlite: `SELECT ${CANONICAL.sqlite} FROM matches INDEXED BY matches_kept
      WHERE network = $1 AND kept_primary IS NOT NULL AND (kept_primary, kept_secondary) >= ($2, $3)
      AND (primary_pos, secondary_pos) < ($2, $3) AND ended = 0 LIMIT $4`,
    postgres: `SELECT ${CANONICAL.postgres} FROM (SELECT * FROM matches
        WHERE network = $1 AND kept_primary IS NOT NULL AND (kept_primary, kept_secondary) >= ($2, $3)
        ORDER BY kept_primary, kept_secondary OFFSET 0) m
      WHERE (primary_pos, secondary_pos) < ($2, $3) AND ended = 0 LIMIT $4`,
  },
  endMatches: {
    sqlite: `UPDATE matches SET ended = 1, ended_position = $2 WHERE pk = $1`,
    postgres: `UPDATE matches m SET ended = 1, ended_position = u.position
      FROM unnest($1::bigint[], $2::bigint[]) u(pk, position) WHERE m.pk = u.pk`,
  },
  cancelOrDiscard: sql`UPDATE deliveries SET state = ${DROPPED_STATE},
    settled_at = $1 WHERE seq ${anyOf("$2")}`,
  endLetters: sql`UPDATE deliveries SET dead_kind = 'ended', auto_replay = NULL WHERE seq ${anyOf("$1")}`,

  deleteHitsAfter: sql`DELETE FROM gate_hits WHERE pk ${among(sql`SELECT pk FROM gate_hits
    WHERE network = $1 AND (primary_pos, secondary_pos) > ($2, $3) ORDER BY primary_pos, secondary_pos LIMIT $4`)}`,
  survivors: sql`SELECT h.pk,
      CAST(EXISTS (SELECT 1 FROM monitors r WHERE r.id = h.monitor AND r.match_revision = h.revision) AS integer)
    FROM gate_hits h WHERE h.network = $1 AND (h.kept_primary, h.kept_secondary) > ($2, $3)
    ORDER BY h.kept_primary, h.kept_secondary LIMIT $4`,
  holdHits: sql`UPDATE gate_hits SET consumed = 0, kept_primary = primary_pos, kept_secondary = secondary_pos
    WHERE pk ${anyOf("$1")}`,

  deleteAnchorsAfter: sql`DELETE FROM anchors WHERE network = $1 AND primary_pos > $2`,
  deleteRecordsAfter: sql`DELETE FROM source_records WHERE network = $1 AND (primary_pos, secondary_pos) > ($2, $3)`,
  lowerEffective: sql`UPDATE monitors SET effective_primary = $2, effective_secondary = $3
    WHERE network = $1 AND (effective_primary, effective_secondary) > ($2, $3)`,
}

function* readInvalidation(network: string): Queries<Invalidation | null> {
  return (yield* INVALIDATION.all(rollbackSql.invalidation, network))[0] ?? null
}

const causeOf = ({ cause }: Invalidation): EndCause => (cause === BY_OPERATOR ? "rewind" : "reorg")

/** The canonical matches at or after a cursor. */
const findCanonical = (network: string, { primary, secondary }: Cursor, limit: number) =>
  CANONICAL.all(rollbackSql.standing, network, primary, secondary, limit)

/**
 * The sinks that may hold a match whose deliveries a release before 0.4.0 has pruned, by its key. They are those that
 * would get its next life: a needless retraction does no harm, but a missing one makes them count the match twice.
 */
function* presumedSinks(
  { id, sweptPrimary }: NetworkRow,
  matches: ReadonlyArray<RowOf<typeof CANONICAL>>,
): Queries<ReadonlyMap<number, ReadonlyArray<string>>> {
  const presumed = new Map<number, ReadonlyArray<string>>()
  const old = matches.filter(({ cursor }) => cursor.primary < (sweptPrimary ?? -Infinity))
  for (const [monitor, own] of Map.groupBy(old, (match) => match.monitor)) {
    const { earlierDeliveries } = yield* readPrunedHistory(id, monitor)
    if (earlierDeliveries.length === 0) continue
    const sinks = yield* liveSinksOf(id, monitor)
    for (const { pk, cursor } of own) if (covers(earlierDeliveries, cursor.primary)) presumed.set(pk, sinks)
  }
  return presumed
}

/**
 * Retracts matches: drops their undelivered rows and adds a retraction for each sink that may have received them.
 * Returns the number of new feed items.
 *
 * At a discard, the workers run on. So what is queued is still sent, and its retraction follows it.
 */
export function* endMatches(
  network: NetworkRow,
  matches: ReadonlyArray<RowOf<typeof CANONICAL>>,
  terms: EventTerms | undefined,
  now: number,
  cause: EndCause,
): Writes<number> {
  const keepsQueued = cause === "discard"
  const published = matches.filter(({ position }) => position !== null).length
  let position = published === 0 ? 0 : network.takePositions(published)
  const pks = matches.map(({ pk }) => pk)
  const positions = matches.map((match) => (match.position === null ? null : position++))
  yield* run(rollbackSql.endMatches, pks, positions)
  yield* subtractCounts(
    network.id,
    pks.filter((_, i) => positions[i] !== null),
    now,
  )

  // The deliveries of an emission are stored under the cursor of its newest member.
  const cursors = new Map(
    matches.map(({ pk, cursor, keptPrimary, keptSecondary }) => [
      pk,
      { primary: keptPrimary ?? cursor.primary, secondary: keptSecondary ?? cursor.secondary },
    ]),
  )
  const places = pks.map((pk) => ({ pk, keptAt: cursors.get(pk)!.primary }))
  const recipients = yield* recipientsOf(network.id, places)
  const ordinary = pks.flatMap(recipients).filter(({ isSetAside }) => !isSetAside)
  const seqsOf = (...states: ReadonlyArray<string>) =>
    ordinary.flatMap(({ seq, state }) => (states.includes(state) ? [seq] : []))
  yield* run(rollbackSql.cancelOrDiscard, now, seqsOf("unconfirmed", ...(keepsQueued ? [] : ["pending", "offered"])))
  yield* run(rollbackSql.endLetters, seqsOf("dead"))
  yield* endSetAside(network.id, matches, recipients, cause, now)

  for (const { sink, pk } of pks.flatMap(recipients).filter(mayHaveArrived)) {
    const action = actionOf(sink)
    if (action !== null) yield* presumeReceived(action, pk, now)
  }

  const mayGet = (one: Recipient) => mayHaveArrived(one) || (keepsQueued && one.state === "pending")
  const presumed = yield* presumedSinks(network, matches)
  const retractions = pks.flatMap((pk) => {
    const own = recipients(pk)
    const unrecorded = presumed.get(pk)?.filter((sink) => !own.some((one) => one.sink === sink)) ?? []
    const holders = own.filter((one) => mayGet(one) && actionOf(one.sink) === null)
    const sinks = new Set([...holders.map(({ sink }) => sink), ...unrecorded])
    return Array.from(sinks, (sink): NewRetraction => ({
      sink,
      pk,
      cursor: cursors.get(pk)!,
      state: goesToOutbox(sink, terms) ? "delivered" : "pending",
    }))
  })
  if (retractions.length > 0) yield* bulk("addRetractions", retractions, now)
  const toOutbox = retractions.flatMap(({ sink, pk }) => (goesToOutbox(sink, terms) ? [pk] : []))
  if (terms !== undefined) yield* retractEvents(toOutbox, terms, now)
  // A repair may have given an action a match that never went to the outbox sink.
  const others = [...new Set(pks).difference(new Set(toOutbox))]
  if (terms?.actions !== undefined) yield* bulk("retractEvents", others, terms, now)
  return published
}

/**
 * Removes the hits, reminders and alert rows after a cursor. The remaining hits of retracted emissions are held again if they belong
 * to their monitor's current revision. Changes up to `limit` rows and returns their number.
 */
function* rollBackGates(network: string, from: Cursor, limit: number): Queries<number> {
  const after = [network, from.primary, from.secondary]
  const removed = yield* run(rollbackSql.deleteHitsAfter, ...after, limit)
  if (removed === limit) return removed
  const survivors = yield* all<[pk: number, isCurrent: number]>(rollbackSql.survivors, ...after, limit - removed)
  const pksOf = (wanted: 0 | 1) => survivors.flatMap(([pk, isCurrent]) => (isCurrent === wanted ? [pk] : []))
  yield* run(pruneSql.deleteHits, pksOf(0))
  yield* run(rollbackSql.holdHits, pksOf(1))
  let changed = removed + survivors.length
  changed += yield* rollBackReminders(network, from, limit - changed)
  return changed + (yield* rollBackStates(network, from, limit - changed))
}

/** Where the next step resumes. The matches between `from` and `next` are already retracted. */
interface RetractionProgress {
  readonly epoch: number
  readonly from: Cursor
  readonly next: Cursor
}

/** One step of `retract`. `known` is what the last one reached. */
function* retractStep(
  network: NetworkRow,
  known: RetractionProgress | undefined,
  limit: number,
  terms: EventTerms | undefined,
  now: number,
): Writes<Retracted & { readonly reached?: RetractionProgress }> {
  const { id, epoch } = network
  const recorded = yield* readInvalidation(id)
  if (recorded === null || recorded.retracted) {
    return { matches: 0, done: true, feedPosition: network.feedPosition, published: 0 }
  }
  const { from } = recorded
  const first = { primary: from.primary, secondary: from.secondary + 1 }
  const start = known?.epoch === epoch && compareCursors(known.from, from) === 0 ? known.next : first
  // An emission may span the invalidated cursor. Retract its earlier members first, while the later ones are still
  // canonical.
  const members = yield* CANONICAL.all(rollbackSql.standingMembers, id, first.primary, first.secondary, limit)
  const matches = members.length === limit ? [] : yield* findCanonical(id, start, limit - members.length)
  const published = yield* endMatches(network, [...members, ...matches], terms, now, causeOf(recorded))
  const ended = members.length + matches.length
  const left = limit - ended
  const revived = left === 0 ? 0 : yield* run(letterSql.reviveDead, id, first.primary, first.secondary, left)
  const cut = revived === left ? 0 : yield* rollBackGates(id, from, left - revived)
  const step = { matches: ended, feedPosition: network.feedPosition, published }
  if (revived + cut === left) {
    const next = matches.at(-1)?.cursor ?? start
    return { ...step, done: false, reached: { epoch, from, next } }
  }
  // A late match may have been committed before the cursor that the steps have reached.
  const done = (yield* findCanonical(id, first, 1)).length === 0
  if (done) yield* run(rollbackSql.retracted, id)
  return { ...step, done }
}

function* finishRollback(
  network: NetworkRow,
  journalDepth: number,
  now: number,
): Queries<Result.Result<RolledBack, StorageError>> {
  const recorded = yield* readInvalidation(network.id)
  if (recorded === null) return Result.succeed({ to: network.committed, moved: false, gap: null })
  if (!recorded.retracted) {
    const reason = `network ${network.id} still has matches to retract; call retract until it is done`
    return Result.fail(new StorageError({ operation: "rewind", reason, retryable: false }))
  }
  const { from } = recorded
  yield* noteJournalGap(network, recorded, journalDepth, now)
  const { target, ...result } = network.finishRollback(from, journalDepth, now)
  yield* run(rollbackSql.deleteAnchorsAfter, network.id, from.primary)
  yield* run(rollbackSql.deleteRecordsAfter, network.id, from.primary, from.secondary)
  yield* run(rollbackSql.lowerEffective, network.id, target.primary, target.secondary)
  yield* run(missedBlockSql.lowerMissedBlocks, network.id, target.primary)
  const warnings = yield* rollBackBackfills(network.id, from, target)
  yield* rollBackEndedDefinitions(network.id, nextOf(from), causeOf(recorded) === "reorg")
  yield* rollBackRecheck(network.id, from)
  yield* rollBackValues(network.id, from)
  // Only hits that were found late, after the retraction steps, remain.
  yield* rollBackGates(network.id, from, Number.MAX_SAFE_INTEGER)
  yield* run(rollbackSql.deleteInvalidation, network.id)
  return Result.succeed({ ...result, ...(warnings.length > 0 && { warnings }) })
}

export const rollbackOperations = ({ read, write, storable }: Database): RollbackOperations => {
  /**
   * Where the retraction of each network has got to, so that steps do not rescan. After a restart, the scan starts at
   * the invalidated cursor.
   */
  const progress = new Map<string, RetractionProgress>()

  return {
    invalidate: (owner, { from, cause, moveStart }) =>
      write("invalidate", owner, function* (network) {
        yield* run(rollbackSql.putInvalidation, network.id, from.primary, from.secondary, storable(cause))
        if (moveStart === true) network.lowerStart(from)
      }),

    invalidation: (network) => read("invalidation", () => readInvalidation(network)),

    retract: (owner, limit, terms) =>
      write("retract", owner, (network, now) => retractStep(network, progress.get(network.id), limit, terms, now)).pipe(
        // The step counts only once it has committed.
        Effect.map(({ reached, ...retracted }) => {
          if (reached === undefined) progress.delete(owner.network)
          else progress.set(owner.network, reached)
          return retracted
        }),
      ),

    rewind: (owner, journalDepth) =>
      write("rewind", owner, (network, now) => finishRollback(network, journalDepth, now)).pipe(
        Effect.flatMap(Effect.fromResult),
      ),
  }
}
