import { Effect, Stream } from "effect"
import { Feed, type StreamError } from "blockwatcher"
import type { Ledger } from "./ledger.ts"
import { transfers } from "./transfers.ts"

/** Keeps the ledger equal to the chain. It continues after the last stored item, and runs until it is interrupted. */
export const followTransfers = (ledger: Ledger): Effect.Effect<void, StreamError, Feed> =>
  Stream.suspend(() => Feed.stream(transfers, { from: "beginning", after: ledger.position() })).pipe(
    Stream.runForEach((item) => Effect.sync(() => ledger.apply(item))),
    Effect.catchTag("StalePosition", (error) => {
      const { resets = [], resume } = error
      // Without `resume`, items are missing. The balances would be wrong, so the program stops.
      if (resume === undefined) return Effect.fail(error)
      // blockwatcher's database was restored from a backup, and reads the blocks since then again.
      return Effect.andThen(
        Effect.sync(() => ledger.reset(resets, resume)),
        followTransfers(ledger),
      )
    }),
  )
