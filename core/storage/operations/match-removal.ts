/* A match and its deliveries are removed together, so the deliveries of a stored match show who has it. */
import type { MonitorDefinition } from "../../model/resource.ts"
import { gateFieldsOf } from "../../model/sink-event.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import { columnsOf, computed, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import type { NetworkRow } from "../network-row.ts"
import { all, type Queries, run } from "../queries.ts"
import { anyOf, sql } from "../sql.ts"
import { HAS_ALERT } from "./acknowledgements.ts"
import { alertSql } from "./alerts.ts"
import { acknowledgeAlert } from "./open-alerts.ts"
import { notePruned } from "./pruned-ranges.ts"
import { isUnseen, mayHaveArrived, recipientsOf } from "./recipients.ts"
import type { Reread } from "./rereads.ts"

const m = columnsOf(MatchEntity, "m")
const PLACE = rowOf({
  pk: m.pk,
  id: m.id,
  monitor: m.monitor,
  primary: m.primaryPos,
  keptAt: computed<number>("coalesce(m.kept_primary, m.primary_pos)"),
  isRetracted: m.ended.map(Boolean),
  effective: computed<number | null>("(SELECT o.effective_primary FROM monitors o WHERE o.id = m.monitor)"),
  acknowledgement: m.acknowledgement,
  acknowledgedAlert: computed<string>(
    `CASE WHEN m.acknowledgement IS NOT NULL AND m.ended = 0 AND ${HAS_ALERT} THEN m.payload ELSE '' END`,
  ).map((payload) => gateFieldsOf(payload).alert),
})

/** A feed item, a note that it is spared, or an event that refers to the match `m`. */
const REFERENCE = `coalesce(m.position, m.ended_position,
  (SELECT s.position FROM spared_matches s WHERE s.match_pk = m.pk),
  (SELECT e.seq FROM blockwatcher_events e WHERE e.match_id = m.id AND e.life = m.life LIMIT 1))`

export const matchRemovalSql = {
  unreferencedMatches: sql`SELECT ${PLACE} FROM matches m WHERE m.pk ${anyOf("$1")} AND ${REFERENCE} IS NULL`,
  deleteDeliveries: sql`DELETE FROM deliveries WHERE seq ${anyOf("$1")}`,
  deleteMatches: sql`DELETE FROM matches WHERE pk ${anyOf("$1")}`,
}

const FINISHED = new Set(["delivered", "cancelled", "discarded", "silenced"])

/** By monitor: the primaries whose matches show a running backfill who has them. */
function* neededByBackfills(jobs: ReadonlyArray<Reread>): Queries<ReadonlyMap<string, PrimaryRange>> {
  const needed = new Map<string, PrimaryRange>()
  for (const { network, monitor, revision, from, next, to } of jobs.filter(({ recheck }) => recheck === null)) {
    const [stored] = yield* all<[definition: string]>(alertSql.monitor, network, monitor, revision)
    // A gate may hold a match that the backfill has passed, and emit it later.
    const isGated = stored !== undefined && (JSON.parse(stored[0]) as MonitorDefinition).gate != null
    needed.set(monitor, { from: isGated ? from : next, to: to?.primary ?? Infinity })
  }
  return needed
}

/** Removes the matches that nothing needs any more, and notes which sinks had them. */
export class MatchRemoval {
  readonly #network: NetworkRow
  readonly #jobs: ReadonlyArray<Reread>
  readonly #bound: number

  /** @param bound the first primary of the journal */
  constructor(network: NetworkRow, jobs: ReadonlyArray<Reread>, bound: number) {
    this.#network = network
    this.#jobs = jobs
    this.#bound = bound
  }

  /** Removes those of these matches that nothing needs, and returns their keys. */
  *among(pks: ReadonlyArray<number>): Queries<ReadonlySet<number>> {
    if (pks.length === 0) return new Set()
    const { id } = this.#network
    const needed = yield* neededByBackfills(this.#jobs)
    const places = yield* PLACE.all(matchRemovalSql.unreferencedMatches, pks)
    const expired = places.filter(({ monitor, primary, keptAt }) => {
      const range = needed.get(monitor)
      if (keptAt >= this.#bound) return false
      return range === undefined || keptAt < range.from || primary > range.to
    })
    const recipients = yield* recipientsOf(id, expired)
    const over = expired.filter(({ pk }) => recipients(pk).every(({ state }) => FINISHED.has(state)))
    const noted = over.map((match) => {
      const own = recipients(match.pk)
      const retracted = new Set(
        own.flatMap(({ kind, state, sink }) => (kind === "retracted" && state === "delivered" ? sink : [])),
      )
      const holders = isUnseen(own) ? [] : own.filter((one) => mayHaveArrived(one) && !retracted.has(one.sink))
      return { ...match, sinks: holders.map(({ sink }) => sink) }
    })
    yield* notePruned(id, noted)
    // An open alert outlasts its firing match.
    for (const { id: match, acknowledgedAlert: alert, acknowledgement } of over)
      if (alert !== undefined) yield* acknowledgeAlert(alert.id, match, acknowledgement!)
    const removed = over.map(({ pk }) => pk)
    const seqs = removed.flatMap(recipients).map(({ seq }) => seq)
    yield* run(matchRemovalSql.deleteDeliveries, seqs)
    if ((yield* run(matchRemovalSql.deleteMatches, removed)) > 0) this.#network.sweep(this.#bound)
    return new Set(removed)
  }
}
