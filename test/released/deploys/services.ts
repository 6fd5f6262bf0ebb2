/* What 0.11.0 leaves in the databases of program.ts, when its processes declare `service`, `formerly` and `retired`. */
import assert from "node:assert/strict"
import { Effect } from "effect"
import type { PostgresClient } from "../../support/postgres.ts"
import { wait, waitUntil } from "../../support/wait.ts"
import { copyInto } from "../checkout.ts"
import type { Lineup } from "./program.ts"
import { PROGRAM, startTeam } from "./team.ts"

/** The service `worker` in its first release. */
export const FIRST_WORKER: Lineup = { actions: ["pay", "mail", "credit"], declared: { service: "worker" } }

/** Its next release renames `pay` to `payout` and `credit` to `book`, which takes batches. It retires `mail`. */
export const WORKER: Lineup = {
  actions: ["payout", "book"],
  batch: 3,
  declared: { service: "worker", retired: ["mail"] },
}

/** A service whose actions take batches. `tally` gets the same matches as `book`. */
export const REPORTER: Lineup = { actions: ["greet", "tally"], batch: 3, declared: { service: "reporter" } }

/** A service that only emits events. */
export const WEB: Lineup = { actions: [], declared: { service: "web" } }

/** The chain at the end of the recording. It has lost the payments of 2 and 3, and that of 16 waits for its confirmation. */
export const RECORDED_CHAIN = [0, 1, 12, 13, 14, 15, 16]

/**
 * Fills both databases, and leaves this work to the next release:
 *
 * - `pay` has paid a withdrawal of 100, and has lost the bank's answer about one of 200. One of 300 waits for `payout`.
 *   `mail` has mailed the first two, and was retired before the third.
 * - `credit` and `tally` have applied the payments of 1 and 2. The retraction of 2 and the payments of 12 to 15 wait.
 * - Seven signups wait for `greet`. Its process was killed in the middle of a batch.
 */
export const fillServices = Effect.fnUntraced(function* (checkout: string, server: PostgresClient) {
  const runtime = yield* wait(() => server.database("services_runtime"))
  const store = yield* wait(() => server.database("services_store"))
  const team = yield* startTeam({ server, urls: { runtime, store }, chain: [0], date: "2026-01-01" })
  const program = yield* copyInto(checkout, PROGRAM)
  const start = (lineup: Lineup) => team.start(lineup, program)

  const firstWorker = yield* start(FIRST_WORKER)
  const reporter = yield* start(REPORTER)
  yield* firstWorker.emit("withdrawal", 100)
  yield* firstWorker.read([0, 1, 2, 3])
  yield* team.untilEntries("paid", [100])
  yield* team.untilEntries("credited", [1, 2])
  yield* team.untilEntries("tallied", [1, 2])
  yield* reporter.stop

  team.setBank("losing answers")
  yield* firstWorker.emit("withdrawal", 200)
  yield* team.untilEntries("mailed", [100, 200])
  yield* waitUntil("the bank is asked for 200", () => team.keysOf(200).length > 0)
  yield* firstWorker.stop

  const worker = yield* start({ ...WORKER, runs: "none" })
  yield* worker.emit("withdrawal", 300)
  for (const signup of [1, 2, 3, 4, 5, 6, 7]) yield* worker.emit("signup", signup)
  yield* worker.read(RECORDED_CHAIN)

  // The worker holds the network until last, so that the killed process leaves no lease.
  const killed = yield* start({ ...REPORTER, runs: "endless" })
  yield* waitUntil("a batch runs", () => killed.batchesOf("greeted").length > 0)
  yield* killed.kill
  yield* worker.stop

  assert.deepEqual(yield* team.entriesIn("greeted"), [])
  return { runtime, store, unansweredKey: team.keysOf(200)[0]! }
}, Effect.scoped)
