import { Effect } from "effect"
import type { Cursor } from "../../../model/cursor.ts"
import { windowOf } from "../../../model/gate.ts"
import { newestOf } from "../../../gates/emission.ts"
import {
  type GatedMatch,
  type GateHit,
  type GateSession,
  gateSession,
  isGated,
  matchesOf,
  newHit,
  reachOf,
  roomOf,
  sessionOf,
} from "../../../gates/evaluation.ts"
import { type HitTuple, storedHit } from "../../gate-rows.ts"
import type { NewMatch } from "../../storage.ts"
import { QueryFailed, SERIALIZATION_FAILURE } from "../error.ts"
import type { Group } from "../group.ts"
import { sql } from "./sql.ts"

type SessionTuple = readonly [place: number, ...HitTuple]

/** A hit to store. `kept` is the cursor of the newest member of the emission that consumed it. */
interface RecordedHit {
  readonly pk: number
  readonly match: GatedMatch
  kept: Cursor | null
}

/** Keeps the hits that are not stored yet. */
const unrecorded = Effect.fnUntraced(function* (
  { session, network }: Group,
  gated: ReadonlyArray<GatedMatch>,
): Effect.fn.Return<ReadonlyArray<GatedMatch>, QueryFailed> {
  if (gated.length === 0) return []
  const recorded = yield* session.all<readonly [place: number]>(sql.recordedHits, [
    network.id,
    gated.map(({ cursor }) => cursor.primary),
    gated.map(({ cursor }) => cursor.secondary),
    gated.map(({ monitor }) => monitor),
    gated.map(({ id }) => id),
  ])
  const places = new Set(recorded.map(([place]) => place - 1))
  return gated.filter((_, i) => !places.has(i))
})

/** The current revisions of the hits' monitors. Deleted monitors are absent. */
const revisionsOf = ({ session, network }: Group, hits: ReadonlyArray<GatedMatch>) =>
  Effect.map(
    session.all<readonly [monitor: string, revision: string]>(sql.revisions, [
      network.id,
      [...new Set(hits.map(({ monitor }) => monitor))],
    ]),
    (found) => new Map(found),
  )

/**
 * Opens the sessions of the hits, with the stored hits that can affect them.
 * @param isCurrent whether a hit belongs to its monitor's current revision; other hits ignore the stored ones
 */
const openSessions = Effect.fnUntraced(function* (
  { session, network }: Group,
  hits: ReadonlyArray<GatedMatch>,
  isCurrent: (hit: GatedMatch) => boolean,
): Effect.fn.Return<ReadonlyMap<string, GateSession>, QueryFailed> {
  const all = [...Map.groupBy(hits, sessionOf)]
  const sessions = new Map(all.map(([name, [first]]) => [name, gateSession(first!.gate.gate, [])]))
  const recording = all.filter(([, [first]]) => isCurrent(first!))
  if (recording.length === 0) return sessions
  const keyed = recording.map(([name, [first, ...rest]]) => ({
    name,
    ...first!,
    reach: reachOf(
      first!.gate.gate,
      [first!, ...rest].map(({ time }) => time),
    ),
  }))
  const found = yield* session.all<SessionTuple>(sql.sessionHits, [
    network.id,
    keyed.map(({ monitor }) => monitor),
    keyed.map(({ revision }) => revision),
    keyed.map(({ gate }) => gate.key),
    keyed.map(({ gate }) => (gate.gate.type === "max_once" ? 1 : 0)),
    keyed.map(({ reach }) => reach.from),
    keyed.map(({ reach }) => reach.to),
    recording.map(([, ofKey]) => roomOf(ofKey)?.toString() ?? null),
  ])
  const recorded = Map.groupBy(found, ([place]) => place - 1)
  keyed.forEach(({ name, gate }, i) => {
    const ofKey = (recorded.get(i) ?? []).map(([, ...hit]) => storedHit(hit))
    sessions.set(name, gateSession(gate.gate, ofKey))
  })
  return sessions
})

const addHits = (
  { session, network }: Group,
  hits: ReadonlyArray<RecordedHit>,
): Effect.Effect<unknown, QueryFailed> => {
  const matches = hits.map(({ match }) => match)
  const kept = hits.map((hit) => hit.kept ?? hit.match.cursor)
  return session.run(sql.addHits, [
    network.id,
    hits.map(({ pk }) => pk),
    matches.map(({ monitor }) => monitor),
    matches.map(({ revision }) => revision),
    matches.map(({ gate }) => gate.key),
    matches.map(({ id }) => id),
    matches.map(({ cursor }) => cursor.primary),
    matches.map(({ cursor }) => cursor.secondary),
    matches.map(({ time }) => time),
    matches.map(({ gate }) => windowOf(gate.gate)),
    hits.map((hit) => (hit.kept === null ? 0 : 1)),
    kept.map(({ primary }) => primary),
    kept.map(({ secondary }) => secondary),
    matches.map(({ payload }) => payload),
    matches.map(({ gate }) => gate.amount?.toString() ?? null),
    matches.map(({ gate }) => gate.value ?? null),
  ])
}

/**
 * Marks hits of earlier batches as consumed and returns their payloads. If their monitor has just left the network, the
 * hits may be gone, and the transaction is retried.
 */
const consume = Effect.fnUntraced(function* (
  { session }: Group,
  consumed: ReadonlyMap<number, Cursor>,
): Effect.fn.Return<ReadonlyMap<number, string>, QueryFailed> {
  if (consumed.size === 0) return new Map()
  const kept = [...consumed.values()]
  const payloads = new Map(
    yield* session.all<readonly [pk: number, payload: string]>(sql.consumeHits, [
      [...consumed.keys()],
      kept.map(({ primary }) => primary),
      kept.map(({ secondary }) => secondary),
    ]),
  )
  return payloads.size === consumed.size
    ? payloads
    : yield* new QueryFailed({ code: SERIALIZATION_FAILURE, reason: "hits of a gate were deleted meanwhile" })
})

/**
 * Stores the gated hits and replaces each with the emission that it completes, if any, in cursor order. Every other
 * match becomes a unit of its own. Hits of an outdated monitor revision are only counted with each other. They are not
 * stored, because nothing would remove them.
 * @param isNew whether a match would start a new life; a match that is already canonical is not a hit
 */
export const passGates = Effect.fnUntraced(function* (
  group: Group,
  matches: ReadonlyArray<NewMatch>,
  isNew: (match: NewMatch) => boolean,
): Effect.fn.Return<ReadonlyArray<ReadonlyArray<NewMatch>>, QueryFailed> {
  const hits = new Set(yield* unrecorded(group, matches.filter(isGated).filter(isNew)))
  const passing = matches.filter((match) => !isGated(match) || hits.has(match))
  if (hits.size === 0) return passing.map((match) => [match])
  const revisions = yield* revisionsOf(group, [...hits])
  const isCurrent = ({ monitor, revision }: GatedMatch) => revisions.get(monitor) === revision
  const sessions = yield* openSessions(group, [...hits], isCurrent)
  const pks = (yield* group.take("hit", hits.size)).values()
  const arrived = new Map<number, RecordedHit>()
  const consumed = new Map<number, Cursor>()

  const markConsumed = (pk: number, kept: Cursor) => {
    const here = arrived.get(pk)
    if (here === undefined) consumed.set(pk, kept)
    else here.kept = kept
  }

  const fold = (match: GatedMatch): ReadonlyArray<GateHit> => {
    const hit = newHit(pks.next().value!, match)
    const end = sessions.get(sessionOf(match))!.add(hit)
    if (end === "discarded") return []
    arrived.set(hit.pk, { pk: hit.pk, match, kept: null })
    if (end === "held") return []
    const kept = newestOf(end)
    for (const { pk } of end) markConsumed(pk, kept)
    return end
  }

  const emissions = passing.map((match) => ({ match, members: isGated(match) ? fold(match) : null }))
  for (const { replaced = [] } of sessions.values()) for (const [pk, kept] of replaced) markConsumed(pk, kept)
  const recording = [...arrived.values()].filter(({ match }) => isCurrent(match))
  if (recording.length > 0) yield* addHits(group, recording)
  const payloads = yield* consume(group, consumed)

  /** Rebuilds a match from a stored hit, with the monitor's current sinks. */
  const member = ({ pk, id, cursor, time }: GateHit, { monitor, revision, sinks, silenced }: NewMatch): NewMatch =>
    arrived.get(pk)?.match ?? { id, monitor, revision, cursor, time, payload: payloads.get(pk)!, sinks, silenced }

  return emissions.flatMap(({ match, members }): ReadonlyArray<ReadonlyArray<NewMatch>> => {
    if (members === null) return [[match]]
    return members.length === 0 ? [] : [matchesOf(match.gate!.gate, members, (hit) => member(hit, match))]
  })
})
