/* Never run: `npm run types` checks it. */
import { Effect, Schema } from "effect"
import { Action, type DatabaseClient, EventType, type InBatch, Match, type StandingContext } from "blockwatcher"

type Same<A, B> = 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false
declare const holds: <_ extends true>() => void

const Paid = EventType.make({ name: "paid", version: 1, schema: Schema.Struct({ amount: Schema.BigInt }) })
const deposits = Match.of("deposits", Schema.Struct({ value: Schema.BigInt }))
declare const client: DatabaseClient<{ readonly query: (sql: string) => Promise<void> }>

Action.make({
  name: "book",
  on: Paid,
  client,
  batch: 1000,
  run: ({ tx, events }) => {
    holds<Same<(typeof events)[number]["payload"]["amount"], bigint>>()
    return tx.query("")
  },
})

// @ts-expect-error event
Action.make({ name: "book", on: Paid, batch: 1000, run: ({ event }) => Effect.succeed(event) })
// @ts-expect-error events
Action.make({ name: "book", on: Paid, run: ({ events }) => Effect.succeed(events) })
// @ts-expect-error calls
Action.make({ name: "book", on: Paid, batch: 1000, run: ({ calls }) => Effect.succeed(calls) })

Action.async({ name: "book", on: Paid, batch: 10, run: async ({ events, signal }) => signal.aborted || events.length })
// @ts-expect-error event
Action.async({ name: "book", on: Paid, batch: 10, run: async ({ event }) => event })

const add = ({ events }: InBatch<StandingContext<typeof deposits>>) => events.map(({ payload }) => payload.value + 1n)
Action.whileStanding({ on: deposits, batch: 10, apply: add, revert: ({ events }) => events[0]?.matchId })
// @ts-expect-error event
Action.whileStanding({ on: deposits, batch: 10, apply: add, revert: ({ event }) => event })
