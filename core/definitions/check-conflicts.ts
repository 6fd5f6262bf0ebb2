import { Effect } from "effect"
import { checkBuffers } from "./check-buffers.ts"
import type { CheckedSet, CurrentDefinitions } from "./check-definitions.ts"
import { checkFixed } from "./check-fixed.ts"

/** Fails with `Conflict` if stored checkpoints or backlogs forbid a change that is valid in itself. */
export const checkConflicts = ({ catalog, sinks }: CurrentDefinitions, set: CheckedSet) =>
  Effect.andThen(checkFixed(catalog, set.networks), checkBuffers(catalog, sinks, set.sinks))
