import { Context } from "effect"

/**
 * The absolute path of the directory whose files script sinks may run; null disables script sinks. The host provides
 * it, so that a config cannot run any other program.
 */
export const ScriptsDirectory = Context.Reference<string | null>("blockwatcher/ScriptsDirectory", {
  defaultValue: () => null,
})
