/*
 * Keeps the definition of a payment monitor that is edited or deleted, so that the network can still read with it the blocks
 * that were mined before the change (runtime/network/ended-definitions.ts). A row outlasts that read, because a rollback
 * removes the dead letters that it has led to, and they must be found again.
 */
import type { EntityManager } from "@mikro-orm/core"
import { MAX_SECONDARY } from "../../../model/cursor.ts"
import type { MonitorDefinition } from "../../../model/resource.ts"
import { columnsOf, rowOf } from "../../columns.ts"
import { EndedDefinitionEntity } from "../../entities/set-aside.ts"
import { execute } from "../../orm.ts"
import { type Queries, run } from "../../queries.ts"
import { sql } from "../../sql.ts"

export interface EndingDefinition {
  readonly definition: MonitorDefinition
  /** The monitor's ledgers at the time. */
  readonly ledgers: ReadonlyArray<string>
}

export interface EndedDefinition extends EndingDefinition {
  readonly number: number
  /** The time of the change, in ms. */
  readonly changedAt: number
  /** The first primary that is still to be read. It is `head + 2` once the block after the head has proven to be later. */
  readonly next: number
  /** The last primary that may have been mined before the change, or null until the network has found it. */
  readonly head: number | null
}

/** Whether blocks from before the change may still be unread. */
export const hasUnreadBlocks = ({ next, head }: EndedDefinition): boolean => head === null || next <= head

const e = columnsOf(EndedDefinitionEntity)
const ENDED = rowOf({
  number: e.number,
  definition: e.definition.map((json): MonitorDefinition => JSON.parse(json)),
  ledgers: e.ledgers.map((json): ReadonlyArray<string> => JSON.parse(json)),
  changedAt: e.changedAt,
  next: e.next,
  head: e.head,
})

export const endedDefinitionSql = {
  endedDefinitions: sql`SELECT ${ENDED} FROM ended_definitions
    WHERE network = $1 AND (head IS NULL OR next_primary <= head + 1) ORDER BY number`,
  advanceEndedDefinition: sql`UPDATE ended_definitions SET next_primary = $3, head = $4 WHERE network = $1 AND number = $2`,
  lowerEndedDefinitions: sql`UPDATE ended_definitions SET next_primary = $2 WHERE network = $1 AND next_primary > $2`,
  lowerSetsAsideFrom: sql`UPDATE pipelines SET sets_aside_from = $2 WHERE network = $1 AND sets_aside_from > $2`,
}

const KEEP = `INSERT INTO ended_definitions (network, number, definition, ledgers, changed_at, next_primary)
  SELECT p.network, 1 + coalesce((SELECT max(number) FROM ended_definitions WHERE network = p.network), 0), ?, ?, CAST(? AS bigint),
    p.minted_primary + CASE p.minted_secondary WHEN ${MAX_SECONDARY} THEN 1 ELSE 0 END
  FROM pipelines p WHERE p.network = ? AND p.minted_primary IS NOT NULL`

/** Keeps a definition that a change ends, unless its network has not begun to read. */
export const keepEndingDefinition = (em: EntityManager, { definition, ledgers }: EndingDefinition, now: number) =>
  execute(em, KEEP, JSON.stringify(definition), JSON.stringify(ledgers), now, definition.network)

export const readEndedDefinitions = (network: string): Queries<ReadonlyArray<EndedDefinition>> =>
  ENDED.all(endedDefinitionSql.endedDefinitions, network)

/**
 * Makes the ended definitions read again from a primary. That includes blocks which were read before they ended, because the
 * rollback has retracted their payments, and no current definition may select them. After a reorg, it also includes blocks
 * from before the upgrade, because the new ones are unread.
 */
export function* rollBackEndedDefinitions(network: string, next: number, isReorg: boolean): Queries<void> {
  if (isReorg) yield* run(endedDefinitionSql.lowerSetsAsideFrom, network, next)
  yield* run(endedDefinitionSql.lowerEndedDefinitions, network, next)
}
