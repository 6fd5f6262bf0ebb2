import { Effect } from "effect"
import { untilStored } from "../delivery/until-stored.ts"
import type { PipelineFault } from "../pipeline/pipeline.ts"
import type { PipelineStatus } from "../delivery/status.ts"
import type { Outbox, Owner } from "../storage/storage.ts"

/** Rows of one transaction: keeps it to about 5 ms. */
const STEP = 256

/** Delivers the backlog that a process without an outbox left for the outbox sink. */
export const emitOwed = (outbox: Outbox, owner: Owner, status: PipelineStatus): Effect.Effect<void, PipelineFault> =>
  outbox.deliverBacklog(owner, STEP).pipe(
    untilStored(status),
    Effect.flatMap((rows) =>
      rows < STEP ? Effect.void : Effect.andThen(Effect.yieldNow, emitOwed(outbox, owner, status)),
    ),
  )
