import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { wait } from "../support/wait.ts"
import { ALICE, BOB, makeLedgerProject, untilShown, WEBHOOKS } from "./webhook-ledger.ts"

const shown = (text: string) => printed(WEBHOOKS, "text", text)

it.live(
  "the guide's ledger counts each deposit once through a repeat, an outage and a reorg, and so does follow",
  () =>
    Effect.gen(function* () {
      const { run, start, startLedger, startServer, deposit, reorg, amounts, ledgerUrl } = yield* makeLedgerProject()
      const ledger = yield* startLedger
      const server = yield* startServer()

      yield* deposit(ALICE, 400n, 100)
      yield* untilShown(ledger, shown("in block 100"))
      assert.notMatch(server.output.stdout + server.output.stderr, /WARN|ERROR/)

      yield* run(printed(WEBHOOKS, "sh", "--again"))
      yield* untilShown(ledger, shown("no changes"))

      const unsigned = yield* wait(() => fetch(ledgerUrl, { method: "POST", body: "{}" }))
      assert.strictEqual(unsigned.status, 401)

      yield* ledger.stop
      yield* deposit(BOB, 75n, 120)
      const restarted = yield* startLedger
      yield* untilShown(restarted, shown("in block 120"))

      yield* deposit(ALICE, 100n, 140)
      yield* untilShown(restarted, "in block 140")
      yield* reorg
      yield* untilShown(restarted, shown("revert"))
      assert.deepStrictEqual(yield* amounts, [400, 75])

      yield* restarted.stop
      yield* run("rm ledger.db")
      const puller = yield* start("node pull.ts")
      yield* deposit(BOB, 5n, 160)
      yield* untilShown(puller, "in block 160")
      assert.deepStrictEqual(yield* amounts, [400, 75, 5])
    }),
  300_000,
)
