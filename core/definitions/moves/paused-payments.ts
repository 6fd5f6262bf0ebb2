/* A payment stays credited while one of its matches stands, and a paused network retracts none of its matches. */
import { Effect } from "effect"
import { idOf } from "../catalog/monitor-table.ts"
import { Conflict } from "../error.ts"
import type { MoveParts } from "./parts.ts"

/** Refuses to delete a network that an operator has paused, if the newest match of one of its monitors is a payment. */
export const requireNoPausedPayments = Effect.fnUntraced(function* (
  { catalog, storage }: MoveParts,
  networks: Iterable<string>,
) {
  for (const id of networks) {
    if (!(yield* storage.pipeline(id))?.paused) continue
    const former = (yield* storage.formerRevisions()).flatMap(({ network, monitor }) => (network === id ? monitor : []))
    for (const monitor of new Set([...former, ...catalog.monitorsOf(id).map(idOf)])) {
      const { any, withoutPayment } = yield* storage.lastMatches(id, monitor, "")
      if (any === withoutPayment) continue
      return yield* new Conflict({
        reason: `network "${id}" is paused, so a payment that a reorg has removed since would stay credited; resume it and let it catch up before you delete it, or delete it with discard: true`,
        conflict: "BACKLOG",
        backlog: "may have payments to retract once it is resumed",
      })
    }
  }
})
