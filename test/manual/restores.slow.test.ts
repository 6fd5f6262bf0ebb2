/* Follows the manual through the cases in which an operator must finish the work: late payments and restores. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { postgresTool } from "../support/programs.ts"
import { wait } from "../support/wait.ts"
import { ALICE, BOB, USDC } from "./support/addresses.ts"
import { makeDepositService, usdc } from "./support/deposit-service.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { makePayoutService } from "./support/payout-service.ts"
import { untilPrinted } from "./support/program-output.ts"

const ADDRESSES = "docs/guides/addresses.md"
const backups = pageBlocks("docs/guides/backups.md")

const DUMP = `${postgresTool("pg_dump")} --format=custom --file=whole.dump "$DATABASE_URL"`

const RECOVER = `
  ${postgresTool("pg_restore")} --clean --dbname="$DATABASE_URL" whole.dump
  ${backups.command("schema=blockwatcher")}
  ${backups.command("recovered.db")}`

const RECONCILE = `${pageBlocks("docs/guides/reconcile.md").command("--rows rows.csv").trim()} --grace 0`
const RETIRE_BOB = printed(ADDRESSES, "typescript", "remove: [BOB]")

const makeServiceThatRetires = Effect.gen(function* () {
  const service = yield* makeDepositService()
  yield* service.query(printed(ADDRESSES, "sql", "add column retired"))
  service.edit("main.ts", /^const \{ rows \}.*/m, printed(ADDRESSES, "typescript", "where not retired"))
  return service
})

it.live("a deposit that a reorg moves past its address's removal is reported, and can be credited by hand", () =>
  Effect.gen(function* () {
    const { chain, query, run, start, waitForDeposits, waitUntilRead } = yield* makeServiceThatRetires
    const service = yield* start
    yield* waitUntilRead(187)
    yield* chain.pay(BOB, usdc(75))
    yield* service.runFragment(RETIRE_BOB)
    yield* wait(() => chain.node.reorg(1))
    yield* chain.mineTo(204)
    yield* chain.pay(BOB, usdc(75))
    yield* chain.mineTo(217)
    yield* waitUntilRead(205)

    const report = yield* run(RECONCILE, { exitCode: 1 })
    assert.include(report, "do not list a retired address again")
    const [, id] = /^ +missing (\w+)/m.exec(report)!
    yield* query(`insert into deposits values ('${id}', 'bob', '${BOB}', '${USDC}', ${usdc(75)}, 205)`)
    assert.include(yield* run(RECONCILE), "The ledger equals the chain.")

    // A rewind neither repeats that credit, nor adds one for a payment that the operator has declined.
    yield* chain.pay(BOB, usdc(2))
    yield* chain.mineTo(230)
    yield* waitUntilRead(218)
    yield* run("npx blockwatcher rewind --network eth --to 199 --yes")
    yield* chain.pay(ALICE, usdc(400))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 75000000", "alice 400000000")
  }),
)

it.live("a restore from before an address was retired credits its deposits once, and its late payment too", () =>
  Effect.gen(function* () {
    const { chain, run, start, waitForDeposits } = yield* makeServiceThatRetires
    const lost = yield* start
    yield* chain.pay(BOB, usdc(25))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 25000000")
    yield* run(DUMP)

    yield* chain.pay(BOB, usdc(75))
    yield* lost.runFragment(RETIRE_BOB)
    yield* chain.pay(BOB, usdc(5))
    yield* chain.pay(ALICE, usdc(400))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 25000000", "bob 75000000", "alice 400000000")
    yield* lost.kill

    assert.include(yield* run(RECOVER), "Addresses that were removed later count again")
    const restored = yield* start
    const credited = ["bob 25000000", "bob 75000000", "bob 5000000", "alice 400000000"]
    yield* waitForDeposits(...credited)
    yield* restored.runFragment(RETIRE_BOB)
    assert.include(yield* run(RECONCILE), "The ledger equals the chain.")

    yield* chain.pay(BOB, usdc(2))
    yield* chain.pay(ALICE, usdc(1))
    yield* chain.mine(12)
    yield* waitForDeposits(...credited, "alice 1000000")
  }),
)

/** Makes the bank answer a payout of 80 only at its repeat, with a rejection, and pay those of 90 and 10 at once. */
const MORE_ANSWERS = `
  if (amount === "80") return keys.has(key) ? response.writeHead(422).end() : (keys.add(key), console.log("holding 80"))
  if (amount === "90" || amount === "10") response.end("{}")
  if (keys.has(key)) {`

/** What the operator enters from the bank's records, in steps 3 and 4 of "Both were in the same database". */
const CORRECTIONS = `
  update withdrawals set status = 'paid' where id = 'alice:1';
  insert into withdrawals values ('bob:2', 'bob', 90, 'paid');
  update balances set amount = amount - 90 where customer = 'bob';
  update withdrawals set status = 'rejected' where id = 'bob:1';
  update balances set amount = amount + 80 where customer = 'bob'`

const BOOKS = `psql "$DATABASE_URL" -At -c "select id, status from withdrawals order by id" -c "table balances order by customer"`

it.live(
  "after a restore of everything, no payout of the backup reaches the bank, and its reason says to cancel it",
  () =>
    Effect.gen(function* () {
      const { run, runUntil, bank, startService } = yield* makePayoutService(["if (keys.has(key)) {", MORE_ANSWERS])
      const withdraw = (path: string) => run(`curl -fsX POST http://127.0.0.1:3000/${path}`)
      const first = yield* startService
      yield* withdraw("alice/1/60")
      yield* withdraw("bob/1/80")
      yield* untilPrinted(bank, "paid 60")
      yield* untilPrinted(bank, "holding 80")
      yield* first.kill
      yield* run(DUMP)

      const lost = yield* startService
      yield* runUntil(BOOKS, "alice:1|paid\nbob:1|rejected")
      yield* withdraw("bob/2/90")
      const books = yield* runUntil(BOOKS, "bob:2|paid")
      yield* lost.kill
      const { length } = bank.output.stdout

      assert.include(yield* run(RECOVER), "pause new withdrawals before you start it")
      yield* startService
      const list = `${backups.command("actions list").trim()} --json`
      yield* runUntil(list, "alice:1")
      const parked = yield* runUntil(list, "bob:1")
      assert.lengthOf(parked.match(/your own tables were restored too, always cancel it/g)!, 2)
      // The last words of a reason show that it was not cut.
      assert.lengthOf(parked.match(/--code restored --first 10000`/g)!, 2)

      yield* run("npx blockwatcher actions cancel --action pay --state parked")
      yield* run(`psql "$DATABASE_URL" -c "${CORRECTIONS}"`)
      assert.strictEqual(yield* run(BOOKS), books)

      yield* withdraw("bob/3/10")
      assert.include(yield* runUntil(BOOKS, "bob:3|paid"), "alice|USD|40\nbob|USD|0")
      assert.match(bank.output.stdout.slice(length), /^paid 10 to bob, key \S+\n$/)
    }),
)

it.live(
  "after a restore of blockwatcher's tables, the output warns of unfinished withdrawals, and their rows have the amounts",
  () =>
    Effect.gen(function* () {
      const { run, bank, startService } = yield* makePayoutService(["if (keys.has(key)) {", MORE_ANSWERS])
      const lost = yield* startService
      const inOwnSchema = (script: string) => run(`${backups.command("schema=blockwatcher")}\n${script}`)
      yield* inOwnSchema(backups.command("backup nightly.db"))
      yield* run("curl -fsX POST http://127.0.0.1:3000/bob/1/80")
      yield* untilPrinted(bank, "holding 80")
      yield* lost.kill
      yield* run('psql "$DATABASE_URL" -c "drop schema blockwatcher cascade"')

      const report = yield* inOwnSchema(backups.command("restore nightly.db"))
      assert.include(report, "Withdrawals that are still unfinished have lost their events")
      assert.strictEqual(yield* run('psql "$DATABASE_URL" -Atc "table withdrawals"'), "bob:1|bob|80|reserved\n")
    }),
)
