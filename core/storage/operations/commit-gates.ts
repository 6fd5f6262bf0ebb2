/*
 * Applies the gates that count hits, within the transaction of a commit. A stored hit is held until an emission consumes
 * it. Its row then stays, so that a rollback can hold it again.
 *
 * Invariants:
 * - A hit counts once: one that is already stored is ignored.
 * - Hits of an outdated or deleted monitor are only counted with each other. They are not stored, because nothing would
 *   remove them.
 */
import { newestOf, type NewMatch } from "../../rules/gates/emission.ts"
import {
  type GatedMatch,
  type GateHit,
  type GateSession,
  gateSession,
  matchesOf,
  newHit,
  reachOf,
  remainingOf,
  sessionOf,
} from "../../rules/gates/evaluation.ts"
import type { Cursor } from "../../model/cursor.ts"
import { bulk, type HitRange, type NewHit } from "../bulk.ts"
import { all, type Writes } from "../queries.ts"
import { anyOf, sql } from "../sql.ts"

export const gateSql = {
  revisions: sql`SELECT id, match_revision FROM monitors WHERE id ${anyOf("$2", "text")} AND network = $1`,
}

/** The stored hits that can affect these hits of one key. */
const rangeOf = (hits: ReadonlyArray<GatedMatch>): HitRange => {
  const { monitor, revision, gate } = hits[0]!
  const times = hits.map(({ time }) => time)
  const { from, to } = reachOf(gate.gate, times)
  const consumed = gate.gate.type === "max_once" ? 1 : 0
  return { monitor, revision, key: gate.key, consumed, from, to, remaining: remainingOf(hits) }
}

function* openSessions(
  hits: ReadonlyArray<GatedMatch>,
  isCurrent: (hit: GatedMatch) => boolean,
): Writes<ReadonlyMap<string, GateSession>> {
  const byKey = Map.groupBy(hits, sessionOf)
  const current = [...byKey.values()].filter((ofKey) => isCurrent(ofKey[0]!))
  const found = current.length === 0 ? [] : yield* bulk("hitsIn", current.map(rangeOf))
  const stored = new Map(current.map((ofKey, i) => [ofKey, found[i]]))
  return new Map(Array.from(byKey, ([key, ofKey]) => [key, gateSession(ofKey[0]!.gate.gate, stored.get(ofKey) ?? [])]))
}

/** Stores hits, which are in cursor order. For each hit that completes an emission, it returns the members. */
export function* passGates(
  network: string,
  gated: ReadonlyArray<GatedMatch>,
): Writes<ReadonlyMap<NewMatch, ReadonlyArray<NewMatch>>> {
  const hits = gated.length === 0 ? [] : yield* bulk("unstoredHits", gated)
  if (hits.length === 0) return new Map()
  const monitors = [...new Set(hits.map(({ monitor }) => monitor))]
  const revisions = new Map(yield* all<[monitor: string, revision: string]>(gateSql.revisions, network, monitors))
  const isCurrent = ({ monitor, revision }: GatedMatch) => revisions.get(monitor) === revision
  const sessions = yield* openSessions(hits, isCurrent)
  const nextPk = yield* bulk("takeNumbers", "hit", hits.length)
  const arrived = new Map<number, NewHit>()
  const consumed = new Map<number, Cursor>()

  const markConsumed = (pk: number, kept: Cursor) => {
    const here = arrived.get(pk)
    if (here === undefined) consumed.set(pk, kept)
    else here.kept = kept
  }

  const emissions: Array<readonly [GatedMatch, ReadonlyArray<GateHit>]> = []
  for (const match of hits) {
    const hit = newHit(nextPk(), match)
    const end = sessions.get(sessionOf(match))!.add(hit)
    if (end === "discarded") continue
    arrived.set(hit.pk, { pk: hit.pk, match, kept: null })
    if (end === "held") continue
    const kept = newestOf(end)
    for (const { pk } of end) markConsumed(pk, kept)
    emissions.push([match, end])
  }
  for (const { replaced = [] } of sessions.values()) for (const [pk, kept] of replaced) markConsumed(pk, kept)
  const recording = [...arrived.values()].filter(({ match }) => isCurrent(match))
  if (recording.length > 0) yield* bulk("addHits", recording)
  const payloadOf = yield* bulk("consumeHits", consumed)

  /** Rebuilds a match from a stored hit, with the monitor's current sinks. */
  const member = ({ pk, id, cursor, time }: GateHit, { monitor, revision, sinks, silenced }: NewMatch): NewMatch =>
    arrived.get(pk)?.match ?? { id, monitor, revision, cursor, time, payload: payloadOf(pk), sinks, silenced }

  return new Map(
    emissions.map(([match, members]) => [match, matchesOf(match.gate.gate, members, (hit) => member(hit, match))]),
  )
}
