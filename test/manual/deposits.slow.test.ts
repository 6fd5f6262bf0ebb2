import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertShows } from "./guide.ts"
import { ALICE, BOB, CAROL } from "./support/addresses.ts"
import { ADD_CAROL, DEPOSITS, makeDepositService, usdc } from "./support/deposit-service.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const { shown } = pageBlocks(DEPOSITS)

const LIST_DEPOSITS = printed(DEPOSITS, "sql", "select left(id, 8)")
const LIST_BALANCES = printed(DEPOSITS, "sql", "from balances order by")
const WAITING_FOR_BALANCES = `select 1 from pg_locks where relation = 'balances'::regclass and not granted
  and database = (select oid from pg_database where datname = current_database())`

it.live("the service credits each deposit once, through a crash and a reorg", () =>
  Effect.gen(function* () {
    const { chain, connect, psql, query, start, waitForDeposits, waitUntilRead } = yield* makeDepositService()
    const first = yield* start

    yield* chain.pay(ALICE, usdc(400))
    yield* chain.pay(ALICE, usdc(1_000_000), { token: chain.forgedToken })
    yield* chain.mineTo(211)
    yield* waitUntilRead(199)
    assert.isEmpty(yield* query(LIST_DEPOSITS))
    yield* chain.mineTo(212)
    yield* waitForDeposits("alice 400000000")
    assertShows(yield* psql(LIST_DEPOSITS), shown("200\n(1 row)"))
    assert.notMatch(first.log(), /WARN|ERROR/)

    // A lock on the balances holds `apply` between its two writes.
    const blocker = yield* connect
    yield* wait(() => blocker.query("begin; lock table balances"))
    yield* chain.pay(BOB, usdc(75))
    yield* chain.mineTo(225)
    yield* waitFor("apply waits for the lock", query(WAITING_FOR_BALANCES), (rows) => rows.length > 0)
    yield* first.kill
    yield* wait(() => blocker.query("rollback"))
    const second = yield* start
    const credited = ["alice 400000000", "bob 75000000"]
    yield* waitForDeposits(...credited)
    const balances = shown("bob      |  75000000\n")
    assertShows(yield* psql(LIST_BALANCES), balances)

    yield* chain.pay(ALICE, usdc(100))
    yield* chain.mineTo(238)
    yield* waitForDeposits(...credited, "alice 100000000")
    const idsBefore = yield* query("select id from deposits order by block")
    yield* wait(() => chain.node.reorg(13))
    yield* chain.mineTo(239)
    yield* waitForDeposits(...credited)
    assertShows(yield* psql(LIST_BALANCES), balances)

    yield* chain.pay(ALICE, usdc(100))
    yield* chain.mineTo(252)
    yield* waitForDeposits(...credited, "alice 100000000")
    assertShows(second.log(), shown("rolled back"))
    assertShows(yield* psql(LIST_DEPOSITS), shown("|   240"))
    assert.deepStrictEqual(yield* query("select id from deposits order by block"), idsBefore)

    yield* second.runFragment(ADD_CAROL)
    yield* chain.pay(CAROL, usdc(60))
    yield* chain.mine(12)
    yield* waitForDeposits(...credited, "alice 100000000", "carol 60000000")
    assert.strictEqual(yield* second.stop, 0)
  }),
)

it.live("the service credits nothing twice after blockwatcher's tables alone are restored", () =>
  Effect.gen(function* () {
    const { chain, query, run, start, waitForDeposits, waitUntilRead } = yield* makeDepositService()
    const setUrl = printed("docs/guides/backups.md", "sh", "?schema=blockwatcher")
    const first = yield* start
    yield* chain.pay(ALICE, usdc(400))
    yield* chain.mine(12)
    yield* waitForDeposits("alice 400000000")
    yield* run(`${setUrl}npx blockwatcher backup nightly.db`)
    yield* chain.pay(BOB, usdc(75))
    yield* chain.mine(12)
    yield* waitForDeposits("alice 400000000", "bob 75000000")
    yield* first.stop
    const records = query("select 1 from blockwatcher.blockwatcher_applied_matches")
    const countWithBob = (yield* records).length

    yield* query("drop schema blockwatcher cascade")
    assert.include(yield* run(`${setUrl}npx blockwatcher restore nightly.db`), 'parked with the code "records_lost"')
    assert.isBelow((yield* records).length, countWithBob)
    yield* start
    yield* run("npx blockwatcher release")
    yield* waitUntilRead(213)
    const parked = query("select 1 from blockwatcher.blockwatcher_action_deliveries where code = 'records_lost'")
    yield* waitFor("Bob's deposit is parked", parked, (rows) => rows.length > 0)
    yield* run(printed("docs/guides/backups.md", "sh", "--code records_lost"))
    yield* waitFor("apply has run for Bob again", records, (rows) => rows.length === countWithBob)
    assert.deepStrictEqual(yield* query(LIST_BALANCES), [
      { customer: "alice", amount: "400000000" },
      { customer: "bob", amount: "75000000" },
    ])
  }),
)
