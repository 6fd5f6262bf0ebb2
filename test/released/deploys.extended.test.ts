import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { sharedPostgres } from "../support/shared-postgres.ts"
import { waitFor } from "../support/wait.ts"
import { RECORDED_CHAIN } from "./deploys/steps.ts"
import { startTeam } from "./deploys/team.ts"
import { restorePostgres } from "./tables.ts"

/** Loads the databases that 0.10.0 has recorded, a day later. */
const restoreTeam = Effect.gen(function* () {
  const server = yield* sharedPostgres
  const runtime = yield* restorePostgres(server, "0.10.0", "deploys-runtime")
  const store = yield* restorePostgres(server, "0.10.0", "deploys-store")
  return yield* startTeam({ server, urls: { runtime, store }, chain: RECORDED_CHAIN, date: "2026-01-02" })
})

it.live("the actions that 0.10.0 has announced get their events, unless it has replaced them, and its keys hold", () =>
  Effect.gen(function* () {
    const { entriesIn, keysOf, start } = yield* restoreTeam
    const web = yield* start({ actions: [] })
    for (const value of [100, 200, 300, 300]) yield* web.emit("withdrawal", value)
    for (const value of [1, 2]) yield* web.emit("signup", value)
    assert.deepStrictEqual(yield* web.unfinished, ["greet WAITING", "pay WAITING"])

    const worker = yield* start({ actions: ["pay", "greet"] })
    for (const value of [100, 400]) yield* worker.emit("withdrawal", value)
    yield* worker.untilFinished
    assert.deepStrictEqual(yield* entriesIn("paid"), [100, 200, 300, 400])
    assert.deepStrictEqual(
      [100, 200, 300, 400].map((value) => keysOf(value).length),
      [0, 0, 1, 1],
    )
    assert.deepStrictEqual(yield* entriesIn("greeted"), [1, 2])
    assert.deepStrictEqual(yield* entriesIn("mailed"), [100])
  }),
)

it.live("the note of missed matches of 0.10.0 shows until it is dismissed, and its payments count once", () =>
  Effect.gen(function* () {
    const { entriesIn, start } = yield* restoreTeam
    const { ask, faults, read, untilFinished } = yield* start({ actions: ["credit", "tally"], payments: "overlapping" })
    assert.deepStrictEqual(yield* faults, ["action_matches_missed tally CRITICAL"])
    assert.include(JSON.stringify(yield* ask("{ faults { remedy } }")), "--from 3 --to 4")
    yield* ask(`mutation { dismissActionFault(id: "tally") }`)
    yield* waitFor("the fault has ended", faults, (all) => all.length === 0)

    yield* ask(`mutation { backfillMonitor(id: "tokens-again", from: 1, to: 3, sinks: ["actions"]) { id } }`)
    yield* waitFor(
      "another monitor has reported the three applied payments",
      ask(`{ actionDeliveries(action: "credit", state: SUCCEEDED) { edges { node { event { type } } } } }`),
      ({ actionDeliveries }) =>
        actionDeliveries.edges.filter(({ node }: any) => node.event.type === "match:tokens-again").length === 3,
    )
    assert.deepStrictEqual(yield* entriesIn("credited"), [1, 2, 3])

    yield* read([0, 1, 12, 13, 14, 15])
    yield* waitFor("the fork is credited", entriesIn("credited"), (entries) => entries.includes(14))
    yield* untilFinished
    assert.deepStrictEqual(yield* entriesIn("credited"), [1, 2, -2, 3, -3, 12, 13, 14])
    assert.deepStrictEqual(yield* faults, [])
  }),
)
