import { Effect } from "effect"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import { untilStored } from "../ownership/until-stored.ts"
import { Storage } from "../storage/storage.ts"

/** Rows per transaction, which keeps it to about 5 ms. */
const STEP = 256

/** Delivers the backlog that a process without an outbox left for the outbox sink. */
export const deliverOutboxBacklog = Effect.gen(function* () {
  const { outbox } = yield* Storage
  if (outbox === undefined) return
  const { owner, status } = yield* OwnedNetwork
  while ((yield* outbox.deliverBacklog(owner, STEP).pipe(untilStored(status))) >= STEP) yield* Effect.yieldNow
})
