import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { sharedPostgres } from "../support/shared-postgres.ts"
import { RECORDED_CHAIN, REPORTER, WEB, WORKER } from "./deploys/services.ts"
import { startTeam } from "./deploys/team.ts"
import { recorded } from "./releases.ts"
import { restorePostgres } from "./tables.ts"

const { unansweredKey }: { unansweredKey: string } = JSON.parse(
  readFileSync(recorded("0.11.0", "services.json"), "utf8"),
)

/** The backlog is a day old. By default, the first service to start would fail the other's part as `unknown_action`. */
const unknownActionTimeoutMs = Duration.toMillis("2 days")

/** Loads the databases that 0.11.0 has recorded, a day later. */
const restoreTeam = Effect.gen(function* () {
  const server = yield* sharedPostgres
  const runtime = yield* restorePostgres(server, "0.11.0", "services-runtime")
  const store = yield* restorePostgres(server, "0.11.0", "services-store")
  return yield* startTeam({ server, urls: { runtime, store }, chain: RECORDED_CHAIN, date: "2026-01-02" })
})

it.live("the services of 0.11.0 do their backlog and new work once, under their new names and in batches", () =>
  Effect.gen(function* () {
    const { entriesIn, keysOf, start, untilEntries } = yield* restoreTeam

    // Only the announcements of 0.11.0 tell this process which actions get its events. Its first keys are repeats.
    const web = yield* start({ ...WEB, unknownActionTimeoutMs })
    for (const value of [100, 200, 300, 400]) yield* web.emit("withdrawal", value)
    for (const value of [7, 8]) yield* web.emit("signup", value)
    yield* web.read([...RECORDED_CHAIN, 17])
    const waitingActions = new Set((yield* web.unfinished).map((delivery) => delivery.split(" ")[0]))
    assert.includeMembers([...waitingActions], ["payout", "book", "greet", "tally"])
    assert.notInclude([...waitingActions], "mail")

    const worker = yield* start({ ...WORKER, unknownActionTimeoutMs })
    const reporter = yield* start({ ...REPORTER, unknownActionTimeoutMs })
    const payments = [1, 2, -2, 12, 13, 14, 15, 16]
    yield* untilEntries("credited", payments)
    yield* untilEntries("tallied", payments)
    yield* worker.untilQuiet
    yield* reporter.untilQuiet
    assert.deepStrictEqual(yield* entriesIn("greeted"), [1, 2, 3, 4, 5, 6, 7, 8])
    assert.strictEqual(Math.max(...reporter.batchesOf("greeted")), 3)
    assert.deepStrictEqual(yield* entriesIn("paid"), [100, 200, 300, 400])
    assert.deepStrictEqual(yield* entriesIn("mailed"), [100, 200])
    assert.deepStrictEqual(keysOf(100), [])
    assert.deepStrictEqual(keysOf(200), [unansweredKey])
    for (const value of [300, 400]) assert.strictEqual(new Set(keysOf(value)).size, 1)

    // `book` also reverts the payment of 1, which `credit` has applied on 0.11.0.
    yield* web.read([0, 21, 22, 23, 24, 25, 26, 27, 28])
    const afterReorg = [1, -1, 2, -2, 12, -12, 13, -13, 14, -14, 15, -15, 16, -16, 21, 22, 23, 24, 25, 26, 27]
    yield* untilEntries("credited", afterReorg)
    yield* untilEntries("tallied", afterReorg)
    yield* worker.untilQuiet
  }),
)
