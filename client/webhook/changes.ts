/* Decides what a delivery changes. docs/reference/protocols.md states the same rules for other languages. */
import { type Change, type Cursor, isAfter } from "../change.ts"
import type { Delivery, Member, RequestOrigin, Reset } from "./delivery.ts"
import { ReceiveError } from "./error.ts"
import type { Records } from "./store.ts"
import { TOLERANCE_SECONDS } from "./verify.ts"

const lifeOf = async (records: Records, id: string): Promise<number> => (await records.get("match", id))?.life ?? 0

const resetsOf = async (records: Records, network: string) => (await records.get("resets", network)) ?? []

/** The cursor with which the caller holds a match, or null. A store cannot be searched, so resets take effect here. */
const heldAt = async (records: Records, id: string): Promise<Cursor | null> => {
  const applied = (await records.get("match", id))?.applied
  if (applied === undefined) return null
  const later = (await resetsOf(records, applied.network)).slice(applied.resets)
  return later.some(({ after }) => isAfter(applied.cursor, after)) ? null : applied.cursor
}

const retract = async (records: Records, matchId: string, life: number): Promise<Array<Change>> => {
  if (life < (await lifeOf(records, matchId))) return []
  const held = await heldAt(records, matchId)
  const isInherited = await records.isInherited(matchId)
  // A retraction that has overtaken its match looks the same, and a revert of that would take away what was never counted.
  if (isInherited === null) {
    console.warn(
      `blockwatcher: match ${matchId} is retracted, but the store has never seen it. That is normal if it was still queued. If earlier code counted it, undo it yourself, and give receive the option holds. If there was no earlier code, holds: () => false ends this warning.`,
    )
  }
  records.set("match", matchId, { life })
  return held === null && !isInherited ? [] : [{ type: "revert", matchId }]
}

/** Whether a match is a late request of a lost database. The restored one does not know it, and could never retract it. */
const isFromLostDatabase = async (records: Records, { match, life }: Member, timestamp: number): Promise<boolean> => {
  if (match.alert?.status === "resolved" && life <= ((await records.get("alert", match.alert.id))?.generation ?? 0))
    return true
  // The first life is older than any restore, so that much is known without a generation.
  const undoing = (await resetsOf(records, match.network)).findLast(
    ({ generation, after }) => life <= (generation ?? 1) && isAfter(match.cursor, after),
  )
  // A network that moves to a new database begins with low lives again. Its matches must not be dropped.
  if (undoing === undefined || timestamp > undoing.timestamp + TOLERANCE_SECONDS) return false
  if (timestamp <= undoing.timestamp) return true
  throw new ReceiveError(
    "OTHER_DATABASE",
    `network ${match.network} was just restored, but this match is from another database; stop the old server if it still runs`,
  )
}

/**
 * Notes an alert's resolution, and takes it back if a restored database fires the alert again. That undoes a resolution
 * of the lost database, even before the reset's cursor.
 */
const trackAlert = async (
  records: Records,
  { match: { id, alert }, life }: Member,
  { generation }: RequestOrigin,
): Promise<Array<Change>> => {
  if (alert === undefined) return []
  const known = await records.get("alert", alert.id)
  if (alert.status === "resolved") records.set("alert", alert.id, { ...known, resolution: id })
  if (alert.id !== id || generation === null || life <= generation) return []
  records.set("alert", id, { ...known, generation })
  return known?.resolution === undefined ? [] : retract(records, known.resolution, generation)
}

const trackProgress = async (records: Records, { match, life }: Member, { generation, timestamp }: RequestOrigin) => {
  if (generation === null || life <= generation) return
  const known = await records.get("progress", match.network)
  if (known !== undefined && known.generation > generation) return
  records.set("progress", match.network, {
    generation,
    cursor: known?.generation === generation && isAfter(known.cursor, match.cursor) ? known.cursor : match.cursor,
    timestamp: Math.max(timestamp, known?.timestamp ?? 0),
  })
}

const apply = async (records: Records, member: Member, origin: RequestOrigin): Promise<Array<Change>> => {
  const { match, life } = member
  const { id, network, cursor, alert } = match
  if (life <= (await lifeOf(records, id)) || (await isFromLostDatabase(records, member, origin.timestamp))) return []
  const held = await heldAt(records, id)
  const isInherited = await records.isInherited(id)
  await trackProgress(records, member, origin)
  records.set("match", id, { life, applied: { network, cursor, resets: (await resetsOf(records, network)).length } })
  const changes = await trackAlert(records, member, origin)
  if (held === null && !isInherited) return [...changes, { type: "apply", match }]
  // The caller needs the current cursor for resets, and may have closed the alert.
  const isNews = held === null || alert !== undefined || isAfter(held, cursor) || isAfter(cursor, held)
  return isNews ? [...changes, { type: "revert", matchId: id }, { type: "apply", match }] : changes
}

/**
 * Whether a known reset makes another one outdated. Within a generation, each reset goes further back than the one
 * before.
 */
const supersedes = (known: Reset, { id, generation, after }: Reset): boolean => {
  if (known.generation === null || generation === null) return known.id === id
  return known.generation > generation || (known.generation === generation && !isAfter(known.after, after))
}

/** Whether a reset would undo matches that were sent after it, as when the server has stopped waiting for it. */
const isOvertaken = async (records: Records, network: string, { generation, after, timestamp }: Reset) => {
  const progress = await records.get("progress", network)
  if (progress === undefined || generation === null || progress.generation < generation) return false
  if (progress.generation === generation && !isAfter(progress.cursor, after)) return false
  if (timestamp !== progress.timestamp) return timestamp < progress.timestamp
  // Within one second, go by the usual order: a generation's first reset precedes its matches, and a further one follows them.
  return !(await resetsOf(records, network)).some((known) => known.generation === generation)
}

const applyReset = async (records: Records, network: string, reset: Reset): Promise<Array<Change>> => {
  const resets = await resetsOf(records, network)
  if (resets.some((known) => supersedes(known, reset))) return []
  // Refused rather than ignored: a server that does wait for it sends it again, with a later timestamp.
  if (await isOvertaken(records, network, reset))
    throw new ReceiveError("EXPIRED", `this reset of network ${network} is older than matches that it would undo`)
  records.set("resets", network, [...resets, reset])
  return [{ type: "reset", network, after: reset.after }]
}

export const changesOf = async (records: Records, delivery: Delivery): Promise<Array<Change>> => {
  if (delivery.type === "retracted") return retract(records, delivery.matchId, delivery.life)
  if (delivery.type === "reset") return applyReset(records, delivery.network, delivery.reset)
  const changes: Array<Change> = []
  for (const member of delivery.members) changes.push(...(await apply(records, member, delivery.origin)))
  return changes
}
