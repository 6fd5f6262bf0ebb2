import { Effect } from "effect"
import { TimeLimits } from "../../../../../plugins/sources/evm-rpc/queues/time-limits.ts"
import { PATIENCE_MS } from "../../../../support/wait.ts"

/** Lets the server that an effect starts wait for its node, so that a busy machine is not taken for a node that hangs. */
export const patiently = Effect.provideService(TimeLimits, {
  judgeMs: PATIENCE_MS,
  detailsMs: PATIENCE_MS,
  searchMs: PATIENCE_MS,
})
