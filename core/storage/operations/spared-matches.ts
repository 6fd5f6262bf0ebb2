/*
 * A network's monitors share the feed's retention, so a noisy one would push out a critical match that nobody has seen.
 * Such a match leaves the feed like any other, but pruning spares it, and notes its position for searches.
 */
import type { GradedMatch } from "../../model/former-revision.ts"
import { all, type Queries, run } from "../queries.ts"
import { anyOf, indexedBy, insertedRows, sql } from "../sql.ts"
import { attentionOf, needsAcknowledgement } from "./acknowledgements.ts"

/**
 * How many of its oldest spared matches a monitor keeps, and how many of its newest. A match is spared from pruning
 * while it is critical and unacknowledged. The oldest show how a flood began.
 */
const SPARED_AT_EACH_END = 100

/**
 * How long a match stays spared after its acknowledgement, so that it does not vanish under the hands of that person.
 * One that is acknowledged on Monday at 09:00 stays at least until Tuesday at 09:00.
 */
const SPARED_AFTER_ACKNOWLEDGEMENT_MS = 24 * 60 * 60 * 1000

export type IsCritical = (monitor: string, match: GradedMatch) => boolean

export const sparedSql = {
  spare: sql`INSERT INTO spared_matches (network, match_pk, monitor, position) ${insertedRows("bigint", "text", "bigint")}`,
  sparedOfMonitor: sql`SELECT s.match_pk,
      (SELECT CAST(m.acknowledgement IS NULL AND m.ended = 0 AS integer) FROM matches m WHERE m.pk = s.match_pk)
    FROM spared_matches s ${indexedBy("spared_matches_monitor")} WHERE s.monitor = $2 AND s.network = $1 ORDER BY s.position`,
  sparedAmong: sql`SELECT match_pk FROM spared_matches WHERE match_pk ${anyOf("$1")}`,
  releaseSpared: sql`DELETE FROM spared_matches WHERE match_pk ${anyOf("$1")}`,
}

/** The matches beyond a monitor's bound. Those that wait for nobody go first. */
function* surplusOf(network: string, monitor: string): Queries<ReadonlyArray<number>> {
  const rows = yield* all<[pk: number, waits: 0 | 1]>(sparedSql.sparedOfMonitor, network, monitor)
  const { 0: settled = [], 1: waiting = [] } = Object.groupBy(rows, ([, waits]) => waits)
  const surplus = Math.max(0, rows.length - 2 * SPARED_AT_EACH_END)
  return [...settled, ...waiting.slice(SPARED_AT_EACH_END)].slice(0, surplus).map(([pk]) => pk)
}

/**
 * Keeps from pruning those of the matches that leave the feed which are critical and still need an acknowledgement.
 * Returns the keys of the matches that are no longer spared because their monitor has too many.
 */
export function* spare(
  network: string,
  trimmed: ReadonlyArray<GradedMatch & { readonly position: number | null }>,
  isCritical: IsCritical,
): Queries<ReadonlyArray<number>> {
  const positions = new Map(
    trimmed.filter((one) => isCritical(one.monitor, one)).map(({ pk, position }) => [pk, position]),
  )
  const spared = (yield* attentionOf([...positions.keys()])).filter(needsAcknowledgement)
  const pks = spared.map(({ pk }) => pk)
  const monitors = spared.map(({ monitor }) => monitor)
  yield* run(
    sparedSql.spare,
    network,
    pks,
    monitors,
    pks.map((pk) => positions.get(pk)!),
  )
  const surplus: Array<number> = []
  for (const monitor of new Set(monitors)) surplus.push(...(yield* surplusOf(network, monitor)))
  yield* run(sparedSql.releaseSpared, surplus)
  return surplus
}

/** Stops sparing those of these matches that no longer need it. */
export function* releaseSpared(pks: ReadonlyArray<number>, isCritical: IsCritical, now: number): Queries<void> {
  const spared = yield* attentionOf((yield* all<[number]>(sparedSql.sparedAmong, pks)).flat())
  const over = spared.filter(
    ({ isRetracted, acknowledgement, ...match }) =>
      isRetracted ||
      !isCritical(match.monitor, match) ||
      now - (acknowledgement?.at ?? now) >= SPARED_AFTER_ACKNOWLEDGEMENT_MS,
  )
  yield* run(
    sparedSql.releaseSpared,
    over.map(({ pk }) => pk),
  )
}
