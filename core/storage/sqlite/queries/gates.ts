import { windowOf } from "../../../model/gate.ts"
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
import { newestOf } from "../../../gates/emission.ts"
import type { NetworkRow } from "../../network-row.ts"
import { type HitTuple, storedHit } from "../../gate-rows.ts"
import type { NewMatch } from "../../storage.ts"
import { bulkInsert } from "./bulk-insert.ts"
import type { Group } from "../group.ts"
import { type Native, rows } from "../native.ts"
import { hitColumns, sql } from "./sql.ts"

/** SQLite adds in floating point. This is far more than its rounding error. */
const MARGIN = 1.000_001

/** Prepares the evaluation of gates, which runs in the minting transaction. */
export const makeGates = (native: Native) => {
  const hasRevision = rows<readonly [number]>(native, sql.hasRevision)
  const inRange = rows<readonly [number]>(native, sql.hitsInRange)
  const recorded = rows<readonly [number]>(native, sql.hit)
  const sessionHits = rows<HitTuple>(native, sql.sessionHits)
  const heldTotal = rows<readonly [number]>(native, sql.heldTotal)
  const payloadOf = rows<readonly [string]>(native, sql.hitPayload)
  const consume = native.prepare(sql.consumeHit)
  const hitRows = bulkInsert(native, "gate_hits", hitColumns)

  /** Hits of an outdated or deleted monitor ignore the stored hits. */
  const open = (hits: ReadonlyArray<GatedMatch>, isCurrent: boolean): GateSession => {
    const { monitor, revision, gate } = hits[0]!
    if (!isCurrent) return gateSession(gate.gate, [])
    const { from, to } = reachOf(
      gate.gate,
      hits.map(({ time }) => time),
    )
    const room = roomOf(hits)
    if (room !== null && heldTotal.get(monitor, revision, gate.key, from, to)![0] * MARGIN < room)
      return gateSession(gate.gate, [])
    const consumed = gate.gate.type === "max_once" ? 1 : 0
    return gateSession(gate.gate, sessionHits.all(monitor, revision, gate.key, consumed, from, to).map(storedHit))
  }

  /**
   * Stores the gated hits and replaces each with the emission that it completes, if any, in cursor order. Every other
   * match becomes a unit of its own. Hits of an outdated monitor revision are only counted with each other. They are
   * not stored, because nothing would remove them.
   * @param isNew whether a match would start a new life; a match that is already canonical is not a hit
   */
  return (
    group: Group,
    network: NetworkRow,
    matches: ReadonlyArray<NewMatch>,
    isNew: (match: NewMatch) => boolean,
  ): ReadonlyArray<ReadonlyArray<NewMatch>> => {
    const gated = matches.filter(isGated)
    if (gated.length === 0) return matches.map((match) => [match])
    const primaries = gated.map(({ cursor }) => cursor.primary)
    const fresh = inRange.get(network.id, Math.min(...primaries), Math.max(...primaries)) === undefined
    const isRecorded = ({ cursor, monitor, id }: GatedMatch) =>
      !fresh && recorded.get(network.id, cursor.primary, cursor.secondary, monitor, id) !== undefined
    const hits = new Set(gated.filter((hit) => !isRecorded(hit) && isNew(hit)))
    const revisions = new Map<string, boolean>()
    const isCurrent = ({ monitor, revision }: GatedMatch): boolean => {
      const name = JSON.stringify([monitor, revision])
      const known = revisions.get(name) ?? hasRevision.get(monitor, network.id, revision) !== undefined
      revisions.set(name, known)
      return known
    }
    const sessions = new Map(
      [...Map.groupBy(hits, sessionOf)].map(([key, ofKey]) => [key, open(ofKey, isCurrent(ofKey[0]!))] as const),
    )
    let pk = hits.size === 0 ? 0 : group.take("hit", hits.size)
    const insert = hitRows()
    const arrived = new Map<number, GatedMatch>()

    /** Rebuilds a match from a stored hit, with the monitor's current sinks. */
    const member = (hit: GateHit, completing: GatedMatch): NewMatch =>
      arrived.get(hit.pk) ?? {
        id: hit.id,
        monitor: completing.monitor,
        revision: completing.revision,
        cursor: hit.cursor,
        time: hit.time,
        payload: payloadOf.get(hit.pk)![0],
        sinks: completing.sinks,
        silenced: completing.silenced,
      }

    const fold = (match: GatedMatch): ReadonlyArray<NewMatch> => {
      const hit = newHit(pk++, match)
      const end = sessions.get(sessionOf(match))!.add(hit)
      if (end === "discarded") return []
      arrived.set(hit.pk, match)
      if (!isCurrent(match))
        return end === "held" ? [] : matchesOf(match.gate.gate, end, (consumed) => member(consumed, match))
      const { primary, secondary } = match.cursor
      insert.add(
        hit.pk,
        network.id,
        match.monitor,
        match.revision,
        match.gate.key,
        match.id,
        primary,
        secondary,
        match.time,
        windowOf(match.gate.gate),
        0,
        primary,
        secondary,
        match.payload,
        hit.amount?.toString() ?? null,
        hit.value ?? null,
      )
      if (end === "held") return []
      // The hits must be inserted before they are marked as consumed.
      insert.flush()
      const kept = newestOf(end)
      for (const consumed of end) consume.run(kept.primary, kept.secondary, consumed.pk)
      return matchesOf(match.gate.gate, end, (consumed) => member(consumed, match))
    }

    const units = matches.flatMap((match): ReadonlyArray<ReadonlyArray<NewMatch>> => {
      if (!isGated(match)) return [[match]]
      if (!hits.has(match)) return []
      const emitted = fold(match)
      return emitted.length === 0 ? [] : [emitted]
    })
    insert.flush()
    for (const { replaced = [] } of sessions.values())
      for (const [hit, kept] of replaced) consume.run(kept.primary, kept.secondary, hit)
    return units
  }
}
