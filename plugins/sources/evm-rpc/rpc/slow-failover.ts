import { Context, Effect } from "effect"

/** Longer than one timeout, so that a single hanging node does not give the network an error. */
export const SLOW_FAILOVER_MS = 45_000

/**
 * Called with the failures so far if a request is still trying nodes after that time, and with null once one answers.
 * The request itself fails only after a timeout for each node, which can take minutes.
 */
export const OnSlowFailover = Context.Reference<(reason: string | null) => Effect.Effect<void>>(
  "blockwatcher/evm-rpc/OnSlowFailover",
  { defaultValue: () => () => Effect.void },
)
