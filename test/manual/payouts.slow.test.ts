import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { assertShows } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { makePayoutService, PAYOUTS as PAGE } from "./support/payout-service.ts"
import { untilPrinted } from "./support/program-output.ts"

const { command, shown } = pageBlocks(PAGE)

const TABLES = command("table withdrawals")

describe(PAGE, () => {
  it.live("pays Alice once despite a double click and a crash", () =>
    Effect.gen(function* () {
      const { run, runUntil, bank, startService } = yield* makePayoutService()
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
      assert.include(reused, "409 Conflict")
      assert.include(yield* run("curl -sX POST http://127.0.0.1:3000/alice/3/-5"), "InvalidPayload")
      assert.strictEqual(yield* second.stop, 0)
    }),
  )

  it.live("parks Bob's payout at a bank without keys, until it is resolved", () =>
    Effect.gen(function* () {
      const { run, runUntil, bank, startService } = yield* makePayoutService([
        /"keyed",[^]*rejectsRepeats: false/,
        '"never"',
      ])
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
      const { run, runUntil, startService } = yield* makePayoutService([
        "keys.add(key)",
        "return response.writeHead(422).end()",
      ])
      yield* startService
      yield* run("curl -X POST http://127.0.0.1:3000/bob/1/25")
      assert.match(yield* runUntil(TABLES, "rejected"), /bob +\| USD +\| +100/)
    }),
  )
})
