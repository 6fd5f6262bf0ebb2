import { Effect } from "effect"
import { Blockwatcher } from "../../blockwatcher.ts"
import { faultsFrom, type FaultSources } from "./all-faults.ts"
import type { Fault } from "./fault.ts"
import { shortened } from "./shortened.ts"

export const allFaults = Blockwatcher.use(({ conditions }) => Effect.flatMap(conditions, faultsFrom))

/**
 * Lists every problem that needs an operator, each with its remedy, and the critical ones first. It never fails, and
 * answers even while the database is down: a part that cannot be read is reported as a fault too.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { faults } from "blockwatcher"
 *
 * const program = Effect.gen(function* () {
 *   for (const fault of yield* faults) yield* Effect.logWarning(fault.code, fault.text, fault.remedy)
 * })
 * ```
 */
export const faults: Effect.Effect<ReadonlyArray<Fault>, never, Blockwatcher | FaultSources> = Effect.map(
  allFaults,
  (all) => shortened(all.faults),
)
