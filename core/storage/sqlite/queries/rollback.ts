import { Result } from "effect"
import { retractionIncomplete } from "../../retracting.ts"
import type { StorageError } from "../../error.ts"
import type { RolledBack } from "../../storage.ts"
import type { NetworkRow } from "../../network-row.ts"
import { makeCutGates } from "./cut-gates.ts"
import type { Native } from "../native.ts"
import { sql } from "./sql.ts"
import { makeInvalidationRead } from "./retract.ts"

/** Prepares the last step of a rollback. */
export const makeFinishRollback = (native: Native) => {
  const invalidation = makeInvalidationRead(native)
  const deleteAnchorsAfter = native.prepare(sql.deleteAnchorsAfter)
  const deleteRecordsAfter = native.prepare(sql.deleteRecordsAfter)
  const lowerEffective = native.prepare(sql.lowerEffective)
  const cutGates = makeCutGates(native)
  const deleteInvalidation = native.prepare(sql.deleteInvalidation)

  return (network: NetworkRow, journalDepth: number, now: number): Result.Result<RolledBack, StorageError> => {
    const recorded = invalidation(network.id)
    if (recorded === null) return Result.succeed({ to: network.minted, moved: false, gap: null })
    if (!recorded.retracted) return Result.fail(retractionIncomplete(network.id))
    const { from } = recorded
    const { target, ...result } = network.finishRollback(from, journalDepth, now)
    deleteAnchorsAfter.run(network.id, from.primary)
    deleteRecordsAfter.run(network.id, from.primary, from.secondary)
    lowerEffective.run(target.primary, target.secondary, network.id, target.primary, target.secondary)
    // Only hits that were found late, after the retraction steps, remain.
    cutGates(network.id, from, Number.MAX_SAFE_INTEGER)
    deleteInvalidation.run(network.id)
    return Result.succeed(result)
  }
}
