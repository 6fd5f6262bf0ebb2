import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { layerSqlite } from "blockwatcher"
import { Effect, Record } from "effect"
import { temporaryFolder } from "../support/process.ts"
import { waitFor } from "../support/wait.ts"
import { type BeforeEscalation, startOn } from "./governed/escalation.ts"
import { NETWORK, PAGER } from "./governed/resources.ts"
import { actsOn } from "./governed/steps.ts"
import { recorded } from "./releases.ts"
import { questionsTo } from "./watches/questions.ts"
import { startServices } from "./watches/services.ts"

/** More than the time after which a call that only warns is judged again. */
const ROUND_SECONDS = 600

it.live("a call that waits since 0.6.0 keeps its alert, and escalates once if it now pages", () =>
  Effect.gen(function* () {
    const before: BeforeEscalation = JSON.parse(readFileSync(recorded("0.6.0", "waiting.json"), "utf8"))
    const { calls } = before
    const path = join(yield* temporaryFolder, "released.db")
    writeFileSync(path, gunzipSync(readFileSync(recorded("0.6.0", "waiting.db.gz"))))
    const services = yield* startServices(NETWORK, PAGER, before.blocks)
    const nameOf = (alert: string | undefined) =>
      Object.entries(calls).find(([, call]) => call.alert!.id === alert)?.[0]
    const known = new Set(before.matches.map(({ id }) => id))
    assert.deepStrictEqual(
      Record.map(calls, ({ severity }) => severity),
      {
        proposal: "WARNING",
        shorterDelay: "CRITICAL",
        largeMint: "WARNING",
        pagedSetting: "WARNING",
        smallMint: "WARNING",
      },
    )

    /** Runs today's server from a date on, and returns all that it has stored and paged since the upgrade. */
    const runServer = Effect.fnUntraced(function* (date: string, cancelled: ReadonlyArray<keyof typeof calls>) {
      const program = yield* startOn(layerSqlite({ path }), services, date)
      const { matches, nextBlock, untilInspected } = questionsTo(program, services)
      yield* nextBlock()
      yield* untilInspected(date.slice(0, 10))
      for (let round = 0; round < 3; round++) yield* nextBlock(ROUND_SECONDS)
      for (const name of cancelled) {
        const call = calls[name]
        if ("operation" in call) yield* actsOn(program, services, before.addresses).cancel(call.operation)
      }
      const all = yield* waitFor("all is delivered", matches, (stored) =>
        stored.every(({ delivery }) => delivery === null || delivery === "DELIVERED"),
      )
      return {
        told: all
          .filter(({ id }) => !known.has(id))
          .map(({ monitor, alert, severity }) => `${nameOf(alert?.id) ?? monitor} ${alert?.status} ${severity}`)
          .toSorted(),
        paged: (yield* services.paged)
          .map((request) => request.replace(/[0-9a-f]{64}/, (incident) => nameOf(incident) ?? incident))
          .toSorted(),
      }
    }, Effect.scoped)

    const escalated = {
      told: ["largeMint FIRING CRITICAL", "pagedSetting FIRING CRITICAL", "proposal FIRING CRITICAL"],
      paged: ["trigger largeMint-critical", "trigger pagedSetting-critical", "trigger proposal-critical"],
    }
    assert.deepStrictEqual(yield* runServer("2026-01-02T01:00Z", []), escalated)
    // By this date, the daily inspection is due, which derives the monitors again.
    assert.deepStrictEqual(yield* runServer("2026-01-04", []), escalated)

    const { paged } = yield* runServer("2026-01-04T01:00Z", ["shorterDelay", "largeMint"])
    // An alert that has escalated closes the incidents of both levels.
    assert.deepStrictEqual(paged, [
      "resolve largeMint",
      "resolve largeMint-critical",
      "resolve shorterDelay",
      ...escalated.paged,
    ])
  }),
)
