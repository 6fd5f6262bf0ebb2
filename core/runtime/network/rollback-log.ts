import { Context, Effect } from "effect"

/** Whether only the debug log shows the steps of a rollback, as in the demo, which announces its own reorgs. */
export const QuietRollbacks = Context.Reference<boolean>("blockwatcher/QuietRollbacks", { defaultValue: () => false })

/** Logs a routine step of a rollback. */
export const logRollback = (message: string, level: "Info" | "Warn" = "Info"): Effect.Effect<void> =>
  QuietRollbacks.use((isQuiet) => Effect.logWithLevel(isQuiet ? "Debug" : level)(message))
