import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitFor } from "../support/wait.ts"
import { assertShows, replaced } from "./guide.ts"
import { ALICE, BOB, CAROL } from "./support/addresses.ts"
import { ADD_CAROL, makeDepositService, usdc } from "./support/deposit-service.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/guides/reconcile.md"

const WRONG_AMOUNT = `
These rows differ from their payments. Correct them yourself.
  wrong e34f7976…
    57000000 (0xa0b8…eb48) to 0x3c44…93bc in block 213
    as the match 0713f510…
    line 5: the chain has amount 75000000`

const { command, shown } = pageBlocks(PAGE)

/** One of the page's `reconcile` commands, without its grace period. */
const reconcile = (text: string) =>
  replaced(command(text), "blockwatcher reconcile", "blockwatcher reconcile --grace 0")

it.live("reconcile finds a missing and a wrong credit, and passes once they are repaired", () =>
  Effect.gen(function* () {
    const { chain, query, run, start, waitForDeposits, waitUntilRead } = yield* makeDepositService()
    const service = yield* start
    const payments = [
      [200, ALICE, 400],
      [213, BOB, 75],
      [240, ALICE, 100],
      [260, CAROL, 60],
    ] as const
    for (const [block, to, amount] of payments) {
      yield* chain.mineTo(block - 1)
      yield* chain.pay(to, usdc(amount))
    }
    yield* chain.mineTo(280)
    yield* waitUntilRead(268)
    const credited = ["alice 400000000", "bob 75000000", "alice 100000000"]
    yield* waitForDeposits(...credited)
    yield* service.runFragment(ADD_CAROL)

    const report = yield* run(reconcile("--from 200\n"), { exitCode: 1 })
    assertShows(report, shown("1 missing"))

    const match = /actions repair credit (\w+)/.exec(report)![1]!
    yield* run(command("blockwatcher backfill"))
    yield* waitForDeposits(...credited)
    assertShows(yield* run(replaced(command("actions repair"), /\w+…/, match)), shown("1 applied"))
    yield* waitForDeposits(...credited, "carol 60000000")

    yield* query("update deposits set amount = 57000000 where customer = 'bob'")
    assertShows(yield* run(reconcile("--rows"), { exitCode: 1 }), WRONG_AMOUNT)
    yield* query("update deposits set amount = 75000000 where customer = 'bob'")
    assertShows(yield* run(reconcile("--rows")), shown("The ledger equals"))
    assert.include(yield* run(replaced(reconcile("--rows"), ", amount", ""), { exitCode: 1 }), "no `amount`")

    // A rewind deletes the rows of its blocks and writes them anew, so they lose this mark.
    assertShows(yield* run(command("rewind")), shown("this rewind retracts"))
    yield* query("alter table deposits add column is_old boolean; update deposits set is_old = true")
    yield* run(replaced(command("rewind"), "--dry-run", "--yes"))
    yield* waitFor(
      "two rows are new",
      query("select 1 from deposits where is_old is null"),
      (rows) => rows.length === 2,
    )
    yield* waitForDeposits(...credited, "carol 60000000")
  }),
)

it.live("a replay runs the predicate again, by id and by group", () =>
  Effect.gen(function* () {
    const { chain, edit, run, start, waitForDeposits, waitUntilRead } = yield* makeDepositService()
    const dividesByZero = "1 / (payment.amount % 2) == 1"
    edit("credit.ts", "coin: false,", `coin: false, predicate: "${dividesByZero}",`)
    const broken = yield* start
    for (const amount of [2n, 4n, usdc(400)]) yield* chain.pay(ALICE, amount)
    yield* chain.mine(12)
    yield* waitUntilRead(202)
    yield* broken.stop
    edit("credit.ts", dividesByZero, "payment.amount >= 1000000")
    yield* start

    const letters = yield* run("npx blockwatcher dead-letters list")
    yield* run(`npx blockwatcher dead-letters replay ${/^(\S+) .* unjudged /m.exec(letters)![1]}`, { exitCode: 1 })

    const [listGroups, replayGroup] = pageBlocks("docs/reference/repairs.md").command("--group").split("\n")
    const groups = yield* run(`${listGroups} --json`)
    const [{ id }] = (JSON.parse(groups) as { groups: [{ id: string }] }).groups
    assert.include(yield* run(replaced(replayGroup!, "GROUP", '"$GROUP"'), { env: { GROUP: id } }), "1 do not")
    yield* waitForDeposits("alice 400000000")
  }),
)
