/* Follows the manual through the cases in which an operator must finish the work: late payments and restores. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { postgresTool } from "../support/programs.ts"
import { rpcProxy, withoutMethods } from "../support/rpc-proxy.ts"
import { wait, waitFor } from "../support/wait.ts"
import { ALICE, BOB, CAROL } from "./support/addresses.ts"
import { ADD_CAROL, makeDepositService, usdc } from "./support/deposit-service.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { makePayoutService } from "./support/payout-service.ts"
import { untilPrinted } from "./support/program-output.ts"

const ADDRESSES = "docs/guides/addresses.md"
const backups = pageBlocks("docs/guides/backups.md")

const DUMP = `${postgresTool("pg_dump")} --format=custom --file=whole.dump "$DATABASE_URL"`

const PG_RESTORE = `${postgresTool("pg_restore")} --clean --dbname="$DATABASE_URL" whole.dump`
const inOwnSchema = (script: string) => `${backups.command("schema=blockwatcher")}\n${script}`
const NEW_GENERATION = inOwnSchema(backups.command("recovered.db"))
const RECOVER = `${PG_RESTORE}\n${NEW_GENERATION}`
const RELEASE = backups.command("blockwatcher release").trim()
const STATUS = "npx blockwatcher status || true"

const RECONCILE = `${pageBlocks("docs/guides/reconcile.md").command("--rows rows.csv").trim()} --grace 0`
const RETIRE_BOB = printed(ADDRESSES, "typescript", "remove: [BOB]")

const SEND_TO_BOB = pageBlocks(ADDRESSES).command("--recipient")

const makeServiceThatRetires = Effect.gen(function* () {
  const service = yield* makeDepositService()
  yield* service.query(printed(ADDRESSES, "sql", "add column retired"))
  service.edit("main.ts", /^const \{ rows \}.*/m, printed(ADDRESSES, "typescript", "where not retired"))
  return service
})

it.live("a deposit that a reorg moves past its address's removal is set aside, and can be sent", () =>
  Effect.gen(function* () {
    const { chain, run, start, waitForDeposits, waitUntilRead } = yield* makeServiceThatRetires
    const service = yield* start
    yield* waitUntilRead(187)
    yield* chain.pay(BOB, usdc(75))
    yield* service.runFragment(RETIRE_BOB)
    yield* wait(() => chain.node.reorg(1))
    yield* chain.mineTo(204)
    yield* chain.pay(BOB, usdc(75))
    yield* chain.mineTo(217)
    yield* waitUntilRead(205)

    assert.include(yield* run(RECONCILE), "set aside")
    yield* run(SEND_TO_BOB)
    yield* waitForDeposits("bob 75000000")
    assert.include(yield* run(RECONCILE), "The ledger equals the chain.")

    // A rewind credits it again, and does not send a payment that the operator has left alone.
    yield* chain.pay(BOB, usdc(2))
    yield* chain.mineTo(230)
    yield* waitUntilRead(218)
    yield* run("npx blockwatcher rewind --network eth --to 199 --yes")
    yield* chain.pay(ALICE, usdc(400))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 75000000", "alice 400000000")
  }),
)

it.live("a restore from before an address was retired keeps its deposits, and sets its late payment aside", () =>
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

    assert.include(yield* run(RECOVER), "Then remove all that you have retired")
    const restored = yield* start
    yield* restored.runFragment(RETIRE_BOB)
    yield* run(RELEASE)
    yield* chain.pay(ALICE, usdc(1))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 25000000", "alice 400000000", "alice 1000000")

    const letters = (yield* run("npx blockwatcher dead-letters list")).split("\n")
    assert.lengthOf(
      letters.filter((line) => line.includes("list_change_unsure")),
      2,
    )
    const [, id] = letters[letters.findIndex((line) => line.includes("75000000")) - 1]!.split(" ")
    yield* run(`npx blockwatcher dead-letters replay ${id}`)
    yield* waitForDeposits("bob 25000000", "bob 75000000", "alice 400000000", "alice 1000000")
  }),
)

it.live("a restore does not pass over a deposit to an address that is newer than the backup", () =>
  Effect.gen(function* () {
    const { chain, run, start, waitForDeposits } = yield* makeDepositService()
    const lost = yield* start
    yield* chain.pay(BOB, usdc(25))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 25000000")
    yield* run(DUMP)
    yield* lost.runFragment(ADD_CAROL)
    yield* chain.pay(CAROL, usdc(75))
    yield* chain.mine(12)
    yield* waitForDeposits("bob 25000000", "carol 75000000")
    yield* Effect.andThen(lost.kill, run(RECOVER))

    const restored = yield* start
    assert.include(yield* run(STATUS), "network eth waits for an operator")
    yield* restored.runFragment(ADD_CAROL)
    assert.include(yield* run(RELEASE), "blockwatcher reconcile")
    yield* waitForDeposits("bob 25000000", "carol 75000000")
  }),
)

it.live("an empty database beside a ledger that has credits reads nothing until its backup is restored", () =>
  Effect.gen(function* () {
    const { chain, edit, query, run, start, waitForDeposits } = yield* makeDepositService()
    const { url } = yield* rpcProxy(chain.node.url, withoutMethods(/web3_clientVersion|hardhat_/))
    edit("main.ts", 'Config.Redacted("RPC_URL")', `"${url}"`)
    const untilHeld = waitFor("the network is on hold", run(STATUS), (text) => text.includes("it is new"))
    const first = yield* start
    yield* Effect.andThen(untilHeld, run(RELEASE))
    yield* chain.pay(ALICE, usdc(1))
    yield* chain.mine(12)
    yield* waitForDeposits("alice 1000000")
    yield* Effect.andThen(first.stop, run(inOwnSchema(backups.command("backup nightly.db"))))

    yield* query("drop schema blockwatcher cascade")
    yield* chain.pay(BOB, usdc(100))
    yield* chain.mine(20)
    const onEmpty = yield* start
    yield* chain.pay(ALICE, usdc(10))
    yield* chain.mine(12)
    assert.include(yield* untilHeld, "restore a backup")
    yield* onEmpty.stop
    yield* waitForDeposits("alice 1000000")

    yield* run(inOwnSchema(backups.command("restore nightly.db")))
    yield* Effect.andThen(start, run(RELEASE))
    const retry = run(backups.command("--code records_lost"))
    yield* waitFor("all are credited", Effect.andThen(retry, query("table deposits")), ({ length }) => length === 3)
    yield* waitForDeposits("alice 1000000", "bob 100000000", "alice 10000000")
  }),
)

/** Makes the bank answer a payout of 80 only at its repeat, with a rejection, and pay those of 90 and 10 at once. */
const MORE_ANSWERS = `
  if (amount === "80") return keys.has(key) ? response.writeHead(422).end() : (keys.add(key), console.log("holding 80"))
  if (amount === "90" || amount === "10") response.end("{}")
  if (keys.has(key)) {`

/** What the operator enters from the bank's records, in steps 3 and 4 of "Actions and payouts". */
const CORRECTIONS = `
  update withdrawals set status = 'paid' where id = 'alice:1';
  insert into withdrawals values ('bob:2', 'bob', 90, 'paid');
  update balances set amount = amount - 90 where customer = 'bob';
  update withdrawals set status = 'rejected' where id = 'bob:1';
  update balances set amount = amount + 80 where customer = 'bob';
  update withdrawals set status = 'rejected' where id = 'alice:2';
  update balances set amount = amount + 10 where customer = 'alice'`

const BOOKS = `psql "$DATABASE_URL" -At -c "select id, status from withdrawals order by id" -c "table balances order by customer"`

const COUNT_UNFINISHED = `psql "$DATABASE_URL" -Atc "select count(*) || ' unfinished' from blockwatcher.blockwatcher_action_deliveries
  where state in ('waiting', 'running')"`

const makeService = Effect.gen(function* () {
  const service = yield* makePayoutService(["if (keys.has(key)) {", MORE_ANSWERS])
  const { run, runUntil, bank } = service
  return {
    ...service,
    withdraw: (path: string) => run(`curl -fsX POST http://127.0.0.1:3000/${path}`),
    untilResting: runUntil(`echo "[$(${COUNT_UNFINISHED})]"`, "[0 unfinished]"),
    paid: () => Array.from(bank.output.stdout.matchAll(/^paid (\d+ to \w+)/gm), ([, payout]) => payout),
  }
})

it.live("after a plain pg_restore nothing is paid, and the printed steps end with exact books", () =>
  Effect.gen(function* () {
    const { run, runUntil, bank, startService, withdraw, untilResting, paid } = yield* makeService
    const first = yield* startService
    yield* withdraw("alice/1/60")
    yield* withdraw("bob/1/80")
    yield* untilPrinted(bank, "paid 60")
    yield* untilPrinted(bank, "holding 80")
    yield* Effect.andThen(first.kill, run(DUMP))

    const lost = yield* startService
    yield* runUntil(BOOKS, "alice:1|paid\nbob:1|rejected")
    yield* withdraw("bob/2/90")
    const books = yield* runUntil(BOOKS, "bob:2|paid")
    yield* Effect.andThen(lost.kill, run(PG_RESTORE))
    const { length } = bank.output.stdout

    const onCopy = yield* startService
    yield* Effect.andThen(withdraw("alice/2/10"), untilResting)
    assert.deepEqual(paid(), ["60 to alice", "90 to bob"])
    assert.include(yield* run(RELEASE, { exitCode: 1 }), "restore --new-generation")
    yield* onCopy.stop

    assert.include(yield* run(NEW_GENERATION), "Ask your provider for its payouts since")
    yield* startService
    const list = "npx blockwatcher actions list --state parked --json"
    const parked = yield* waitFor(
      "three are parked",
      run(list),
      (text) => text.match(/always cancel it/g)?.length === 3,
    )
    // The last words of a reason show that it was not cut.
    assert.lengthOf(parked.match(/--code restored --first 10000`/g)!, 3)
    assert.include(yield* run(RELEASE, { exitCode: 1 }), "these deliveries are from before the loss")

    yield* withdraw("bob/3/10")
    yield* run(backups.command("--code restored"))
    yield* run(`psql "$DATABASE_URL" -c "${CORRECTIONS}"`)
    assert.strictEqual(yield* run(BOOKS), books.replace("bob:1", "alice:2|rejected\nbob:1"))
    yield* run(RELEASE)
    assert.include(yield* runUntil(BOOKS, "bob:3|paid"), "alice|USD|40\nbob|USD|0")
    assert.match(bank.output.stdout.slice(length), /^paid 10 to bob, key \S+\n$/)
  }),
)

it.live("after the guide's restore commands, a balance cannot be withdrawn a second time", () =>
  Effect.gen(function* () {
    const { run, runUntil, startService, withdraw, untilResting, paid } = yield* makeService
    const lost = yield* startService
    yield* Effect.andThen(untilResting, run(DUMP))
    yield* withdraw("bob/1/90")
    yield* runUntil(BOOKS, "bob:1|paid")
    yield* Effect.andThen(lost.kill, run(RECOVER))

    yield* startService
    yield* Effect.andThen(withdraw("bob/2/90"), untilResting)
    assert.deepEqual(paid(), ["90 to bob"])
    const enter =
      "insert into withdrawals values ('bob:1', 'bob', 90, 'paid'); update balances set amount = 10 where customer = 'bob'"
    yield* run(`psql "$DATABASE_URL" -c "${enter}"\n${RELEASE}`)
    yield* runUntil(BOOKS, "bob:2|insufficient funds")
    // The restored database has forgotten this request's key.
    yield* Effect.andThen(withdraw("bob/1/90"), untilResting)
    assert.deepEqual(paid(), ["90 to bob"])
  }),
)

it.live("after a restore of blockwatcher's tables, a fault asks for the withdrawals that have lost their events", () =>
  Effect.gen(function* () {
    const { run, bank, startService, withdraw } = yield* makeService
    const lost = yield* startService
    yield* Effect.andThen(withdraw("alice/1/10"), untilPrinted(bank, "paid 10"))
    yield* run(inOwnSchema(backups.command("backup nightly.db")))
    yield* Effect.andThen(withdraw("bob/1/80"), untilPrinted(bank, "holding 80"))
    yield* lost.kill
    yield* run('psql "$DATABASE_URL" -c "drop schema blockwatcher cascade"')

    yield* Effect.andThen(run(inOwnSchema(backups.command("restore nightly.db"))), startService)
    assert.include(yield* run(BOOKS), "bob:1|reserved")
    assert.match(yield* run(STATUS), /Reject\s+and\s+refund\s+every\s+other\s+unfinished\s+withdrawal/)
  }),
)

it.live.each(["SIGINT", "SIGTERM", "SIGKILL"] as const)(
  "an hour after %s, payouts wait only if that was no clean stop",
  (signal) =>
    Effect.gen(function* () {
      const { run, runUntil, startService, startServiceAnHourLater, withdraw, untilResting, paid } = yield* makeService
      const first = yield* startService
      yield* Effect.andThen(withdraw("alice/1/10"), runUntil(BOOKS, "alice:1|paid"))
      assert.strictEqual(yield* Effect.andThen(first.signal(signal), first.ended), signal === "SIGKILL" ? signal : 0)

      yield* startServiceAnHourLater
      yield* Effect.andThen(withdraw("bob/1/10"), untilResting)
      assert.lengthOf(paid(), signal === "SIGKILL" ? 1 : 2)
      if (signal === "SIGKILL") yield* run(`${RELEASE} --nothing-lost`)
      yield* runUntil(BOOKS, "bob:1|paid")
    }),
)
