import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { graphqlData } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { wait } from "../support/wait.ts"
import { assertShows, replaced } from "./guide.ts"
import { ALICE, BOB, CAROL } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilShown } from "./support/program-output.ts"
import { makeLedgerProject } from "./support/webhook-ledger.ts"

const PAGE = "docs/guides/backups.md"
const { command, shown } = pageBlocks(PAGE)

it.live(
  "the guide's ledger equals the chain after a lost database, a takeover and a move to PostgreSQL",
  () =>
    Effect.gen(function* () {
      const { run, url, startLedger, serve, deposit, reorg, amounts } = yield* makeLedgerProject(PAGE)
      const addCarol = wait(() => graphqlData(url, printed(PAGE, "graphql", "changeList")))
      const ledger = yield* startLedger
      const lost = yield* serve()

      yield* deposit(ALICE, 400n, 100)
      yield* untilShown(ledger, "in block 100")
      assertShows(yield* run(command("backup nightly.db")), shown("Backed up"))

      yield* deposit(BOB, 75n, 120)
      yield* addCarol
      yield* deposit(CAROL, 60n, 140)
      yield* deposit(ALICE, 100n, 160)
      yield* untilShown(ledger, "in block 160")
      yield* lost.kill
      yield* run("rm -r data")
      yield* reorg
      assert.deepStrictEqual(yield* amounts, [400, 75, 60, 100])

      const report = yield* run(command("restore nightly.db"))
      assertShows(report, shown("Restored nightly.db"))
      const restored = yield* serve()
      assert.include(yield* run("npx blockwatcher status || true"), "network eth waits for an operator")
      yield* addCarol
      assert.deepStrictEqual(yield* amounts, [400, 75, 60, 100])

      yield* run(command("blockwatcher release"))
      yield* untilShown(ledger, shown("reset eth"))
      yield* waitForCheckpoint(url, "eth", 161)
      assertShows(yield* run(command("reconcile")), shown("equals the chain"))

      yield* restored.stop
      const takeover = yield* run(command("restore nightly.db"))
      assertShows(takeover, shown("replaced database"))

      const postgres = yield* newDatabase
      const move = yield* run(replaced(command("--move"), /postgres:\S+/, `'${postgres}'`))
      assert.notMatch(move, /Warning|generation/)
      const env = { BLOCKWATCHER_DATABASE_URL: postgres }
      const before = ledger.output.stdout.length
      const moved = yield* serve(env)
      yield* deposit(CAROL, 5n, 180)
      yield* untilShown(ledger, "in block 180")
      assert.match(ledger.output.stdout.slice(before), /^apply .* in block 180\n$/)
      assert.deepStrictEqual(yield* amounts, [400, 75, 60, 5])

      yield* moved.stop
      assert.include(yield* run(command("recovered.db"), { env }), "starts a new generation")
    }),
  400_000,
)
