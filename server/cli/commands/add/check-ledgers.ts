import { Context, Effect } from "effect"
import { Seeds } from "../../../../core/index.ts"
import { asksForPayment } from "../../../../core/model/for-server.ts"
import { SkipsSecrets } from "../../../../core/plugin/for-server.ts"
import type { PlacedMonitor } from "../../../../core/alarms/for-server.ts"
import { readDirectory } from "../../../seeds/directory.ts"
import { offlineEngine } from "../../runtime/offline.ts"
import { refused } from "../backtest/monitor-file.ts"

/**
 * Fails if a server would refuse the new monitors of payments, as when their ledger waits for no confirmations. That depends
 * on the directory's sinks and routes, and one refused file would keep the server from applying any other.
 */
export const checkLedgers = Effect.fnUntraced(
  function* (directory: string, monitors: ReadonlyArray<PlacedMonitor>) {
    const added = monitors
      .filter(({ state, definition }) => state === "new" && asksForPayment(definition))
      .map(({ definition }) => ({
        kind: "monitor" as const,
        path: `monitors/${definition.id}.yaml`,
        text: JSON.stringify(definition),
      }))
    if (added.length === 0) return
    const { files } = yield* readDirectory(directory)
    const surroundings = files.filter(({ kind }) => ["network", "list", "sink", "route"].includes(kind))
    const seeds = Context.get(yield* offlineEngine, Seeds)
    yield* Effect.catchTag(seeds.check([...surroundings, ...added]), "Refused", ({ problems }) => {
      // A mistake in another file is for the command `check` to report.
      const own = problems.filter((problem) => added.some(({ path }) => problem.path.startsWith(path)))
      return own.length === 0 ? Effect.void : refused(own)
    })
  },
  Effect.scoped,
  Effect.provideService(SkipsSecrets, true),
)
