import { Action } from "blockwatcher"
import { Effect } from "effect"
import { sendLetter } from "../bank/operations.ts"
import { DepositCredited } from "../events.ts"
import { Entry } from "../tables/entities.ts"

/**
 * Asks the bank to send the customer a letter. That call has no idempotency key, so it is made at most once. If the
 * response is lost, an operator must resolve the delivery.
 */
export const confirm = Action.make({
  name: "confirm",
  on: DepositCredited,
  calls: { sendLetter },
  run: ({ event, em, calls }) =>
    Effect.gen(function* () {
      const { entry, customer, amount } = event.payload
      const { number } = yield* calls.sendLetter({ reference: entry, customer, amount })
      const confirmed = yield* Effect.tryPromise(() => em.findOneOrFail(Entry, entry))
      confirmed.letter = number
    }),
})
