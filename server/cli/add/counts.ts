import { Effect } from "effect"
import type { GeneratedMonitor, Resources } from "../../../core/index.ts"
import { countRecent } from "../../../core/services/recent-counts.ts"
import { makeProgressLine } from "../backtest/progress.ts"
import { oneLine } from "../client/table.ts"

/** Counts how often monitors would have fired lately, and shows the progress. */
export const countMatches = Effect.fnUntraced(function* (
  resources: Resources["Service"],
  monitors: ReadonlyArray<GeneratedMonitor>,
) {
  const definitions = monitors.map(({ definition }) => definition)
  const { of, notes } = yield* countRecent(resources, definitions, (yield* makeProgressLine).show)
  return {
    of: (some: ReadonlyArray<GeneratedMonitor>) => of(some.map(({ definition }) => definition.id)),
    notes: notes.map(oneLine),
  }
}, Effect.scoped)
