/* What 0.10.0 leaves in the databases of program.ts. */
import assert from "node:assert/strict"
import { Effect } from "effect"
import type { PostgresClient } from "../../support/postgres.ts"
import { wait } from "../../support/wait.ts"
import { copyInto } from "../checkout.ts"
import type { Lineup } from "./program.ts"
import { PROGRAM, startTeam } from "./team.ts"

/** The chain at the end of the recording. The payments of 1 to 3 are credited, and that of 4 waits for its confirmation. */
export const RECORDED_CHAIN = [0, 1, 2, 3, 4]

/**
 * Fills both databases. They announce these processes:
 *
 * - one with `pay` and `mail`, which has paid and mailed a withdrawal of 100, and is marked as replaced;
 * - its successor with only `pay`, which has paid one of 200, and has stopped;
 * - several with `credit`, which have stopped. The action `tally` was dropped and has returned, so a note says what it missed;
 * - one with `greet`, which has not stopped.
 */
export const fillDeploys = Effect.fnUntraced(function* (checkout: string, server: PostgresClient) {
  const runtime = yield* wait(() => server.database("deploys_runtime"))
  const store = yield* wait(() => server.database("deploys_store"))
  const team = yield* startTeam({ server, urls: { runtime, store }, chain: [0], date: "2026-01-01" })
  const program = yield* copyInto(checkout, PROGRAM)
  const start = (...actions: Lineup["actions"]) => team.start({ actions }, program)

  for (const [value, worker] of [
    [100, start("pay", "mail")],
    [200, start("pay")],
  ] as const) {
    const { emit, untilFinished, stop } = yield* worker
    yield* Effect.all([emit("withdrawal", value), untilFinished, stop])
  }

  const first = yield* start("credit", "tally")
  yield* Effect.all([first.read([0, 1, 2]), team.untilEntries("tallied", [1]), first.untilFinished, first.stop])
  const owner = yield* start("credit")
  yield* Effect.all([owner.read(RECORDED_CHAIN), team.untilEntries("credited", [1, 2, 3])])
  const returned = yield* start("credit", "tally")
  assert.deepEqual(yield* returned.faults, ["action_matches_missed tally CRITICAL"])
  yield* Effect.all([team.untilEntries("tallied", [1, 2]), returned.untilFinished, returned.stop])

  // The owner holds the network until last, so that the killed process leaves no lease.
  const greeter = yield* start("greet")
  yield* Effect.all([greeter.emit("signup", 1), greeter.untilFinished, greeter.kill, owner.stop])
  return { runtime, store }
}, Effect.scoped)
