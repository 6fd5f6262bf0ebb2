import { Effect } from "effect"
import { errorText } from "../base/error-text.ts"
import { PluginRefused } from "./error.ts"

/** How long a plugin may take to be built, in ms. */
const LIMIT_MS = 10_000

/** Builds a plugin, turning defects and timeouts into `PluginRefused`. */
export const makeInTime = <A, R>(make: Effect.Effect<A, PluginRefused, R>): Effect.Effect<A, PluginRefused, R> =>
  make.pipe(
    Effect.timeoutOrElse({
      duration: LIMIT_MS,
      orElse: () => new PluginRefused({ reason: `the plugin was not built within ${LIMIT_MS} ms` }),
    }),
    Effect.catchDefect((cause) => {
      return new PluginRefused({ reason: `the plugin crashed while it was being built: ${errorText(cause)}`, cause })
    }),
  )
