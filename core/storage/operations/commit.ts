/*
 * Commits a batch of matches, on either database, for `commitBatch` and `commitLate`. Each match gets its life, passes
 * its gate (commit-gates.ts), and is stored with its feed position and one delivery for each sink. A payment may be
 * set aside instead (set-aside/screen.ts).
 *
 * Invariants:
 * - A batch is stored in one transaction of the network's owner, with the cursor that covers it. So a crash can neither
 *   skip a match nor leave one without its deliveries.
 * - A match that is already canonical starts no new life, unless it is marked as a repeat. Reading blocks again is safe.
 * - Late matches are stored only if their hash is that of the anchor. They move no cursor, and the checkpoint waits
 *   only for those of deferred events.
 * - The transaction may be started again, so nothing here changes its input.
 * - Each statement is a round trip on PostgreSQL, so it takes all matches of the batch at once.
 */
import { distinct, type Emission, emissionOf, type NewMatch, type OpenedMatch } from "../../rules/gates/emission.ts"
import { isGated } from "../../rules/gates/evaluation.ts"
import type { Cursor } from "../../model/cursor.ts"
import { bulk } from "../bulk.ts"
import { latenessOf } from "../lateness.ts"
import { countRows, rowsOf, type RowTerms, waitTermsOf, type WaitTerms } from "../committed-rows.ts"
import type { NetworkRow } from "../network-row.ts"
import { all, type Database, ONCE, type Queries, run, type Writes } from "../queries.ts"
import { anyOf, insertedRows, sql } from "../sql.ts"
import { storeStates } from "./alerts.ts"
import { completeBackfilled } from "./backfill-recipients.ts"
import { advanceBackfill } from "./backfill-step.ts"
import { passGates } from "./commit-gates.ts"
import { type HoldTerms, noteHeld } from "./held-matches.ts"
import { replaceJudged } from "./judged-events.ts"
import { refuseOvertaken } from "./list-fence.ts"
import type { LateCommitInput, CommitResult, CommitInput, CommitOperations } from "./committing.ts"
import { type ActivityTerms, countActivity } from "./monitor-activity.ts"
import { keepRecords } from "./networks.ts"
import { newestLives } from "./newest-lives.ts"
import { dropOvertakenReminders } from "./overtaken-reminders.ts"
import { screenPayments } from "./set-aside/screen.ts"
import { storeRelease, unsilence } from "./silenced.ts"
import { addEvents } from "./unconfirmed.ts"

export const commitSql = {
  anyInRange: sql`SELECT 1 FROM matches WHERE network = $1 AND primary_pos >= $2 AND primary_pos <= $3
    AND (primary_pos, secondary_pos) >= ($2, $4) LIMIT 1`,
  addAnchors: sql`INSERT INTO anchors (network, primary_pos, hash) ${insertedRows("bigint", "text")} ON CONFLICT DO NOTHING`,
  anchorsAt: sql`SELECT primary_pos, hash FROM anchors WHERE network = $1 AND primary_pos ${anyOf("$2")}`,
  effective: {
    sqlite: `UPDATE monitors SET effective_primary = $4, effective_secondary = $5, missed_to = coalesce(missed_to, $4)
      WHERE id = $2 AND network = $1 AND match_revision = $3`,
    postgres: `UPDATE monitors SET effective_primary = u.p, effective_secondary = u.s, missed_to = coalesce(missed_to, u.p)
      FROM unnest($2::text[], $3::text[], $4::bigint[], $5::bigint[]) u(id, match_revision, p, s)
      WHERE monitors.id = u.id AND monitors.network = $1 AND monitors.match_revision = u.match_revision`,
  },
}

interface Terms extends RowTerms, ActivityTerms, HoldTerms, Pick<CommitInput, "onInsert" | "ledgers"> {
  /** Whether matches may be stored already, so that each must be looked up. */
  readonly mayExist: boolean
  readonly holdsCheckpoint: boolean
}

/** Whether any match is stored in the range of these. */
function* anyStored(network: string, matches: ReadonlyArray<NewMatch>): Queries<boolean> {
  if (matches.length === 0) return false
  const first = matches[0]!.cursor
  const last = matches.at(-1)!.cursor
  return (yield* all(commitSql.anyInRange, network, first.primary, last.primary, first.secondary)).length > 0
}

/** Selects the distinct matches that start a new life and pass their gate. */
function* toCommit(
  network: NetworkRow,
  matches: ReadonlyArray<NewMatch>,
  { holdsCheckpoint, mayExist }: Terms,
): Writes<ReadonlyArray<Emission>> {
  const batch = distinct(matches)
  // The usual batch needs no lookup.
  if (!mayExist && !batch.some(isGated)) {
    return batch.map((match) => emissionOf([{ match, life: network.firstLife(match.cursor) }], holdsCheckpoint))
  }
  const stored = yield* newestLives(network.id, mayExist ? batch : [])
  /** The life that a match starts, or null if it is already canonical. */
  const nextLife = (match: NewMatch): number | null => {
    const newest = stored.get(match.id)
    if (newest === undefined) return network.firstLife(match.cursor)
    return newest.isEnded || match.isRepeat === true ? network.lifeAfter(newest.life) : null
  }
  const hits = batch.filter(isGated).filter((hit) => nextLife(hit) !== null)
  const passed = yield* passGates(network.id, hits)
  // Hits that a gate held may be outside the batch's range.
  const inBatch = new Set(hits.map(({ id }) => id))
  const held = [...passed.values()].flat().filter(({ id }) => !inBatch.has(id))
  for (const [id, newest] of yield* newestLives(network.id, held)) stored.set(id, newest)

  const emissions: Array<Emission> = []
  for (const found of batch) {
    const members: Array<OpenedMatch> = []
    for (const match of isGated(found) ? (passed.get(found) ?? []) : [found]) {
      const life = nextLife(match)
      if (life !== null) members.push({ match, life })
    }
    if (members.length > 0) emissions.push(emissionOf(members, holdsCheckpoint))
  }
  return emissions
}

function* insert(network: NetworkRow, found: ReadonlyArray<Emission>, terms: Terms, now: number): Writes<CommitResult> {
  const emissions = yield* screenPayments(network.id, found, terms.ledgers, now)
  const { match, delivery, died, published } = countRows(emissions)
  let position = published === 0 ? 0 : network.takePositions(published)
  const rows = rowsOf(network.id, emissions, terms, {
    match: yield* bulk("takeNumbers", "match", match),
    delivery: yield* bulk("takeNumbers", "delivery", delivery),
    died: yield* bulk("takeNumbers", "died", died),
    published: () => position++,
  })
  terms.onInsert?.()
  if (emissions.length > 0) yield* bulk("addMatches", rows, latenessOf(terms), now)
  if (rows.events.length > 0) yield* addEvents(rows.events, terms, now)
  const left = yield* countActivity(network.id, terms, rows, now)
  const silenced = rows.silenced.map(({ sink, match, life }) => ({
    sink,
    monitor: match.monitor,
    matchId: match.id,
    life,
  }))
  const holds = yield* noteHeld(network.id, rows.silenced, terms)
  const { feedPosition } = network
  return { rows: rows.undelivered, silenced, feedPosition, published, ...left, ...(holds.length > 0 && { holds }) }
}

function* commit(network: NetworkRow, input: CommitInput & WaitTerms, now: number): Writes<CommitResult> {
  const refusal = yield* refuseOvertaken(network, input)
  if (refusal !== null) return refusal
  if (input.anchors.length > 0) yield* bulk("putAnchors", input.anchors)
  yield* run(
    commitSql.effective,
    network.id,
    input.effective.map(({ monitor }) => monitor),
    input.effective.map(({ matchRevision }) => matchRevision),
    input.effective.map(({ from }) => from.primary),
    input.effective.map(({ from }) => from.secondary),
  )
  yield* keepRecords(network.id, input)
  const terms = { ...input, late: false, holdsCheckpoint: true, mayExist: yield* anyStored(network.id, input.matches) }
  const matches = yield* storeStates(network.id, input)
  const committed = yield* insert(network, yield* toCommit(network, matches, terms), terms, now)
  network.advanceCommitted(input.upTo, input.confirmedHead)
  if (input.checkpoint !== null) network.advanceCheckpoint(input.checkpoint, now)
  return committed
}

function* commitLate(network: NetworkRow, input: LateCommitInput & WaitTerms, now: number): Writes<CommitResult> {
  const { anchors, matches, records = [], durable } = input
  yield* run(
    commitSql.addAnchors,
    network.id,
    anchors.map(({ primary }) => primary),
    anchors.map(({ hash }) => hash),
  )
  const primaries = [...new Set([...matches, ...records].map(({ cursor }) => cursor.primary))]
  const recorded = new Map(yield* all<[primary: number, hash: string]>(commitSql.anchorsAt, network.id, primaries))
  const isProven = ({ cursor, hash }: { readonly cursor: Cursor; readonly hash: string | null }) =>
    hash === null || recorded.get(cursor.primary) === hash
  yield* keepRecords(network.id, { records: records.filter(isProven) })
  const terms = {
    ...input,
    late: true,
    offer: new Map(),
    durable: durable ?? new Set(),
    holdsCheckpoint: durable !== undefined,
    mayExist: true,
  }
  const judged = yield* replaceJudged(network.id, input.judged)
  const alerts = input.alerts === undefined ? [] : yield* storeStates(network.id, input.alerts)
  const { others, unsilenced } = yield* unsilence(network, alerts)
  yield* dropOvertakenReminders(network.id, others, now)
  if (input.release !== undefined) yield* storeRelease(network.id, input.release)
  const proven = matches.filter(isProven)
  const completed = yield* completeBackfilled(network.id, proven)
  const emissions = yield* toCommit(network, [...proven, ...judged.matches, ...others], terms)
  const backfilled = input.backfill === undefined ? undefined : yield* advanceBackfill(network, input.backfill, now)
  const committed = yield* insert(
    network,
    [...unsilenced, ...completed, ...judged.emissions, ...emissions, ...(backfilled?.emissions ?? [])],
    terms,
    now,
  )
  if (backfilled === null) return { ...committed, isRefused: true }
  return backfilled === undefined ? committed : { ...committed, rows: [...backfilled.retractions, ...committed.rows] }
}

export const commitOperations = ({ write }: Database): Pick<CommitOperations, "commitBatch" | "commitLate"> => ({
  commitBatch: (owner, input) =>
    write("mint", owner, (network, now) => commit(network, { ...input, ...waitTermsOf(input) }, now), ONCE),
  commitLate: (owner, input) =>
    write("mintLate", owner, (network, now) => commitLate(network, { ...input, ...waitTermsOf(input) }, now), ONCE),
})
