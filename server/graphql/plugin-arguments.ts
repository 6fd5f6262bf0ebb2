import { Effect } from "effect"
import type { GraphQLError } from "graphql"
import { type CallerInput, Resources } from "../../core/services/for-server.ts"
import { type Caller, hasScope } from "../access/caller.ts"
import type { EngineError } from "./errors.ts"
import { forbidden } from "./scopes.ts"

/**
 * Refuses a caller below `admin` whose input chooses the arguments of a plugin, which may send its secrets wherever
 * they say.
 */
export const guardPluginArguments = Effect.fnUntraced(function* (
  caller: Caller,
  input: CallerInput,
): Effect.fn.Return<void, GraphQLError | EngineError, Resources> {
  if (hasScope(caller, "admin")) return
  const [plugin] = yield* (yield* Resources).pluginsFedBy(input)
  if (plugin === undefined) return
  const what =
    "monitor" in input
      ? `Trying a definition that passes arguments to the plugin "${plugin}"`
      : `Adding to a list whose members may become arguments of the plugin "${plugin}"`
  return yield* Effect.fail(forbidden(caller, what, "admin"))
})
