import { Context, Effect } from "effect"

/** More than one timeout: a single node that hangs is no trouble of the network. */
export const SLOW_FAILOVER_MS = 45_000

/**
 * Is told why a request still goes from node to node after that time, and null once one has answered. The request itself
 * fails only after a timeout for each node, which can take minutes.
 */
export const OnSlowFailover = Context.Reference<(reason: string | null) => Effect.Effect<void>>(
  "blockwatcher/evm-rpc/OnSlowFailover",
  { defaultValue: () => () => Effect.void },
)
