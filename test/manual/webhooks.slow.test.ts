import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { wait } from "../support/wait.ts"
import { ALICE, BOB } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { logOf, untilShown } from "./support/program-output.ts"
import { startServer } from "./support/server.ts"
import { makeLedgerProject, WEBHOOKS } from "./support/webhook-ledger.ts"

const { command, shown } = pageBlocks(WEBHOOKS)

it.live(
  "the guide's ledger counts each deposit once through a repeat, an outage and a reorg, and so does follow",
  () =>
    Effect.gen(function* () {
      const project = yield* makeLedgerProject()
      const { run, start, startLedger, serve, pay, deposit, reorg, amounts, ledgerUrl } = project
      const ledger = yield* startLedger
      const server = yield* serve()

      yield* run("npx blockwatcher test-sink ledger")

      yield* deposit(ALICE, 400n, 100)
      yield* untilShown(ledger, shown("in block 100"))
      assert.notMatch(logOf(server), /WARN|ERROR/)

      yield* run(command("--again"))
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
      yield* run(command("BLOCKWATCHER_API_TOKEN"))
      yield* server.stop
      yield* startServer(project, command("blockwatcher serve"))
      const puller = yield* start("node --env-file=.env pull.ts")
      yield* pay(BOB, 5n, 160)
      yield* untilShown(puller, "in block 160")
      assert.deepStrictEqual(yield* amounts, [400, 75, 5])
    }),
  300_000,
)
