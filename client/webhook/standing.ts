/*
 * Records which matches stand, and decides which of them the caller holds. It holds every match without a payment, and
 * one match of each payment. The payment's other matches are spares, one of which takes over if that match is undone.
 */
import { type Change, type Cursor, isAfter, type Match } from "../change.ts"
import type { Member, Retraction } from "./delivery.ts"
import type { Records, Standing } from "./store.ts"

/** The highest life of a match that was seen, or 0. */
export const lifeOf = async (records: Records, id: string) => (await records.get("match", id))?.life ?? 0

export const resetsOf = async (records: Records, network: string) => (await records.get("resets", network)) ?? []

/** Where a match stands, or null if it does not. A store cannot be searched, so resets take effect here. */
export const standingOf = async (records: Records, id: string): Promise<Standing | null> => {
  const applied = (await records.get("match", id))?.applied
  if (applied === undefined) return null
  const later = (await resetsOf(records, applied.network)).slice(applied.resets)
  return later.some(({ after }) => isAfter(applied.cursor, after)) ? null : applied
}

const overlapCount = async (records: Records, network: string) => (await records.get("overlaps", network))?.count ?? 0

/** Lists a payment for the resets of its held match's network, if one of these spares could survive such a reset. */
const noteOverlap = async (records: Records, payment: string, held: Standing, spares: ReadonlyArray<Match>) => {
  const { network, cursor } = held
  if (spares.every((spare) => spare.network === network && !isAfter(cursor, spare.cursor))) return
  const count = await overlapCount(records, network)
  const last = await records.get("overlap", `${count}:${network}`)
  const highest = last !== undefined && isAfter(last.highest, cursor) ? last.highest : cursor
  records.set("overlap", `${count + 1}:${network}`, { payment, highest })
  records.set("overlaps", network, { count: count + 1 })
}

/**
 * Updates a payment after one of its matches has begun or ceased to stand, and applies a match if the caller holds none.
 *
 * @param added the match that has just begun to stand. What the record says about its id is of an earlier life.
 */
const settle = async (records: Records, payment: string, added?: Match): Promise<Array<Change>> => {
  const reportOf = async (id: string | undefined) => {
    const standing = id === undefined || id === added?.id ? null : await standingOf(records, id)
    return standing?.payment === payment ? standing : null
  }
  const known = await records.get("payment", payment)
  const spares: Array<Match> = []
  for (const spare of known?.spares ?? []) if (await reportOf(spare.id)) spares.push(spare)
  if (added !== undefined) spares.push(added)
  const held = await reportOf(known?.held)
  if (held !== null) {
    records.set("payment", payment, { held: known?.held, spares })
    if (added !== undefined) await noteOverlap(records, payment, held, [added])
    return []
  }
  const match = spares.shift()
  records.set("payment", payment, { held: match?.id, spares })
  if (match === undefined) return []
  await noteOverlap(records, payment, (await standingOf(records, match.id))!, spares)
  return [{ type: "apply", match }]
}

/** Stores a match as standing in this life, and adds the database that has sent it. */
export const record = (records: Records, { match, life, database, timestamp }: Member, standing: Standing): void => {
  const databases = [...new Set([standing.databases ?? [], database ?? []].flat())]
  const { id, payment_id: payment } = match
  records.set("match", id, {
    life,
    applied: payment === undefined ? standing : { ...standing, payment, databases, timestamp },
  })
}

/** Records that a match stands, and applies it unless the caller holds another match of its payment. */
export const begin = async (records: Records, member: Member): Promise<Array<Change>> => {
  const { match } = member
  const { network, cursor, payment_id: payment } = match
  record(records, member, { network, cursor, resets: (await resetsOf(records, network)).length })
  return payment === undefined ? [{ type: "apply", match }] : settle(records, payment, match)
}

/** Records that a match does not stand. If the caller holds it, it is reverted, and a spare is applied in its place. */
export const end = async (records: Records, matchId: string, life: number): Promise<Array<Change>> => {
  const standing = await standingOf(records, matchId)
  records.set("match", matchId, { life })
  if (standing === null) return []
  const revert: Change = { type: "revert", matchId }
  if (standing.payment === undefined) return [revert]
  const wasHeld = (await records.get("payment", standing.payment))?.held === matchId
  return [...(wasHeld ? [revert] : []), ...(await settle(records, standing.payment))]
}

/**
 * Finds the matches that a retraction ends. The held one comes last, so that none of the others takes its place first.
 *
 * A deleted network and a replaced database retract nothing, so their matches would keep an orphaned payment credited. For
 * example, `eth` reports a payment and is renamed to `mainnet`, which reports it again. After a fork, only the match of
 * `mainnet` is retracted, and that of `eth` ends with it.
 *
 * A late request of the old network must end no match of the new one, which it does not name either. So a match that arrived
 * after the retracted one ends only if it was sent before the retraction, which proves that its network was deleted.
 */
export const endedBy = async (records: Records, retraction: Retraction) => {
  const { matchId, life, database, payment, networks, timestamp = 0 } = retraction
  if (database === undefined || payment === undefined || networks === undefined) return [matchId]
  const isNews = life > (await lifeOf(records, matchId)) || (await standingOf(records, matchId)) !== null
  const known = await records.get("payment", payment)
  if (!isNews || known?.held === undefined) return [matchId]
  const abandoned: Array<string> = []
  const arrived = [known.held, ...known.spares.map((spare) => spare.id)]
  const ownPlace = arrived.indexOf(matchId)
  for (const [place, id] of arrived.entries()) {
    const other = id === matchId ? null : await standingOf(records, id)
    // A stored match may name no database, and nothing then proves that it was abandoned.
    if (other?.payment !== payment || !other.databases?.length) continue
    // If the retracted match never arrived, only the times of sending give an order.
    const isEarlier = ownPlace === -1 ? other.timestamp! <= timestamp : place < ownPlace
    const isDeleted = !networks.includes(other.network)
    const isReplaced = !other.databases.includes(database)
    if (isEarlier ? isDeleted || isReplaced : isDeleted && !isReplaced && other.timestamp! < timestamp)
      abandoned.unshift(id)
  }
  return known.held === matchId ? [...abandoned, matchId] : [matchId, ...abandoned]
}

/** Applies a surviving match of each payment whose held match a reset has just undone. */
export const applySurvivors = async (records: Records, network: string, after: Cursor): Promise<Array<Change>> => {
  const changes: Array<Change> = []
  for (let number = await overlapCount(records, network); ; number--) {
    const overlap = await records.get("overlap", `${number}:${network}`)
    if (overlap === undefined || !isAfter(overlap.highest, after)) return changes.toReversed()
    changes.push(...(await settle(records, overlap.payment)))
  }
}
