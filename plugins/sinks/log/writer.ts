import { Context, Effect, type LogLevel } from "effect"
import type { Transient } from "../../../core/plugin/index.ts"

/**
 * Writes a delivery to the log. An Effect logger cannot report a failure, so the server provides a writer that succeeds
 * only once the line is written.
 */
export const LogSinkWriter = Context.Reference<
  (level: LogLevel.Severity, body: string) => Effect.Effect<void, Transient>
>("blockwatcher/LogSinkWriter", { defaultValue: () => (level, body) => Effect.logWithLevel(level)(body) })
