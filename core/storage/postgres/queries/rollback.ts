import { Effect, Exit } from "effect"
import { retractionIncomplete } from "../../retracting.ts"
import type { StorageError } from "../../error.ts"
import type { RolledBack } from "../../storage.ts"
import type { QueryFailed } from "../error.ts"
import { cutGates } from "./cut-gates.ts"
import type { Group } from "../group.ts"
import { sql } from "./sql.ts"
import { readInvalidation } from "./retract.ts"

/** The last step of a rollback. */
export const finishRollback = Effect.fnUntraced(function* (
  group: Group,
  journalDepth: number,
  now: number,
): Effect.fn.Return<Exit.Exit<RolledBack, StorageError>, QueryFailed> {
  const { session, network } = group
  const recorded = yield* readInvalidation(session, network.id)
  if (recorded === null) return Exit.succeed({ to: network.minted, moved: false, gap: null })
  if (!recorded.retracted) return Exit.fail(retractionIncomplete(network.id))
  const { from } = recorded
  const { target, ...result } = network.finishRollback(from, journalDepth, now)
  yield* session.run(sql.deleteAnchorsAfter, [network.id, from.primary])
  yield* session.run(sql.deleteRecordsAfter, [network.id, from.primary, from.secondary])
  yield* session.run(sql.lowerEffective, [network.id, target.primary, target.secondary])
  // Only hits that were found late, after the retraction steps, remain.
  yield* cutGates(group, from, Number.MAX_SAFE_INTEGER)
  yield* session.run(sql.deleteInvalidation, [network.id])
  return Exit.succeed(result)
})
