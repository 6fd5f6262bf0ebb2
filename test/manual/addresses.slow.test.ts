import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseEther } from "viem"
import { printed } from "../support/code-blocks.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertShows, replaced } from "./guide.ts"
import { ALICE, BOB, CAROL, DAI, HOT_WALLET } from "./support/addresses.ts"
import { makeDepositService, usdc } from "./support/deposit-service.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/guides/addresses.md"
const { shown } = pageBlocks(PAGE)

const fragment = (text: string) => printed(PAGE, "typescript", text)

it.live("addresses are added, retired and moved without losing a deposit", () =>
  Effect.gen(function* () {
    const { chain, edit, query, run, start, waitForDeposits, waitUntilRead } = yield* makeDepositService()
    yield* query(printed(PAGE, "sql", "add column retired"))
    edit("main.ts", /^const \{ rows \}.*/m, fragment("where not retired"))
    edit("main.ts", /resources: .*/, fragment("HOT_WALLET"))
    edit("credit.ts", "coin: false,", `coin: false, ${fragment("own:")}`)
    const first = yield* start

    yield* chain.pay(CAROL, usdc(60))
    yield* chain.pay(ALICE, usdc(1), { from: HOT_WALLET })
    yield* chain.mineTo(229)
    yield* waitUntilRead(217)
    yield* first.runFragment(fragment("since:"))
    yield* waitForDeposits("carol 60000000")
    yield* first.runFragment(replaced(fragment("since:"), /.*insert into.*/, ""))

    yield* chain.pay(BOB, usdc(75))
    yield* chain.mineTo(235)
    yield* waitUntilRead(223)
    yield* first.runFragment(fragment("remove: [BOB]"))
    yield* first.runFragment(fragment("moveTo"))
    yield* chain.pay(BOB, usdc(2))
    yield* chain.pay(ALICE, usdc(3), { from: CAROL })
    yield* chain.pay(ALICE, usdc(400))

    // A restart keeps Bob's address for the blocks that wait.
    yield* first.stop
    const second = yield* start
    yield* chain.mine(12)
    yield* waitForDeposits("carol 60000000", "bob 75000000", "alice 400000000")
    assert.notMatch(first.log() + second.log(), /WARN|ERROR/)

    assert.include(yield* run("npx blockwatcher status || true"), "former_recipient")
    yield* run(pageBlocks(PAGE).command("--recipient"))
    const credited = ["carol 60000000", "bob 75000000", "bob 2000000", "alice 400000000"]
    yield* waitForDeposits(...credited)

    yield* chain.pay(ALICE, usdc(5))
    yield* second.stop
    yield* query("update deposit_addresses set retired = true where customer = 'alice'")
    yield* start
    yield* chain.mine(12)
    yield* waitForDeposits(...credited, "alice 5000000")
  }),
)

it.live("each asset has its own minimum, and a reorg loses a deposit of a token that was dropped", () =>
  Effect.gen(function* () {
    const { chain, edit, run, start, waitForDeposits } = yield* makeDepositService()
    edit("credit.ts", "tokens: [USDC],", fragment("predicate:"))
    edit("credit.ts", "coin: false,", "own: [],")
    edit("credit.ts", "to, asset, amount, event", 'to, asset ?? "native", amount, event')
    edit("credit.ts", "[customer, asset,", '[customer, asset ?? "native",')
    const first = yield* start

    yield* chain.pay(ALICE, usdc(1) - 1n)
    yield* chain.pay(ALICE, usdc(1))
    yield* chain.pay(ALICE, parseEther("1") - 1n, { token: DAI })
    yield* chain.payEther(ALICE, parseEther("0.001") - 1n)
    yield* chain.payEther(ALICE, parseEther("0.001"))
    yield* chain.pay(ALICE, parseEther("20"), { token: DAI })
    yield* chain.mine(12)
    const others = ["alice 1000000", `alice ${parseEther("0.001")}`]
    yield* waitForDeposits(...others, `alice ${parseEther("20")}`)
    assert.notMatch(first.log(), /WARN|ERROR|tests payment.amount/)

    yield* first.stop
    edit("credit.ts", "[USDC, DAI]", "[USDC]")
    const second = yield* start
    yield* wait(() => chain.node.reorg(13))
    yield* wait(() => chain.node.resetClock())
    yield* chain.pay(ALICE, parseEther("20"), { token: DAI })
    yield* chain.pay(BOB, usdc(75))
    yield* chain.mine(12)
    yield* waitForDeposits(...others, "bob 75000000")
    const status = yield* run("npx blockwatcher status || true")
    assert.include(status, "1 payment of an earlier definition")

    yield* second.stop
    edit("credit.ts", "[USDC]", "[USDC, DAI]")
    yield* start
    yield* run(`npx ${/blockwatcher backfill [\w -]+/.exec(status)![0]}`)
    yield* waitForDeposits(...others, `alice ${parseEther("20")}`, "bob 75000000")
  }),
)

it.live("a deposit is seen at once, and confirmed 12 blocks later", () =>
  Effect.gen(function* () {
    const { chain, edit, psql, query, start, waitForDeposits, waitUntilRead } = yield* makeDepositService(PAGE)
    const before = yield* start
    yield* waitUntilRead(187)
    yield* before.stop

    yield* query(printed(PAGE, "sql", "create table seen_deposits"))
    edit("credit.ts", "on: deposits,", "on: deposits, confirmations: 12,")
    edit("main.ts", "confirmations: 12", "confirmations: 0")
    edit("main.ts", "actions: [credit]", 'actions: [credit, (await import("./seen.ts")).seen]')
    const service = yield* start
    const statuses = printed(PAGE, "sql", "left join")
    const waitUntilSeen = (count: number) =>
      waitFor(`${count} are seen`, query(statuses), (rows) => rows.length === count)

    yield* chain.pay(ALICE, usdc(400))
    yield* waitUntilSeen(1)
    assertShows(yield* psql(statuses), shown("| seen"))
    assert.notMatch(service.log(), /WARN|ERROR/)

    yield* chain.pay(BOB, usdc(75))
    yield* waitUntilSeen(2)
    yield* wait(() => chain.node.reorg(1))
    yield* chain.mineTo(211)
    yield* waitUntilSeen(1)
    yield* waitUntilRead(211)
    yield* waitForDeposits()
    yield* chain.mineTo(212)
    yield* waitForDeposits("alice 400000000")
    assertShows(yield* psql(statuses), "400000000 | confirmed")
  }),
)
