/* The guide's function sink. tables.slow.test.ts has its table. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { assertShows, makeProject } from "./guide.ts"
import { chainWithToken, CONSUMING } from "./support/consuming.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const { shown } = pageBlocks(CONSUMING)

it.live("the function sink gets a match and its retraction", () =>
  Effect.gen(function* () {
    const { node, payBob, reorg } = yield* chainWithToken
    // The transfer may be mined before the network has found the chain's head.
    const adapt = [[/(start: 1, )?confirmations: 0/, "start: 1, confirmations: 0"]] as const
    const { start } = yield* makeProject([CONSUMING], { env: { RPC_URL: node.url }, adapt })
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
