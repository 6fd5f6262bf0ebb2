import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { freePort } from "../support/free-port.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { hasTodaysPrograms } from "../support/user-files.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertShows, makeProject, type Replacement } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const PAGE = "docs/guides/payouts.md"
const { command, shown } = pageBlocks(PAGE)

/** Makes the page's project with its tables, and starts its bank. */
const setUp = Effect.fnUntraced(function* (...changes: ReadonlyArray<Replacement>) {
  const port = wait(freePort)
  const ports = yield* Effect.all({ 3000: port, 4000: port, 5001: port })
  const freePorts = Object.entries(ports).map(([fixed, free]): Replacement => [
    new RegExp(`\\b${fixed}\\b`, "g"),
    `${free}`,
  ])
  const { start, run } = yield* makeProject([PAGE], {
    env: { DATABASE_URL: yield* newDatabase, BLOCKWATCHER_API_TOKEN: "5e".repeat(32) },
    port: ports[4000],
    adapt: [...changes, ...freePorts],
  })
  const runUntil = (script: string, text: string) =>
    waitFor(`${script} prints ${text}`, run(script), (output) => output.includes(text))
  const serve = Effect.fnUntraced(function* (file: string, fixedPort: number) {
    const server = yield* start(`exec node ${file} 2>&1`)
    const probe = run(`if (: > /dev/tcp/127.0.0.1/${fixedPort}); then echo listening; fi`)
    yield* waitFor(`${file} listens`, probe, (output) => output.includes("listening") || server.hasEnded())
    assert.isFalse(server.hasEnded(), server.output.stdout)
    return server
  })

  yield* run('psql "$DATABASE_URL" -f schema.sql')
  const bank = yield* serve("bank.ts", 5001)
  return { run, runUntil, bank, startService: serve("main.ts", 3000) }
})

const TABLES = command("table withdrawals")

describe(PAGE, () => {
  it.live("pays Alice once despite a double click and a crash", () =>
    Effect.gen(function* () {
      const { run, runUntil, bank, startService } = yield* setUp()
      const first = yield* startService
      yield* run(command("/alice/1/60"))
      yield* untilPrinted(bank, "paid 60")
      yield* runUntil(TABLES, "insufficient funds")
      yield* first.kill
      assert.notMatch(first.output.stdout, /WARN|ERROR/)

      const second = yield* startService
      assertShows(yield* runUntil(TABLES, "paid"), shown("insufficient funds"))
      assertShows(second.output.stdout, shown("retrying 1 delivery"))
      assertShows(bank.output.stdout, shown("already paid"))
      assert.lengthOf(bank.output.stdout.match(/^paid/gm)!, 1)
      const reused = yield* run("curl -isX POST http://127.0.0.1:3000/alice/1/5")
      assert.include(reused, "EmitRefused")
      if (hasTodaysPrograms) assert.include(reused, "409 Conflict")
      assert.include(yield* run("curl -sX POST http://127.0.0.1:3000/alice/3/-5"), "InvalidPayload")
      assert.strictEqual(yield* second.stop, 0)
    }),
  )

  it.live("parks Bob's payout at a bank without keys, until it is resolved", () =>
    Effect.gen(function* () {
      const { run, runUntil, bank, startService } = yield* setUp([/"keyed",[^]*rejectsRepeats: false/, '"never"'])
      const first = yield* startService
      yield* run("curl -X POST http://127.0.0.1:3000/bob/1/25")
      yield* untilPrinted(bank, "paid 25")
      yield* first.kill

      yield* startService
      const list = yield* runUntil(command("actions list"), "outcome_unknown")
      assertShows(list, shown("outcome_unknown"))
      yield* run(command("actions retry"))
      yield* run(command("actions resolve"))
      assert.match(yield* runUntil(TABLES, "paid"), /bob +\| USD +\| +75/)
      assert.notInclude(bank.output.stdout, "already paid")
    }),
  )

  it.live("refunds a payout that the bank rejects", () =>
    Effect.gen(function* () {
      const { run, runUntil, startService } = yield* setUp(["keys.add(key)", "return response.writeHead(422).end()"])
      yield* startService
      yield* run("curl -X POST http://127.0.0.1:3000/bob/1/25")
      assert.match(yield* runUntil(TABLES, "rejected"), /bob +\| USD +\| +100/)
    }),
  )
})
