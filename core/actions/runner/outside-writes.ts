import { Effect, type Scope } from "effect"
import { CAUSES } from "../../model/causes.ts"
import { makeTrouble } from "../../plugin/trouble.ts"

/** Reports that an action has written outside its run, in a way that may be a mistake. */
export type ReportOutsideWrite = (action: string, through: string) => void

/** Makes the function that logs the first such write of each action, and shows it as a fault until the scope closes. */
export const makeReportOutsideWrite: Effect.Effect<ReportOutsideWrite, never, Scope.Scope> = Effect.map(
  Effect.context<Scope.Scope>(),
  (services) => {
    const reported = new Set<string>()
    const { text, remedy } = CAUSES.action_writes_outside
    return (action, through) => {
      if (reported.has(action)) return
      reported.add(action)
      makeTrouble({ action }).pipe(
        Effect.map((setTrouble) => setTrouble("action_writes_outside", `through ${through}`)),
        Effect.andThen(Effect.logWarning(`action ${action}: ${text}: through ${through}. ${remedy}`)),
        Effect.runForkWith(services),
      )
    }
  },
)
