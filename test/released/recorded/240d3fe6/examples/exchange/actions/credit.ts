import { Action, Match } from "blockwatcher"
import { Effect, Schema } from "effect"
import { CUSTOMERS } from "../customers.ts"
import { DepositCredited, DepositReversed } from "../events.ts"
import { Account, Deposit, Entry } from "../tables/entities.ts"

/** The fields of the event that this action uses. */
const Transfer = Schema.Struct({ args: Schema.Struct({ to: Schema.String, value: Schema.BigInt }) })

/**
 * Brings an account in line with the chain. Matches and retractions can arrive out of order or twice, so the action
 * compares current state: is the deposit canonical, and is it credited?
 */
export const credit = Action.make({
  name: "credit",
  on: Match.of("deposits", Transfer),
  run: ({ event, em, emit, matches }) =>
    Effect.gen(function* () {
      const { matchId, payload } = event
      const customer = CUSTOMERS.get(payload.args.to.toLowerCase())
      const state = yield* matches.state(matchId)
      // A pruned match was settled long ago.
      if (customer === undefined || state === null) return
      const found = yield* Effect.tryPromise(() => em.findOne(Deposit, matchId))
      if ((found?.credited ?? false) === state.canonical) return

      const deposit =
        found ??
        em.create(Deposit, { matchId, customer, amount: payload.args.value, credited: false, life: state.life })
      const account =
        (yield* Effect.tryPromise(() => em.findOne(Account, customer))) ?? em.create(Account, { customer, balance: 0n })
      const amount = state.canonical ? deposit.amount : -deposit.amount
      deposit.credited = state.canonical
      if (state.canonical) deposit.life = state.life
      account.balance += amount
      const entry = `${matchId}-${deposit.life}${state.canonical ? "" : "-r"}`
      em.create(Entry, { id: entry, customer, amount })
      // A deposit that returns after its reversal has a new entry, and so is booked again. Without a key, that would be parked.
      yield* emit(state.canonical ? DepositCredited : DepositReversed, { entry, customer, amount }, { key: entry })
    }),
})
