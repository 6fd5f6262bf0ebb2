import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { freePort } from "../support/free-port.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { waitFor } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"

const PAGE = "docs/guides/payouts.md"

/** Makes the page's project with its tables, and starts its bank. */
const setUp = Effect.fnUntraced(function* (edit: (code: string) => string = (code) => code) {
  const port = Effect.map(Effect.promise(freePort), String)
  const ports: Record<string, string> = yield* Effect.all({ 3000: port, 4000: port, 5001: port })
  const env = {
    DATABASE_URL: yield* newDatabase,
    BLOCKWATCHER_API_TOKEN: "5e".repeat(32),
    BLOCKWATCHER_PORT: ports[4000]!,
  }
  const adapt = (code: string) => edit(code).replaceAll(/\b(?:3000|4000|5001)\b/g, (fixed) => ports[fixed]!)
  const { start, run } = yield* makeProject([PAGE], { env, adapt })
  const untilPrints = (script: string, text: string) =>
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
  const untilBankPrints = (text: string) => bank.waitUntil(text, () => bank.output.stdout.includes(text))
  return { run, untilPrints, bank, untilBankPrints, startService: serve("main.ts", 3000) }
})

const TABLES = printed(PAGE, "sh", "table withdrawals")

describe(PAGE, () => {
  it.live("pays Alice once despite a double click and a crash", () =>
    Effect.gen(function* () {
      const { run, untilPrints, bank, untilBankPrints, startService } = yield* setUp()
      const first = yield* startService
      yield* run(printed(PAGE, "sh", "/alice/1/60"))
      yield* untilBankPrints("paid 60")
      yield* untilPrints(TABLES, "insufficient funds")
      yield* first.kill
      assert.notMatch(first.output.stdout, /WARN|ERROR/)

      const second = yield* startService
      assertShows(yield* untilPrints(TABLES, "paid"), printed(PAGE, "text", "insufficient funds"))
      assertShows(second.output.stdout, printed(PAGE, "text", "retrying 1 delivery"))
      assertShows(bank.output.stdout, printed(PAGE, "text", "already paid"))
      assert.lengthOf(bank.output.stdout.match(/^paid/gm)!, 1)
      assert.include(yield* run("curl -sX POST http://127.0.0.1:3000/alice/1/5"), "EmitRefused")
      assert.include(yield* run("curl -sX POST http://127.0.0.1:3000/alice/3/-5"), "InvalidPayload")
      assert.strictEqual(yield* second.stop, 0)
    }),
  )

  it.live("parks Bob's payout at a bank without keys, until it is resolved", () =>
    Effect.gen(function* () {
      const { run, untilPrints, bank, untilBankPrints, startService } = yield* setUp((code) =>
        code.replace(/"keyed",[^]*rejectsRepeats: false/, '"never"'),
      )
      const first = yield* startService
      yield* run("curl -X POST http://127.0.0.1:3000/bob/1/25")
      yield* untilBankPrints("paid 25")
      yield* first.kill

      yield* startService
      const list = yield* untilPrints(printed(PAGE, "sh", "actions list"), "outcome_unknown")
      assertShows(list, printed(PAGE, "text", "outcome_unknown"))
      yield* run(printed(PAGE, "sh", "actions retry"))
      yield* run(printed(PAGE, "sh", "actions resolve"))
      assert.match(yield* untilPrints(TABLES, "paid"), /bob +\| USD +\| +75/)
      assert.notInclude(bank.output.stdout, "already paid")
    }),
  )

  it.live("refunds a payout that the bank rejects", () =>
    Effect.gen(function* () {
      const { run, untilPrints, startService } = yield* setUp((code) =>
        code.replace("keys.add(key)", "return response.writeHead(422).end()"),
      )
      yield* startService
      yield* run("curl -X POST http://127.0.0.1:3000/bob/1/25")
      assert.match(yield* untilPrints(TABLES, "rejected"), /bob +\| USD +\| +100/)
    }),
  )
})
