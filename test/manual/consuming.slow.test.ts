import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { anvil } from "../support/anvil.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { ALICE, BOB } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const PAGE = "docs/guides/consuming.md"
const { shown } = pageBlocks(PAGE)

/** The page's project, and a chain on which Alice has 1,000 units of the page's token. */
const setUp = Effect.gen(function* () {
  const node = yield* anvil()
  const contracts = new StandardContracts(node)
  const token = yield* wait(() => contracts.token())
  yield* wait(() => contracts.send(token, "mint(address,uint256)", ALICE, 1000n))
  const payBob = (amount: bigint) =>
    wait(() =>
      contracts.transact({ account: ALICE, to: token, data: callData("transfer(address,uint256)", BOB, amount) }),
    )
  const reorg = wait(() => node.reorg(1).then(() => node.mine(1)))
  return { ...(yield* makeProject([PAGE], { env: { RPC_URL: node.url } })), payBob, reorg }
})

it.live("the balances stay right through a kill, a reorg and a restore", () =>
  Effect.gen(function* () {
    const { start, run, payBob, reorg } = yield* setUp
    const startMain = start("exec node main.ts 2>&1")
    const database = { env: { BLOCKWATCHER_DATABASE_URL: "sqlite:data/watch.db" } }

    yield* payBob(400n)
    const first = yield* startMain
    yield* untilPrinted(first, "now has 400")
    yield* first.kill
    assertShows(first.output.stdout, shown("match: 1000"))
    assert.notMatch(first.output.stdout, /WARN|ERROR/)

    yield* payBob(100n)
    const second = yield* startMain
    yield* untilPrinted(second, "now has 500")
    yield* reorg
    yield* untilPrinted(second, "retracted: 100")
    assertShows(second.output.stdout, shown("retracted: 100"))
    assert.notInclude(second.output.stdout, "match: 400")

    // The backup knows neither transfer. A reorg removes the second while the program is down.
    yield* run("npx blockwatcher backup backup.db", database)
    yield* payBob(7n)
    yield* payBob(20n)
    yield* untilPrinted(second, "now has 427")
    yield* second.stop
    yield* reorg
    yield* run("npx blockwatcher restore backup.db", database)
    yield* payBob(1n)
    const third = yield* startMain
    yield* untilPrinted(third, "match: 1 to")
    assert.include(third.output.stdout, `match: 1 to ${BOB}, who now has 408`)
  }),
)

it.live("the function sink gets a match and its retraction", () =>
  Effect.gen(function* () {
    const { start, payBob, reorg } = yield* setUp
    const program = yield* start("exec node notify.ts 2>&1")
    yield* payBob(50n)
    yield* untilPrinted(program, "received 50")
    assert.notMatch(program.output.stdout, /WARN|ERROR/)
    yield* reorg
    yield* untilPrinted(program, "removed by a reorg")
    assert.strictEqual(yield* program.stop, 0)
    assertShows(program.output.stdout, shown("received 50"))
  }),
)
