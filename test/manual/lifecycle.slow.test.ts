import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const PAGE = "docs/guides/lifecycle.md"
const { shown } = pageBlocks(PAGE)

it.live("SIGTERM lets the queued deliveries finish before the program's service is released", () =>
  Effect.gen(function* () {
    const node = yield* anvil()
    const token = yield* wait(() => new StandardContracts(node).token())
    const { start } = yield* makeProject([PAGE], {
      env: { RPC_URL: node.url },
      // The transfers may be mined before the program has started.
      adapt: [["confirmations: 0", "confirmations: 0, start: 1"]],
    })
    const program = yield* start("exec node main.ts 2>&1")

    const mint = (amount: bigint) => ({ to: token, data: callData("mint(address,uint256)", ACCOUNT, amount) })
    yield* wait(() => node.send([mint(100n), mint(250n)]))
    yield* untilPrinted(program, "sending transfer of 100")
    yield* program.stop

    assertShows(program.output.stdout, shown("mailer opened"))
    assert.notMatch(program.output.stdout, /WARN|ERROR/)
  }),
)

it("the loop that advances TestClock is the one in the shop's test", () => {
  const example = readFileSync(new URL("../../examples/shop/shop.test.ts", import.meta.url), "utf8")
  assertShows(example, printed(PAGE, "typescript", "TestClock"))
})
