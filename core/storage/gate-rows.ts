import type { EntityManager } from "@mikro-orm/core"
import { setImmediate } from "node:timers/promises"
import type { GateHit } from "../rules/gates/evaluation.ts"
import { type Columns, columnsOf, cursorIn, rowOf } from "./columns.ts"
import { GateHitEntity } from "./entities/rows.ts"

/**
 * The columns of a stored hit.
 * @param alias the name of `gate_hits` in the statement, if it has one
 */
export const hitIn = (alias?: string): Columns<GateHit> => {
  const h = columnsOf(GateHitEntity, alias)
  return rowOf({
    pk: h.pk,
    id: h.id,
    cursor: cursorIn(h),
    time: h.eventTime,
    amount: h.amount.map((amount) => (amount === null ? undefined : BigInt(amount))),
    value: h.distinctValue.map((value) => value ?? undefined),
  })
}

export const HIT = hitIn()

/** Rows per statement. On SQLite, a statement blocks everything else. */
const CHUNK = 1000

/** The revision that marks hits of an earlier revision of their monitor. It sorts first in the index. */
const NONE = ""

/** Processes a monitor's hits in chunks. After `take`, the hits must no longer match the query. */
const inChunks = async (
  em: EntityManager,
  found: { readonly monitor: string; readonly revision?: { readonly $gt: string } },
  take: (hits: ReadonlyArray<{ readonly pk: number; readonly consumed: number }>) => Promise<unknown>,
): Promise<void> => {
  while (true) {
    const hits = await em.find(GateHitEntity, found, {
      fields: ["pk", "consumed"],
      limit: CHUNK,
      disableIdentityMap: true,
    })
    await take(hits)
    if (hits.length < CHUNK) return
    await setImmediate()
  }
}

const pks = (hits: ReadonlyArray<{ readonly pk: number }>) => ({ pk: { $in: hits.map(({ pk }) => pk) } })

/** Removes all hits of a deleted monitor. */
export const removeHits = (em: EntityManager, monitor: string): Promise<void> =>
  inChunks(em, { monitor }, (hits) => em.nativeDelete(GateHitEntity, pks(hits)))

/**
 * Resets a monitor's gate. Held hits are removed. Hits that were consumed or opened a window stop counting, even if the
 * old revision is restored. Their rows stay as long as a reorg may retract their emission.
 */
export const dropHits = (em: EntityManager, monitor: string): Promise<void> =>
  inChunks(em, { monitor, revision: { $gt: NONE } }, async (hits) => {
    await em.nativeDelete(GateHitEntity, pks(hits.filter(({ consumed }) => consumed === 0)))
    await em.nativeUpdate(GateHitEntity, pks(hits.filter(({ consumed }) => consumed !== 0)), { revision: NONE })
  })
