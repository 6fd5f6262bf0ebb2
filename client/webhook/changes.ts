/*
 * Decides what a delivery changes for a receiver. Requests can be repeated or overtake each other, and the server's
 * database can be restored from a backup, but the receiver must apply each match once, and revert only what it has
 * applied.
 *
 * A match has a life, a number that rises when the match returns after a retraction. The records keep the latest life
 * of each match, and a match or retraction of an earlier one changes nothing. A restored database has a new generation,
 * and sends a reset, which undoes the matches after a cursor. Late matches of the lost database are then dropped.
 *
 * For example, a match arrives with life 1 and is applied. A reorg retracts it, which gives a revert. A late repeat of
 * life 1 changes nothing. When the transaction is mined again and the match arrives with life 2, it is applied again.
 *
 * docs/reference/protocols.md states the same rules for other languages.
 */
import { type Change, isAfter, type Match } from "../change.ts"
import type { Delivery, Member, RequestOrigin, Reset, Retraction } from "./delivery.ts"
import { ReceiveError } from "./error.ts"
import { applySurvivors, begin, end, endedBy, lifeOf, record, resetsOf, standingOf } from "./standing.ts"
import type { Records, Standing } from "./store.ts"
import { TOLERANCE_SECONDS } from "./verify.ts"

const retract = async (records: Records, retraction: Retraction): Promise<Array<Change>> => {
  const { matchId, life } = retraction
  if (life < (await lifeOf(records, matchId))) return []
  const isInherited = await records.isInherited(matchId)
  // A retraction that has overtaken its match looks the same, and a revert of that would take away what was never counted.
  if (isInherited === null) {
    console.warn(
      `blockwatcher: match ${matchId} is retracted, but the store has never seen it. That is normal if it was still queued. If earlier code counted it, undo it yourself, and give receive the option holds. If there was no earlier code, holds: () => false ends this warning.`,
    )
  }
  const changes: Array<Change> = []
  // The lives of the other matches were not retracted, and the new database may still send them.
  for (const id of await endedBy(records, retraction))
    changes.push(...(await end(records, id, id === matchId ? life : (await lifeOf(records, id)) - 1)))
  return isInherited ? [{ type: "revert", matchId }, ...changes] : changes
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
  return known?.resolution === undefined ? [] : retract(records, { matchId: known.resolution, life: generation })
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

/**
 * Handles a life that is sent again. A new database may do that, and may name a payment that the match had lacked. The match
 * is then reverted if another one has credited that payment meanwhile.
 */
const repeat = async (records: Records, member: Member): Promise<Array<Change>> => {
  const { match } = member
  const standing = match.payment_id === undefined ? null : await standingOf(records, match.id)
  if (standing === null) return []
  if (standing.payment === match.payment_id) record(records, member, standing)
  if (standing.payment !== undefined) return []
  const applied = await begin(records, { ...member, match: { ...match, cursor: standing.cursor } })
  return applied.length === 0 ? [{ type: "revert", matchId: match.id }] : []
}

/** Whether a new life tells the caller nothing. It needs the current cursor for resets, and may have closed an alert. */
const isUnchanged = ({ cursor, payment }: Standing, match: Match): boolean =>
  match.alert === undefined &&
  match.payment_id === payment &&
  !isAfter(cursor, match.cursor) &&
  !isAfter(match.cursor, cursor)

const apply = async (records: Records, member: Member, origin: RequestOrigin): Promise<Array<Change>> => {
  const { match, life } = member
  const known = await lifeOf(records, match.id)
  if (life === known) return repeat(records, member)
  if (life < known || (await isFromLostDatabase(records, member, origin.timestamp))) return []
  await trackProgress(records, member, origin)
  const standing = await standingOf(records, match.id)
  if (standing !== null && isUnchanged(standing, match)) {
    record(records, member, standing)
    return []
  }
  const undone: Array<Change> = (await records.isInherited(match.id))
    ? [{ type: "revert", matchId: match.id }]
    : await end(records, match.id, life)
  return [...(await trackAlert(records, member, origin)), ...undone, ...(await begin(records, member))]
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
  return [{ type: "reset", network, after: reset.after }, ...(await applySurvivors(records, network, reset.after))]
}

export const changesOf = async (records: Records, delivery: Delivery): Promise<Array<Change>> => {
  if (delivery.type === "retracted") return retract(records, delivery)
  if (delivery.type === "reset") return applyReset(records, delivery.network, delivery.reset)
  const changes: Array<Change> = []
  for (const member of delivery.members) changes.push(...(await apply(records, member, delivery.origin)))
  return changes
}
