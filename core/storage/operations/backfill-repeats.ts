/*
 * Repeats what the sinks of a backfill with `again` have already got, for a receiver that has lost it. The repeats come
 * from the stored rows alone: first the retractions, then the standing matches. The backfill then reads the chain as any
 * other does, and sends what the sinks lack.
 *
 * Invariants:
 * - A repeat is a further delivery of the same life. The earlier delivery stays, so a rollback still retracts the match,
 *   even if the repeat was never attempted.
 * - The retractions of blocks before the range are repeated too. A fork may have moved a payment from block 276 to 278, and
 *   a range from 278 would otherwise leave the receiver with both.
 * - A retraction is never repeated if its match has returned, or may have, because a receiver undoes by the match's id.
 * - A delivery that is on its way is not repeated. Neither is a dead letter, which is reported.
 * - Each page is stored with the place where the next one begins, so a crash neither skips nor doubles one.
 */
import { Struct } from "effect"
import { type Cursor, compareCursors, isAfter } from "../../model/cursor.ts"
import { overlap } from "../../model/ranges.ts"
import type { Emission } from "../../rules/gates/emission.ts"
import { bulk, type NewRetraction } from "../bulk.ts"
import { columnsOf, computed, cursorIn, rowOf, type RowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { cursorOf } from "../network-row.ts"
import type { Queries, Writes } from "../queries.ts"
import { indexedBy, sql, unindexed } from "../sql.ts"
import { readdressed, storedLives, toEmissions } from "./backfill-recipients.ts"
import { type DeliveryRow, readUndelivered } from "./deliveries.ts"
import type { MatchPlace } from "./lookups.ts"
import { MAY_MISS_LATER_LIFE } from "./match-search.ts"
import { readPrunedHistory } from "./pruned-ranges.ts"
import { isOnItsWay, type Recipient, recipientsOf } from "./recipients.ts"
import type { Backfill, RepeatProgress } from "./rereads.ts"
import type { Obstacle, WithheldMatch } from "./withheld-matches.ts"

const m = columnsOf(MatchEntity, "m")
const STORED_LIFE = rowOf({
  ...Struct.pick(m, ["pk", "id", "life", "monitor", "revision", "emission", "keptPrimary", "keptSecondary"]),
  cursor: cursorIn(m),
  time: m.eventTime,
  isRetracted: m.ended.map(Boolean),
  mayMissLaterLife: computed<number>(`CAST(m.ended = 1 AND ${MAY_MISS_LATER_LIFE} AS integer)`).map(Boolean),
})

type StoredLife = RowOf<typeof STORED_LIFE>

export const backfillRepeatSql = {
  livesAfter: sql`SELECT ${STORED_LIFE} FROM matches m ${indexedBy("matches_identity")}
    WHERE m.network = $1 AND (m.primary_pos, m.secondary_pos, m.id, m.life) > ($2, $3, $4, $5) AND m.primary_pos <= $6
    ORDER BY m.primary_pos, m.secondary_pos, m.id, m.life LIMIT $7`,
  membersOfEmission: sql`SELECT ${STORED_LIFE} FROM matches m ${indexedBy("matches_kept")}
    WHERE m.network = $1 AND m.kept_primary = $2 AND m.kept_secondary = $3 AND ${unindexed("m.emission")} = $4`,
}

/** What one page adds to a backfill. */
export interface RepeatedPage {
  readonly progress: RepeatProgress
  /** The repeated matches, which the caller stores. */
  readonly emissions: ReadonlyArray<Emission>
  /** The repeated retractions, which are stored. */
  readonly retractions: ReadonlyArray<DeliveryRow>
  readonly withheld: ReadonlyArray<WithheldMatch>
}

/** The cursor under which the deliveries of a match are stored: its own, or that of its emission's newest member. */
const keptAt = ({ cursor, keptPrimary, keptSecondary }: StoredLife): Cursor =>
  cursorOf(keptPrimary, keptSecondary) ?? cursor

const recipientsOfLives = (network: string, lives: ReadonlyArray<StoredLife>) =>
  recipientsOf(
    network,
    lives.map((life) => ({ pk: life.pk, keptAt: keptAt(life).primary })),
  )

const isDelivered = ({ state }: Recipient): boolean => state === "delivered"

const isDead = ({ state }: Recipient): boolean => state === "dead"

/** The obstacles that an operator can remove. Before the range only these are reported, or an old one would fail every run. */
const REMOVABLE: ReadonlySet<Obstacle> = new Set(["deadRetraction", "returningMatch"])

/** Adds a further retraction of each of these lives for the sinks that have had one, unless the match has returned. */
function* repeatRetractions({ network, sinks, from }: Backfill, lives: ReadonlyArray<StoredLife>, now: number) {
  const recipients = yield* recipientsOfLives(network, lives)
  const newestLives = yield* storedLives(network, lives)
  const added: Array<NewRetraction> = []
  const withheld: Array<WithheldMatch> = []

  const obstacleOf = (life: StoredLife, sink: string, retractions: ReadonlyArray<Recipient>): Obstacle | null => {
    const newest = newestLives.get(life.id)!
    if (newest.isCanonical) {
      // If the returned match is cancelled before its first attempt, nothing retracts the life that the receiver holds.
      const hasReturned = newest.recipients.some((one) => one.sink === sink && isDelivered(one))
      return hasReturned ? "returnedMatch" : "returningMatch"
    }
    if (retractions.some(isDead)) return "deadRetraction"
    return life.mayMissLaterLife ? "prunedRetraction" : null
  }

  for (const life of lives) {
    for (const sink of sinks) {
      const retractions = recipients(life.pk).filter((one) => one.sink === sink && one.kind === "retracted")
      if (retractions.length === 0 || retractions.some(isOnItsWay)) continue
      const reason = obstacleOf(life, sink, retractions)
      if (reason === null) added.push({ sink, pk: life.pk, cursor: keptAt(life), state: "pending" })
      else if (life.cursor.primary >= from || REMOVABLE.has(reason))
        withheld.push({ id: life.id, block: life.cursor.primary, sink, reason })
    }
  }
  if (added.length === 0) return { retractions: [], withheld }

  yield* bulk("addRetractions", added, now)
  const withAdded = yield* recipientsOfLives(network, lives)
  const rows = lives.flatMap(({ pk }) => withAdded(pk).slice(recipients(pk).length))
  const retractions: Array<DeliveryRow> = []
  for (const [sink, ofSink] of Map.groupBy(rows, (row) => row.sink)) {
    const seqs = ofSink.map(({ seq }) => seq)
    retractions.push(...(yield* readUndelivered(network, sink, seqs)))
  }
  return { retractions: retractions.toSorted((a, b) => a.seq - b.seq), withheld }
}

/**
 * Groups standing matches into their emissions. An emission belongs to the page of its newest member, and has its members
 * in their first order, so that its digest keeps its delivery id.
 */
function* emissionsAmong(network: string, lives: ReadonlyArray<StoredLife>): Queries<Array<ReadonlyArray<StoredLife>>> {
  const emissions = new Map<string, ReadonlyArray<StoredLife>>()
  for (const life of lives) {
    const { id, emission, cursor } = life
    if (emission === null) emissions.set(id, [life])
    else if (compareCursors(cursor, keptAt(life)) === 0 && !emissions.has(emission)) {
      const { primary, secondary } = cursor
      const members = yield* STORED_LIFE.all(backfillRepeatSql.membersOfEmission, network, primary, secondary, emission)
      emissions.set(emission, members.filter(({ isRetracted }) => !isRetracted).toSorted(byCommit))
    }
  }
  return [...emissions.values()]
}

const byCommit = (a: StoredLife, b: StoredLife): number => a.pk - b.pk

/** Addresses each of these standing matches to the sinks that have got it. */
function* repeatMatches({ network, sinks }: Backfill, lives: ReadonlyArray<StoredLife>) {
  const groups = yield* emissionsAmong(network, lives)
  const newestLives = yield* storedLives(network, groups.flat())
  const withheld: Array<WithheldMatch> = []

  const address = ({ id, monitor, revision, cursor, time }: StoredLife) => {
    const stored = newestLives.get(id)!
    const holders = sinks.filter((sink) => {
      const deliveries = stored.recipients.filter((one) => one.sink === sink)
      if (!deliveries.some(isDelivered) || deliveries.some(isOnItsWay)) return false
      if (!deliveries.some(isDead)) return true
      withheld.push({ id, block: cursor.primary, sink, reason: "deadLetter" })
      return false
    })
    const match = { id, monitor, revision, cursor, time, payload: stored.payload, sinks: holders }
    return holders.length === 0 ? [] : [readdressed(match, stored)]
  }

  return { emissions: groups.flatMap((members) => toEmissions(members.flatMap(address))), withheld }
}

/** Finds where pruning has removed what the sinks may have got. The running backfill keeps the rest from being pruned. */
function* prunedOf({ network, monitor, sinks, from }: Backfill, to: number): Queries<ReadonlyArray<WithheldMatch>> {
  const pruned = yield* readPrunedHistory(network, monitor)
  return sinks.flatMap((sink) =>
    (["prunedRetraction", "prunedMatch"] as const).flatMap((reason) => {
      const lost = overlap(reason === "prunedMatch" ? pruned.ofSink(sink) : pruned.retracted, { from, to })
      return lost === null ? [] : [{ id: "", block: lost.from, sink, reason }]
    }),
  )
}

const startOf = (primary: number): MatchPlace => ({ cursor: { primary, secondary: -1 }, id: "", life: 0 })

/**
 * Repeats the deliveries of the next `limit` stored lives. The lives of all monitors count, which bounds its time.
 *
 * @param end where the backfill ends. Retractions are repeated up to the requested last block instead, or without a bound:
 * a rollback may have lowered `end` below a match that was retracted before.
 */
export function* repeatPage(job: Backfill, end: Cursor, limit: number, now: number): Writes<RepeatedPage> {
  const before = job.repeats ?? { stage: "retractions", after: startOf(0), retractions: 0 }
  if (before.stage === "done") return { progress: before, emissions: [], retractions: [], withheld: [] }
  const requestedEnd = job.request?.to ?? Number.MAX_SAFE_INTEGER
  const { cursor, id, life } = before.after
  const last = before.stage === "retractions" ? requestedEnd : end.primary
  const place = [cursor.primary, cursor.secondary, id, life]
  const page = yield* STORED_LIFE.all(backfillRepeatSql.livesAfter, job.network, ...place, last, limit)
  const lives = page.filter(({ monitor }) => monitor === job.monitor)
  const after = page.length < limit ? null : Struct.pick(page.at(-1)!, ["cursor", "id", "life"])

  if (before.stage === "matches") {
    const standing = lives.filter((one) => !one.isRetracted && !isAfter(one.cursor, end))
    const progress: RepeatProgress = after === null ? { ...before, stage: "done" } : { ...before, after }
    return { progress, retractions: [], ...(yield* repeatMatches(job, standing)) }
  }
  const pruned = job.repeats === undefined ? yield* prunedOf(job, requestedEnd) : []
  const retracted = lives.filter(({ isRetracted }) => isRetracted)
  const { retractions, withheld } = yield* repeatRetractions(job, retracted, now)
  const progress: RepeatProgress = {
    stage: after === null ? "matches" : "retractions",
    after: after ?? startOf(job.from),
    retractions: before.retractions + retractions.length,
  }
  return { progress, emissions: [], retractions, withheld: [...pruned, ...withheld] }
}
