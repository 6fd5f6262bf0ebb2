import { Effect } from "effect"
import { OwnedNetwork } from "../ownership/owned-network.ts"

/** Rows per transaction, which keeps it to about 5 ms. */
const STEP = 256

/** Delivers the backlog that a process without an outbox left for the outbox sink. */
export const deliverOutboxBacklog = Effect.gen(function* () {
  const { owner, storage } = yield* OwnedNetwork
  if (storage.outbox === undefined) return
  while ((yield* storage.outbox.deliverBacklog(owner, STEP)) >= STEP) yield* Effect.yieldNow
})
