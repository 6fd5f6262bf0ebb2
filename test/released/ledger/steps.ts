/* What 0.9.0 leaves in the databases of program.ts. */
import { Effect } from "effect"
import type { PostgresClient } from "../../support/postgres.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { programIn, startExchange } from "./exchange.ts"

/**
 * The chain at the end of the recording. The ledgers hold 1 to 4, but 4 is orphaned and its retractions are undelivered.
 * The matches of 14 and 15 are undelivered too, and those of 16 and 17 wait for confirmations.
 */
export const RECORDED_CHAIN = [0, 1, 2, 3, 14, 15, 16, 17]

/** Fills both databases. A withdrawal of 100 is paid, and the bank has not answered one of 200. */
export const fillLedgers = Effect.fnUntraced(function* (checkout: string, server: PostgresClient) {
  const runtime = yield* wait(() => server.database("runtime"))
  const store = yield* wait(() => server.database("store"))
  const urls = { runtime, store, client: store }
  const { sql, itemsIn, start } = yield* startExchange({ server, urls, chain: [0, 1], date: "2026-01-01" })
  yield* sql("create table seen (key text primary key, value text not null)")
  yield* sql("create table held (id text primary key, item text not null)")

  const program = yield* start({}, yield* programIn(checkout))
  yield* program.post("withdraw/100")
  yield* waitFor("the withdrawal is paid", itemsIn("withdrawals"), (items) => "paid 100" in items)
  yield* program.settle([0, 1, 2, 3, 4, 5, 6])
  yield* program.post("close")
  yield* program.read(RECORDED_CHAIN)
  yield* waitFor(
    "each ledger is owed the token and the coin of three blocks",
    program.progress,
    ({ backlog, unfinished }) => backlog === 6 && unfinished.length === 12,
  )
  return { runtime, store, unansweredKey: yield* program.stopDuringPayout(200) }
}, Effect.scoped)
