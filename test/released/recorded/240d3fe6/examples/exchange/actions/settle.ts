import { Action } from "blockwatcher"
import { Effect } from "effect"
import { book } from "../bank/operations.ts"
import { DepositCredited, DepositReversed } from "../events.ts"
import { Entry } from "../tables/entities.ts"

/**
 * Books each movement at the bank, which deduplicates on the call's key. The call depends only on the event, because a
 * rerun must make the same calls as the run before it.
 */
export const settle = Action.make({
  name: "settle",
  on: [DepositCredited, DepositReversed],
  calls: { book },
  run: ({ event, em, calls }) =>
    Effect.gen(function* () {
      const { entry, customer, amount } = event.payload
      const { receipt } = yield* calls.book({ reference: entry, customer, amount })
      const booked = yield* Effect.tryPromise(() => em.findOneOrFail(Entry, entry))
      booked.receipt = receipt
    }),
})
