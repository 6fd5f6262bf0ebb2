import { Effect } from "effect"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import type { Backfill } from "../../../../storage/storage.ts"
import { FIRST_PIECE, nextPieceSize } from "./pieces.ts"
import type { Stepper } from "./stepper.ts"

/** Repeats what the sinks of a backfill with `again` have already got, in pieces that they have capacity for. */
export const repeatDeliveries = Effect.fnUntraced(function* (job: Backfill, stepper: Stepper) {
  const { network, storage } = yield* OwnedNetwork
  let size = FIRST_PIECE
  for (let { repeats } = job; repeats?.stage !== "done";) {
    size = nextPieceSize(size, yield* stepper.untilCapacity)
    yield* stepper.store({ repeat: size, findings: { ...job.findings, waitingFor: null } })
    repeats = (yield* storage.rereads([network])).find(({ monitor }) => monitor === job.monitor)?.repeats
    yield* Effect.yieldNow
  }
})
