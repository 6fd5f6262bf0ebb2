import { Effect } from "effect"
import { USUAL_PORT } from "./address.ts"
import { DevnetError } from "./error.ts"

/** Starts the demo's node on the chosen port, and on no other. Without a choice, it takes the usual port or a free one. */
export const onChainPort = <A, R>(
  chosen: number | undefined,
  start: (port: number) => Effect.Effect<A, DevnetError, R>,
): Effect.Effect<A, DevnetError, R> =>
  Effect.catchTag(start(chosen ?? USUAL_PORT), "DevnetError", (cause) => {
    if (chosen === undefined) return start(0)
    const reason = `the chain cannot start on port ${chosen}; if that is in use, give another --chain-port (${cause.reason})`
    return Effect.fail(new DevnetError({ reason, cause }))
  })
