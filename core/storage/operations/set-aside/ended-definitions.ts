/*
 * Keeps the definition of a payment monitor that is edited or deleted, so that the network can still read with it the blocks
 * that were mined before the change (runtime/network/ended-definitions.ts). A row outlasts that read, because a rollback
 * removes the dead letters that it has led to, and they must be found again.
 */
import type { EntityManager } from "@mikro-orm/core"
import { MAX_SECONDARY } from "../../../model/cursor.ts"
import type { MonitorDefinition } from "../../../model/resource.ts"
import { columnsOf, rowOf } from "../../columns.ts"
import { MonitorEntity } from "../../entities/resources.ts"
import { EndedDefinitionEntity } from "../../entities/set-aside.ts"
import { execute } from "../../orm.ts"
import { type Queries, run } from "../../queries.ts"
import { sql } from "../../sql.ts"
import type { EndingDefinition } from "../../stored.ts"
import { progressOf } from "../resources.ts"

/** How many primaries an ended definition takes on at a time, if it does not know how many were mined before its end. */
export const ENDED_STEP = 1000

export interface EndedDefinition extends Omit<EndingDefinition, "firstWaiting"> {
  readonly number: number
  /** The time of the change, in ms. */
  readonly changedAt: number
  /** The first primary that is still to be read, or `finishedAt(head)`. */
  readonly next: number
  /** The last primary that may have been mined before the change, or null until the network has found it. */
  readonly head: number | null
}

/** The value of `next` once the block after the head has proven to be later than the change, so that the head is final. */
export const finishedAt = (head: number): number => head + 2

/** Whether blocks from before the change may still be unread. */
export const hasUnreadBlocks = ({ next, head }: EndedDefinition): boolean => head === null || next <= head

const e = columnsOf(EndedDefinitionEntity)
export const ENDED = rowOf({
  number: e.number,
  definition: e.definition.map((json): MonitorDefinition => JSON.parse(json)),
  revision: e.revision,
  ledgers: e.ledgers.map((json): ReadonlyArray<string> => JSON.parse(json)),
  recipientLists: e.recipientLists.map((json): ReadonlyArray<string> => JSON.parse(json)),
  changedAt: e.changedAt,
  next: e.next,
  head: e.head,
})

export const endedDefinitionSql = {
  endedDefinitions: sql`SELECT ${ENDED} FROM ended_definitions
    WHERE network = $1 AND (head IS NULL OR next_primary <= head + 1) ORDER BY number`,
  allEndedDefinitions: sql`SELECT ${ENDED} FROM ended_definitions WHERE network = $1 ORDER BY number`,
  advanceEndedDefinition: sql`UPDATE ended_definitions SET next_primary = $3, head = $4 WHERE network = $1 AND number = $2`,
  lowerEndedDefinitions: sql`UPDATE ended_definitions SET next_primary = $2 WHERE network = $1 AND next_primary > $2`,
  lowerSetsAsideFrom: sql`UPDATE pipelines SET sets_aside_from = $2 WHERE network = $1 AND sets_aside_from > $2`,
}

const KEEP = `INSERT INTO ended_definitions
    (network, number, definition, revision, ledgers, recipient_lists, changed_at, next_primary, head)
  SELECT p.network, 1 + coalesce((SELECT max(number) FROM ended_definitions WHERE network = p.network), 0), ?, ?, ?, ?,
    CAST(? AS bigint),
    coalesce(CAST(? AS bigint), p.minted_primary + CASE p.minted_secondary WHEN ${MAX_SECONDARY} THEN 1 ELSE 0 END),
    CASE WHEN p.minted_primary >= CAST(? AS bigint) THEN CAST(? AS bigint) END
  FROM pipelines p WHERE p.network = ? AND p.minted_primary IS NOT NULL`

/** The range that began when a monitor was disabled. Block 0 stands for a network that had not begun to read. */
const missedWhileDisabled = async (em: EntityManager, id: string) => {
  const row = await em.findOne(MonitorEntity, { id }, { disableIdentityMap: true })
  return row === null ? undefined : progressOf(row).skipped?.find(({ isOpen, from }) => isOpen === true && from > 0)
}

/**
 * Keeps a definition that a change ends, unless its network has not begun to read.
 *
 * A disabled monitor counts as ended when it was disabled, because its payments were unread from then on.
 * The head of that time is unknown, and may be months ago, so the read begins with one step.
 */
export const keepEndingDefinition = async (em: EntityManager, ending: EndingDefinition, now: number): Promise<void> => {
  const { definition, revision, ledgers, recipientLists, firstWaiting } = ending
  const missed = definition.enabled ? undefined : await missedWhileDisabled(em, definition.id)
  if (!definition.enabled && missed === undefined) return
  const afterStep = missed === undefined ? null : missed.from + ENDED_STEP - 1
  const kept = [JSON.stringify(definition), revision, JSON.stringify(ledgers), JSON.stringify(recipientLists)]
  const next = missed?.from ?? firstWaiting ?? null
  await execute(em, KEEP, ...kept, missed?.since ?? now, next, afterStep, afterStep, definition.network)
}

/**
 * Makes the ended definitions read again from a primary. That includes blocks which were read before they ended, because the
 * rollback has retracted their payments, and no current definition may select them. After a reorg, it also includes blocks
 * from before the upgrade, because the new ones are unread.
 */
export function* rollBackEndedDefinitions(network: string, next: number, isReorg: boolean): Queries<void> {
  if (isReorg) yield* run(endedDefinitionSql.lowerSetsAsideFrom, network, next)
  yield* run(endedDefinitionSql.lowerEndedDefinitions, network, next)
}
