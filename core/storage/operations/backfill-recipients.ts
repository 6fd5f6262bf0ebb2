/*
 * Decides which sinks get a match that a backfill has found. Sending it to a sink that already has it could credit a
 * deposit twice, so by default it goes only to a sink that provably lacks it.
 *
 * For example, a backfill of blocks 100 to 200 finds three matches for the sink `ledger`:
 *
 * - The match in block 190 has a stored delivery to `ledger`, so the sink has it, and nothing is sent.
 * - The match in block 180 has no delivery, and nothing of that block was pruned. The sink lacks it, so it is sent.
 * - The match in block 110 has no delivery, but the deliveries up to block 150 were pruned. That is a *doubt*: the match
 *   is withheld and reported, unless the operator has asked for such matches.
 *
 * A restore, an edit of the monitor and a rename cause doubts too. withheld-matches.ts lists them all.
 */
import { Struct } from "effect"
import { type Emission, emissionOf, type NewMatch, type OpenedMatch } from "../../rules/gates/emission.ts"
import { type Cursor, formatCursor, isAfter } from "../../model/cursor.ts"
import type { Match } from "../../model/sink-event.ts"
import { covers } from "../../model/ranges.ts"
import { columnsOf, computed, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { OUTBOX_SINK } from "../events.ts"
import { LATENESS } from "../lateness.ts"
import { cursorOf, type NetworkRow } from "../network-row.ts"
import { type Queries, run } from "../queries.ts"
import { anyOf, sql } from "../sql.ts"
import { readFormerMonitors } from "./former-monitors.ts"
import { matchRemovalSql } from "./match-removal.ts"
import { type PrunedHistory, readPrunedHistory } from "./pruned-ranges.ts"
import { hasFailed, isDeadLetter, isServed, isUnseen, type Recipient, recipientsOf } from "./recipients.ts"
import type { Backfill } from "./rereads.ts"
import {
  type Doubt,
  isDoubt,
  type MatchForSink,
  mayHaveOtherId,
  type Obstacle,
  type WithheldMatch,
} from "./withheld-matches.ts"

type MatchKey = Pick<NewMatch, "id" | "cursor">

/** A match that has passed the backfill's own gate, or that was stored before. */
export interface BackfilledMatch
  extends MatchKey, Pick<NewMatch, "time" | "payload" | "doubt">, Pick<Match, "event" | "alert"> {
  /** Set if it comes from the database, and the backfill has not found it in the chain. */
  readonly isStored?: true
  /** Why the match is not sent, if it is not. It is then only reported if a sink lacks it. */
  readonly obstacle?: Obstacle
  /** Stored matches of an earlier revision that may be the same event under another id. */
  readonly lookalikes?: ReadonlyArray<MatchKey>
}

const m = columnsOf(MatchEntity, "m")
const STORED = rowOf({
  ...Struct.pick(m, ["id", "pk", "life", "primaryPos", "keptPrimary", "keptSecondary", "payload"]),
  isCanonical: m.ended.map((ended) => ended === 0),
  isBackfilled: m.late.map((late) => late === LATENESS.backfilled),
  isInFeed: m.position.map((position) => position !== null),
  hasEvent: computed(
    "(SELECT e.seq FROM blockwatcher_events e WHERE e.match_id = m.id AND e.life = m.life LIMIT 1)",
  ).map((seq) => seq !== null),
})

export const backfillRecipientSql = {
  setPayload: sql`UPDATE matches SET payload = $2 WHERE pk = $1`,
  markFoundLate: sql`UPDATE matches SET late = ${String(LATENESS.late)} WHERE pk ${anyOf("$1")}`,
  storedMatches: {
    // Without the plus signs, SQLite compiles this again for each match.
    sqlite: `SELECT ${STORED.sqlite} FROM matches m
      WHERE m.network = +$1 AND m.primary_pos = +$2 AND m.secondary_pos = +$3 AND m.id = +$4 ORDER BY m.life DESC LIMIT 1`,
    postgres: `SELECT n.* FROM unnest($2::bigint[], $3::bigint[], $4::text[]) u(p, s, id)
      CROSS JOIN LATERAL (SELECT ${STORED.postgres} FROM matches m
        WHERE m.network = $1 AND m.primary_pos = u.p AND m.secondary_pos = u.s AND m.id = u.id
        ORDER BY m.life DESC LIMIT 1) n`,
  },
}

/** The newest stored life of a match. */
interface Life {
  readonly pk: number
  readonly life: number
  readonly isCanonical: boolean
  readonly isBackfilled: boolean
  readonly isInFeed: boolean
  /** Whether the sink `actions` has turned it into an event. */
  readonly hasEvent: boolean
  readonly kept: Cursor | null
  readonly payload: string
  readonly recipients: ReadonlyArray<Recipient>
}

export function* storedLives(network: string, matches: ReadonlyArray<MatchKey>): Queries<Map<string, Life>> {
  const keys = [...new Map(matches.map((match) => [match.id, match])).values()]
  const rows = yield* STORED.all(
    backfillRecipientSql.storedMatches,
    network,
    keys.map(({ cursor }) => cursor.primary),
    keys.map(({ cursor }) => cursor.secondary),
    keys.map(({ id }) => id),
  )
  const places = rows.map(({ pk, primaryPos, keptPrimary }) => ({ pk, keptAt: keptPrimary ?? primaryPos }))
  const recipients = yield* recipientsOf(network, places)
  return new Map(
    rows.map(({ id, keptPrimary, keptSecondary, ...life }) => [
      id,
      {
        ...Struct.omit(life, ["primaryPos"]),
        kept: cursorOf(keptPrimary, keptSecondary),
        recipients: recipients(life.pk),
      },
    ]),
  )
}

/** Whether a sink has a match. "has" includes a delivery that is on its way. */
type RecipientStatus = "has" | "lacks" | "deadLetter" | Doubt

const verdictOf = (
  sink: string,
  { primary }: Cursor,
  stored: Life | undefined,
  pruned: PrunedHistory,
): RecipientStatus => {
  const own = stored?.recipients.filter((one) => one.sink === sink) ?? []
  // A sink keeps a retracted life until it gets the retraction.
  const kind = stored?.isCanonical ? "match" : "retracted"
  const hasState = (...states: ReadonlyArray<string>) =>
    own.some((one) => one.kind === kind && states.includes(one.state))
  if (
    stored?.isCanonical &&
    (own.some((one) => one.kind === "match" && isServed(one)) || (sink === OUTBOX_SINK && stored.hasEvent))
  ) {
    return "has"
  }
  if (own.some((one) => one.kind === kind && isDeadLetter(one))) return "deadLetter"
  if (hasState("discarded")) return "DISCARDED"
  // Even a stored match may have had an earlier row, which was pruned before a backfill for another sink found it again.
  if (covers(pruned.ofSink(sink), primary)) return "PRUNED"
  const earlier = stored === undefined ? pruned.earlierMatches : pruned.earlierDeliveries
  if (own.length === 0 && covers(earlier, primary)) return "PRUNED"
  if (covers(pruned.deleted, primary)) return "NETWORK_DELETED"
  return covers(pruned.restored, primary) ? "RESTORED" : "lacks"
}

/**
 * Removes the rows that only record a failed predicate and have no dead letters left, so that the backfill's matches
 * replace them. Returns their lives, by id.
 */
function* replaceUnseen(
  matches: ReadonlyArray<BackfilledMatch>,
  lives: Map<string, Life>,
): Queries<Map<string, number>> {
  const replaced = new Map<string, number>()
  for (const { id, payload, isStored } of matches) {
    const stored = lives.get(id)
    if (isStored || !stored?.isCanonical || stored.isInFeed || !isUnseen(stored.recipients)) continue
    if (stored.recipients.some(isDeadLetter)) {
      // The stored event may lack the state that no node gave at the time.
      yield* run(backfillRecipientSql.setPayload, stored.pk, payload)
      lives.set(id, { ...stored, payload })
      continue
    }
    const seqs = stored.recipients.map(({ seq }) => seq)
    yield* run(matchRemovalSql.deleteDeliveries, seqs)
    yield* run(matchRemovalSql.deleteMatches, [stored.pk])
    lives.delete(id)
    replaced.set(id, stored.life)
  }
  return replaced
}

/** Whether a row may be only an event on which the predicate failed. */
const mayBeFailure = ({ isInFeed, recipients }: Life): boolean =>
  !isInFeed && recipients.some(({ isUnattempted }) => isUnattempted) && recipients.every(hasFailed)

/** A member of an emission. `kept` is set if it has a row, and is where that keeps its deliveries. */
interface Addressed extends OpenedMatch {
  readonly kept?: Cursor | null
}

/** Addresses a canonical match to further sinks. It keeps its row, its life and its place in the feed. */
export const readdressed = (match: NewMatch, { pk, life, kept, payload }: Life): Addressed => ({
  match: { ...match, payload, isUnsilenced: true },
  life,
  pk,
  kept,
})

/**
 * Splits members into emissions. Those that are stored under different cursors, or that different sinks lack, cannot
 * stay together.
 */
export const toEmissions = (members: ReadonlyArray<Addressed>): ReadonlyArray<Emission> => {
  const groups = Map.groupBy(members, ({ kept, pk, match }) => JSON.stringify([kept ?? pk, match.sinks]))
  return Array.from(groups.values(), (group) => {
    const { kept } = group[0]!
    return { ...emissionOf(group, false), ...(kept !== undefined && { kept }) }
  })
}

/** Addresses each match to the sinks that lack it, and says why others do not get it. */
export function* addressMatches(
  network: NetworkRow,
  { monitor, revision, sinks, request }: Backfill,
  found: ReadonlyArray<ReadonlyArray<BackfilledMatch>>,
): Queries<{
  readonly emissions: ReadonlyArray<Emission>
  readonly withheld: ReadonlyArray<WithheldMatch>
  readonly firstSent: ReadonlyArray<MatchForSink>
}> {
  const matches = found.flat()
  if (matches.length === 0) return { emissions: [], withheld: [], firstSent: [] }
  const pruned = yield* readPrunedHistory(network.id, monitor)
  const cursors = matches.map(({ cursor }) => cursor)
  const former = yield* readFormerMonitors(network.id, cursors, request?.leftOver ?? [])
  const lives = yield* storedLives(network.id, [
    ...matches,
    ...matches.flatMap(({ lookalikes = [] }) => lookalikes),
    ...former.flatMap((one) => [...one.matches.values()].flat()),
  ])
  const replaced = yield* replaceUnseen(matches, lives)
  const withheld: Array<WithheldMatch> = []
  const firstSent: Array<MatchForSink> = []

  const mayHaveFromFormer = (sink: string, cursor: Cursor): boolean =>
    former.some((one) => {
      const stored = one.matches.get(formatCursor(cursor))?.map(({ id }) => lives.get(id)) ?? [undefined]
      // The range of a restore covers every block, so it says nothing about what this monitor has matched.
      return stored.some((life) => !["lacks", "RESTORED"].includes(verdictOf(sink, cursor, life, one.pruned)))
    })

  const chosen = new Set(request?.sendMatches)
  const isRequested = (id: string, doubt: Doubt): boolean =>
    chosen.has(id) ||
    (request?.sendUnknown === true && !mayHaveOtherId(doubt)) ||
    // A discarded delivery still has its row, and so its delivery id.
    (request?.again === true && doubt === "DISCARDED")

  // A former system may have credited these payments. `RESTORED` covers every block, so it is no sign that the sink had one.
  const isNewBeforeStart = ({ id, cursor }: MatchKey, verdict: RecipientStatus): boolean =>
    request?.onlyRepeatsBeforeStart === true &&
    network.start !== null &&
    !isAfter(cursor, network.start) &&
    (verdict === "lacks" || (verdict === "RESTORED" && !chosen.has(id)))

  const goesTo = (match: BackfilledMatch, sink: string): boolean => {
    const judge = ({ id, cursor }: MatchKey) => verdictOf(sink, cursor, lives.get(id), pruned)
    let verdict = judge(match)
    // A payment that is set aside has a fault of its own, and one that was discarded needs none.
    if (
      verdict === "has" ||
      lives.get(match.id)?.recipients.some((one) => one.isSetAside && one.state !== "cancelled" && one.sink === sink)
    )
      return false
    if (verdict !== "deadLetter" && match.lookalikes?.some((other) => judge(other) !== "lacks")) verdict = "EDITED"
    if (verdict !== "deadLetter" && mayHaveFromFormer(sink, match.cursor)) verdict = "RENAMED"
    const reason = match.obstacle ?? (isNewBeforeStart(match, verdict) ? "beforeStart" : verdict)
    const delivery = { id: match.id, block: match.cursor.primary, sink }
    if (reason === "lacks") firstSent.push(delivery)
    if (reason === "lacks" || (isDoubt(reason) && isRequested(match.id, reason))) return true
    withheld.push({ ...delivery, reason })
    return false
  }

  const newLife = ({ id, cursor }: MatchKey, last: Life | undefined): number => {
    const life = replaced.get(id) ?? (last === undefined ? network.firstLife(cursor) : network.lifeAfter(last.life))
    // A receiver would take the delivery id of a retracted life for a repeat.
    return covers(pruned.retracted, cursor.primary) ? Math.max(life, network.highestLife) : life
  }

  const address = (one: BackfilledMatch): ReadonlyArray<Addressed> => {
    const { id, cursor, time, payload, isStored, doubt } = one
    const stored = lives.get(id)
    if (isStored && (!stored?.isCanonical || mayBeFailure(stored))) return []
    const lacking = sinks.filter((sink) => goesTo(one, sink))
    const match = { id, monitor, revision, cursor, time, payload, sinks: lacking, ...(doubt && { doubt }) }
    if (stored?.isCanonical) return match.sinks.length === 0 ? [] : [readdressed(match, stored)]
    return match.sinks.length === 0 && sinks.length > 0 ? [] : [{ match, life: newLife(one, stored) }]
  }

  return { emissions: found.flatMap((members) => toEmissions(members.flatMap(address))), withheld, firstSent }
}

/**
 * A backfill may store a match before the network finds it late, as after a deferral. The network then skips it as
 * canonical, so this addresses it to the monitor's sinks that the backfill did not name.
 */
export function* completeBackfilled(network: string, late: ReadonlyArray<NewMatch>): Queries<ReadonlyArray<Emission>> {
  const matches = late.filter(({ gate, failure }) => gate === undefined && failure === undefined)
  const byId = new Map(matches.map((match) => [match.id, match]))
  const lives = [...(yield* storedLives(network, matches))].filter(([, life]) => life.isCanonical && life.isBackfilled)
  const pks = lives.map(([, { pk }]) => pk)
  yield* run(backfillRecipientSql.markFoundLate, pks)
  return lives.flatMap(([id, stored]) => {
    const { monitor, revision, cursor, time, payload, sinks: live } = byId.get(id)!
    const sinks = live.filter((sink) => !stored.recipients.some((one) => one.sink === sink))
    return sinks.length === 0
      ? []
      : toEmissions([readdressed({ id, monitor, revision, cursor, time, payload, sinks }, stored)])
  })
}
