import { Cause, Effect } from "effect"
import { errorText } from "../../base/error-text.ts"
import { Conflict } from "../../definitions/error.ts"
import type { NetworkView } from "../../definitions/views.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import { currentPrimary } from "../../plugin/current-primary.ts"
import type { Engine } from "../../runtime/engine/engine.ts"

/** How long to wait for the head, which is enough to pass over a node that hangs. */
const WAIT_SECONDS = 60

/**
 * Asks a network's nodes for their newest primary, because the head in its status is as old as its last poll. The network
 * need not run, or may run elsewhere. Null if its source only emits what happens now, so that nothing waits.
 */
export const currentHead = Effect.fnUntraced(
  function* ({ catalog, plugins, secondarySources }: Engine["Service"], { id, state, head, error }: NetworkView) {
    const network = catalog.networks.get(id)?.definition
    if (network === undefined || plugins.source(network.module)?.resumable === false) return null
    const source = yield* secondarySources.build(network)
    // Behind a load balancer, this answer may come from a node that trails the last one.
    if (source.head !== undefined) return Math.max(yield* currentPrimary(yield* source.head), head?.primary ?? -1)
    if (head !== null && state === "RUNNING" && error === null) return head.primary
    return yield* new SourceUnavailable({ reason: "its source tells it only while the network runs without an error" })
  },
  Effect.scoped,
  Effect.timeoutOrElse({
    duration: `${WAIT_SECONDS} seconds`,
    orElse: () => new SourceUnavailable({ reason: `no answer within ${WAIT_SECONDS} s` }),
  }),
  (asking, _, { id }) =>
    Effect.catchCause(asking, (failure) => {
      const cause = Cause.squash(failure)
      const reason = `the head of network "${id}" is unknown: ${errorText(cause)}. Nothing was changed; try again when the network works`
      return new Conflict({ reason, cause })
    }),
)
