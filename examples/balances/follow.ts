import { Effect, Stream } from "effect"
import { Feed, type StreamError } from "blockwatcher"
import type { Ledger } from "./ledger.ts"
import { transfers } from "./transfers.ts"

/** A balance is the sum of all transfers, so start no later than the block in which the token was deployed. */
const FIRST_BLOCK = 1

/**
 * Keeps the ledger equal to the chain, until it is interrupted. If another process has written first, the ledger refuses a
 * batch, and a new Stream continues from that process's position.
 */
export const followTransfers = (ledger: Ledger): Effect.Effect<void, StreamError, Feed> =>
  Stream.suspend(() =>
    Feed.batches(transfers, { from: FIRST_BLOCK, after: ledger.position(), ifChanged: "rebuild" }),
  ).pipe(
    Stream.runForEachWhile((batch) => Effect.sync(() => ledger.apply(batch))),
    Effect.forever,
  )
