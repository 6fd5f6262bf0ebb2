import { Struct } from "effect"
import { type Columns, columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { waitTermsOf, type WaitTerms } from "../committed-rows.ts"
import {
  type AutoReplayKey,
  type DeadCause,
  type DeadLetterCount,
  type DeadLetterKey,
  type DeadLetterRow,
  type DeadRetraction,
  kindsOf,
  type LetterFilter,
  type LetterKind,
  letterKinds,
} from "../dead-letter.ts"
import { DeliveryEntity, MatchEntity } from "../entities/rows.ts"
import { causeOfLetter } from "../letter-reason.ts"
import { type EventTerms, OUTBOX_SINK } from "../events.ts"
import type { Owner } from "../network-row.ts"
import { all, type Database, ONCE, type Queries, type Read, run, type Write } from "../queries.ts"
import { among, anyOf, equalities, indexedBy, MATCH_OF, type Sql, sql, unindexed } from "../sql.ts"
import { DELIVERY_FIELDS, type DeliveryRow, type DeliveryOutcome, SENT_PAYLOAD, toDeliveryRow } from "./deliveries.ts"
import { letterNetworks, SUMMARY } from "./letter-groups.ts"
import { MAY_MISS_LATER_LIFE } from "./match-search.ts"
import { TO_ACTIONS } from "./outbox.ts"
import { putReceipts } from "./receipts.ts"
import { addEvents } from "./unconfirmed.ts"

export interface DeadLetterOperations {
  /** A page of dead letters, ordered by `died`. */
  readonly deadLetters: (
    filter: LetterFilter,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadLetterRow>>
  /** A page of the keys of dead letters, ordered by `died`. It does not read their matches. */
  readonly deadLetterKeys: (
    filter: LetterFilter,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadLetterKey>>
  /** Counts the dead letters that pass a filter. The cost does not grow with their number. */
  readonly deadLetterCount: (filter: LetterFilter) => Read<number>
  /** Counts up to `limit` dead letters in a range of `died`, and returns the last value. Reads only an index. */
  readonly deadLettersBetween: (
    filter: LetterFilter,
    page: { readonly after: number; readonly upTo: number; readonly limit: number },
  ) => Read<{ readonly letters: number; readonly last: number }>
  /** The non-zero counts per sink and monitor. The cost does not grow with the number of dead letters. */
  readonly deadLetterCounts: (network: string) => Read<ReadonlyArray<DeadLetterCount>>
  readonly deadLetter: (network: string, seq: number) => Read<DeadLetterRow | null>
  /** A page of a sink's dead retractions, ordered by `died`. */
  readonly deadRetractions: (
    network: string,
    sink: string,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadRetraction>>
  /** A page of a sink's dead letters that are replayed automatically, ordered by `died`. */
  readonly autoReplays: (
    network: string,
    sink: string,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<AutoReplayKey>>
  /** Whether the sink has an undelivered retraction for another life of the dead letter's match. */
  readonly hasUndeliveredRetraction: (
    letter: Pick<DeadLetterRow, "network" | "sink" | "matchId" | "cursor">,
  ) => Read<boolean>
  /**
   * Stores the outcome of a replay. Until then, the row remains a dead letter. After a failure it keeps its order and
   * time, and gets the new attempts, reason, cause and `autoReplay`. Returns false and changes nothing if the row is no longer a dead
   * letter. With `terms`, a canonical match for the outbox sink becomes an event in the same transaction.
   */
  readonly replayed: (owner: Owner, outcome: DeliveryOutcome, terms?: EventTerms & Partial<WaitTerms>) => Write<boolean>
  /** Discards dead letters and returns their number. Their matches can still be retracted. */
  readonly discard: (owner: Owner, seqs: ReadonlyArray<number>) => Write<number>
  /**
   * Requeues up to `limit` dead retractions of a sink, oldest first, and returns their rows. Skips matches that are
   * canonical in a later life, because the receiver would retract that life.
   */
  readonly offerRetractions: (owner: Owner, sink: string, limit: number) => Write<ReadonlyArray<DeliveryRow>>
}

/** The assignments that end a dead letter. */
export const NOT_DEAD = `died = NULL, dead_monitor = NULL, dead_kind = NULL, cause = NULL, auto_replay = NULL`

/** The condition that a row which was found by its `seq` is a dead letter of this network. */
const isLetterOf = (network: string) => sql`${unindexed("d.network")} = ${network} AND coalesce(d.died, 0) > 0`

const REQUEUE = `UPDATE deliveries SET state = 'pending', attempts = 0, reason = NULL, settled_at = NULL, ${NOT_DEAD}`

/** The canonical later life of the match `m`. The receiver would wrongly apply a retraction of `m` to it. */
const LATER_LIFE = `FROM matches later WHERE later.network = m.network AND later.primary_pos = m.primary_pos
  AND later.secondary_pos = m.secondary_pos AND later.id = m.id AND later.life > m.life AND later.ended = 0`

const d = columnsOf(DeliveryEntity, "d")
const m = columnsOf(MatchEntity, "m")

const OF_ANY_LETTER = {
  seq: d.seq,
  // A union is ordered by this name.
  died: computed<number>("d.died AS died"),
  matchId: m.id,
  life: m.life,
  reason: d.reason.map((reason) => reason ?? ""),
  cause: d.cause.narrow<DeadCause | null>(),
  autoReplay: d.autoReplay,
}

const LETTER = rowOf({
  ...OF_ANY_LETTER,
  ...Struct.pick(d, ["network", "sink", "attempts"]),
  monitor: m.monitor,
  cursor: cursorIn(m),
  kind: d.kind.narrow<DeadLetterRow["kind"]>(),
  createdAt: d.settledAt.narrow<number>(),
  payload: m.payload,
  ended: m.ended.map(Boolean),
}).map(({ autoReplay, ...row }): DeadLetterRow => ({
  ...row,
  ...(autoReplay === 1 && { autoReplay: true }),
  cause: causeOfLetter(row.cause, row.reason),
  payload: row.kind === "match" ? row.payload : null,
}))

const RETRACTION = rowOf({
  ...OF_ANY_LETTER,
  payload: computed<string>(SENT_PAYLOAD),
  // Null without a canonical later life. One that was delivered counts as sent, even while a repeat of it waits.
  later: computed<
    "unsent" | "sent" | null
  >(sql`(SELECT CASE WHEN (SELECT min(CASE l.state WHEN 'delivered' THEN 0 ELSE 1 END)
      FROM deliveries l ${indexedBy("deliveries_journal")}
      WHERE l.network = later.network AND l.primary_pos = coalesce(later.kept_primary, later.primary_pos)
      AND l.match_pk = later.pk AND l.sink = d.sink AND (l.state = 'delivered'
        OR l.attempts = 0 AND l.state IN ('pending', 'offered', 'dead', 'silenced', 'unconfirmed'))) = 1
    THEN 'unsent' ELSE 'sent' END ${LATER_LIFE} LIMIT 1)`),
  mayBePruned: computed<number>(`CAST(${MAY_MISS_LATER_LIFE} AS integer)`),
}).map(({ later, mayBePruned, autoReplay, ...row }): DeadRetraction => ({
  ...row,
  ...(autoReplay === 1 && { autoReplay: true }),
  cause: causeOfLetter(row.cause, row.reason),
  laterLife: later !== "sent" && mayBePruned === 1 ? "unknown" : (later ?? "none"),
}))

const AUTO_REPLAY = rowOf({
  seq: d.seq,
  died: d.died.narrow<number>(),
  kind: d.kind.narrow<DeadLetterRow["kind"]>(),
  monitor: d.deadMonitor.narrow<string>(),
})

/** A dead retraction as `REQUEUE` leaves it. */
const REQUEUED = rowOf({ ...DELIVERY_FIELDS, state: computed<"pending">("'pending'"), attempts: computed<number>("0") })

export const letterSql = {
  deadLetter: sql`SELECT ${LETTER} FROM deliveries d ${MATCH_OF} WHERE d.seq = $1 AND ${isLetterOf("$2")}`,
  letterCounts: sql`SELECT sink, monitor, sum(letters) FROM dead_letter_counts WHERE network = $1
    GROUP BY sink, monitor HAVING sum(letters) > 0 ORDER BY sink, monitor`,
  deadRetractions: sql`SELECT ${RETRACTION}
    FROM deliveries d ${indexedBy("deliveries_dead_retracted_sink")} ${MATCH_OF}
    WHERE d.network = $1 AND d.sink = $2 AND d.died > $3 AND d.kind = 'retracted' ORDER BY d.died LIMIT $4`,
  autoReplays: sql`SELECT ${AUTO_REPLAY} FROM deliveries d ${indexedBy("deliveries_auto_replay")}
    WHERE d.network = $1 AND d.sink = $2 AND d.died > $3 AND d.auto_replay = 1 ORDER BY d.died LIMIT $4`,
  undeliveredRetraction: {
    sqlite: `SELECT 1 FROM matches m INDEXED BY matches_identity CROSS JOIN deliveries d INDEXED BY deliveries_journal
      WHERE m.network = $1 AND m.primary_pos = $2 AND m.secondary_pos = $3 AND m.id = $4
      AND d.network = m.network AND d.primary_pos = coalesce(m.kept_primary, m.primary_pos) AND d.match_pk = m.pk
      AND d.sink = $5 AND d.kind = 'retracted' AND d.settled_at IS NULL LIMIT 1`,
    postgres: `SELECT 1 FROM (SELECT m.pk, coalesce(m.kept_primary, m.primary_pos) AS p FROM matches m
        WHERE m.network = $1 AND m.primary_pos = $2 AND m.secondary_pos = $3 AND m.id = $4
        ORDER BY m.life OFFSET 0) u
      CROSS JOIN LATERAL (SELECT d.sink, d.settled_at FROM deliveries d
        WHERE d.network = $1 AND d.primary_pos = u.p AND d.match_pk = u.pk AND d.kind = 'retracted' OFFSET 0) n
      WHERE n.sink = $5 AND n.settled_at IS NULL LIMIT 1`,
  },
  letterToActions: sql`SELECT ${TO_ACTIONS} FROM deliveries d ${MATCH_OF}
    WHERE d.seq = $1 AND ${isLetterOf("$2")} AND ${unindexed("d.sink")} = '${OUTBOX_SINK}' AND m.ended = 0`,
  replayDelivered: sql`UPDATE deliveries AS d SET state = 'delivered', attempts = $1, reason = NULL, settled_at = $2, ${NOT_DEAD}
    WHERE seq = $3 AND ${isLetterOf("$4")}`,
  replayFailed: sql`UPDATE deliveries AS d SET attempts = $1, reason = $2, cause = $3, auto_replay = $4
    WHERE seq = $5 AND ${isLetterOf("$6")}`,
  discard: sql`UPDATE deliveries AS d SET state = 'discarded', settled_at = $1, ${NOT_DEAD}
    WHERE seq ${anyOf("$2")} AND ${isLetterOf("$3")}`,
  requeueableRetractions: sql`SELECT ${REQUEUED}
    FROM deliveries d ${indexedBy("deliveries_dead_retracted_sink")} ${MATCH_OF}
    WHERE d.network = $1 AND d.sink = $2 AND d.died > 0 AND d.kind = 'retracted' AND NOT EXISTS (SELECT 1 ${LATER_LIFE})
    ORDER BY d.died LIMIT $3`,
  requeueDeadRetractions: sql`${REQUEUE} WHERE seq ${anyOf("$1")}`,
  // Those that are resent automatically stay dead letters, with their age. They too go before a match with their id.
  reviveDead: sql`${REQUEUE} WHERE seq ${among(sql`SELECT d.seq FROM deliveries d ${indexedBy("deliveries_dead_retracted")} ${MATCH_OF}
    WHERE d.network = $1 AND d.kind = 'retracted' AND d.died IS NOT NULL AND (d.primary_pos, d.secondary_pos) >= ($2, $3)
    AND (coalesce(d.cause, '') <> 'transient' OR ${MAY_MISS_LATER_LIFE})
    AND NOT EXISTS (SELECT 1 ${LATER_LIFE}) ORDER BY d.primary_pos, d.secondary_pos LIMIT $4`)}`,
}

/** The parts of a filter of dead letters that a statement has conditions for. */
interface LetterParts {
  readonly sink: boolean
  readonly monitor: boolean
  readonly summary?: boolean
  readonly kinds: ReadonlyArray<LetterKind>
}

const filterParts = (filter: LetterFilter): LetterParts => ({
  sink: filter.sink !== undefined,
  monitor: filter.monitor !== undefined,
  summary: filter.summary !== undefined,
  kinds: kindsOf(filter),
})

const filterValues = ({ network, sink, monitor, summary }: LetterFilter): ReadonlyArray<string> =>
  [network, sink, monitor, summary].filter((value) => value !== undefined)

/**
 * The next dead letters, oldest first. Reads each kind in index order, so that no more than a page of each is sorted.
 * Parameters: limit, after, filter values.
 */
const lettersSql = (
  { sink, monitor, summary, kinds }: LetterParts,
  columns: Sql | string,
  join: Sql | "" = "",
  more = "",
): Sql => {
  const index = `deliveries_letters${summary === true ? "_group" : sink ? "_sink" : ""}${monitor ? "_monitor" : ""}`
  const filter = equalities(3, { "d.network": true, "d.sink": sink, "d.dead_monitor": monitor })
  const ofGroup = summary === true ? sql`AND ${SUMMARY} = $${`${4 + Number(sink) + Number(monitor)}`}` : ""
  const ofKinds = kinds.map(
    (kind) => sql`SELECT ${columns} FROM deliveries d ${indexedBy(index)} ${join}
      WHERE d.dead_kind = '${kind}' ${filter} ${ofGroup} AND d.died > $2 ${more}`,
  )
  const page = "ORDER BY died LIMIT $1"
  if (ofKinds.length === 1) return sql`${ofKinds[0]!} ${page}`
  return {
    sqlite: `${ofKinds.map(({ sqlite }) => sqlite).join(" UNION ALL ")} ${page}`,
    postgres: `${ofKinds.map(({ postgres }) => `(${postgres} ${page})`).join(" UNION ALL ")} ${page}`,
  }
}

export const deadLettersSql = (parts: LetterParts): Sql => lettersSql(parts, LETTER, MATCH_OF)

export const letterKeysSql = (parts: LetterParts): Sql => lettersSql(parts, "d.seq, d.died AS died, d.settled_at")

/** Counts the next dead letters and returns the last `died`. `upTo` is the parameter after the filter values. */
export const lettersBetweenSql = (parts: LetterParts): Sql => {
  const upTo = `$${4 + Number(parts.sink) + Number(parts.monitor) + Number(parts.summary === true)}`
  return sql`SELECT count(*), coalesce(max(n.died), 0)
    FROM (${lettersSql(parts, "d.died AS died", "", `AND d.died <= ${upTo}`)}) n`
}

/** Reads the dead-letter counts that the triggers maintain. Optional parameters, in order: network, sink, monitor. */
export const deadLetterCountSql = (
  { network, sink, monitor }: { readonly network: boolean; readonly sink: boolean; readonly monitor: boolean },
  kinds = letterKinds,
): Sql =>
  sql`SELECT coalesce(sum(letters), 0) FROM dead_letter_counts
    WHERE kind IN ('${kinds.join("', '")}') ${equalities(1, { network, sink, monitor })}`

/** Runs one of the statements for the next dead letters. */
function* nextLetters<Row>(
  rowsOf: Columns<Row>["all"],
  statementFor: (parts: LetterParts) => Sql,
  filter: LetterFilter,
  { after, limit }: { readonly after: number; readonly limit: number },
  ...more: ReadonlyArray<number>
): Queries<ReadonlyArray<Row>> {
  const parts = filterParts(filter)
  if (parts.kinds.length === 0) return []
  return yield* rowsOf(statementFor(parts), limit, after, ...filterValues(filter), ...more)
}

export const deadLetterOperations = ({ read, write, storable }: Database): DeadLetterOperations => ({
  deadLetters: (filter, page) =>
    read("deadLetters", () => nextLetters(LETTER.all.bind(LETTER), deadLettersSql, filter, page)),

  deadLetterKeys: (filter, page) =>
    read("deadLetterKeys", () => nextLetters(all<DeadLetterKey>, letterKeysSql, filter, page)),

  deadLetterCount: (filter) =>
    read("deadLetterCount", function* () {
      const { kinds, summary, ...by } = filterParts(filter)
      if (summary === true) return (yield* letterNetworks(filter))[0]?.letters ?? 0
      const [row] = yield* all<[number]>(deadLetterCountSql({ network: true, ...by }, kinds), ...filterValues(filter))
      return row![0]
    }),

  deadLettersBetween: (filter, page) =>
    read("deadLettersBetween", function* () {
      const [row] = yield* nextLetters(all<[number, number]>, lettersBetweenSql, filter, page, page.upTo)
      const [letters, last] = row ?? [0, 0]
      return { letters, last }
    }),

  deadLetterCounts: (network) =>
    read("deadLetterCounts", function* () {
      const found = yield* all<[string, string, number]>(letterSql.letterCounts, network)
      return found.map(([sink, monitor, letters]) => ({ sink, monitor, letters }))
    }),

  deadLetter: (network, seq) =>
    read("deadLetter", function* () {
      return (yield* LETTER.all(letterSql.deadLetter, seq, network))[0] ?? null
    }),

  deadRetractions: (network, sink, { after, limit }) =>
    read("deadRetractions", () => RETRACTION.all(letterSql.deadRetractions, network, sink, after, limit)),

  autoReplays: (network, sink, { after, limit }) =>
    read("autoReplays", () => AUTO_REPLAY.all(letterSql.autoReplays, network, sink, after, limit)),

  hasUndeliveredRetraction: ({ network, sink, matchId, cursor }) =>
    read("isRetractionOwed", function* () {
      const found = yield* all(
        letterSql.undeliveredRetraction,
        network,
        cursor.primary,
        cursor.secondary,
        matchId,
        sink,
      )
      return found.length > 0
    }),

  replayed: (owner, outcome, terms) =>
    write("replayed", owner, function* ({ id }, now) {
      const { seq, state, attempts, reason, cause = null } = outcome
      if (terms !== undefined) {
        const [letter] = yield* TO_ACTIONS.all(letterSql.letterToActions, seq, id)
        if (letter === undefined) return false
        yield* addEvents([letter.event], { ...terms, ...waitTermsOf(terms) }, now)
      }
      const storedReason = reason === null ? null : storable(reason)
      const autoReplay = outcome.autoReplay ? 1 : null
      const changed =
        state === "delivered"
          ? yield* run(letterSql.replayDelivered, attempts, now, seq, id)
          : yield* run(letterSql.replayFailed, attempts, storedReason, cause, autoReplay, seq, id)
      if (changed > 0) yield* putReceipts(id, [outcome])
      return changed > 0
    }),

  discard: (owner, seqs) => write("discard", owner, ({ id }, now) => run(letterSql.discard, now, seqs, id)),

  offerRetractions: (owner, sink, limit) =>
    write(
      "offerRetractions",
      owner,
      function* ({ id }) {
        const found = yield* REQUEUED.all(letterSql.requeueableRetractions, id, sink, limit)
        const seqs = found.map(({ seq }) => seq)
        yield* run(letterSql.requeueDeadRetractions, seqs)
        return found.map(toDeliveryRow(id, sink))
      },
      ONCE,
    ),
})
