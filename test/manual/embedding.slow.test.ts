import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Address } from "viem"
import { anvil } from "../support/anvil.ts"
import { freePort } from "../support/free-port.ts"
import { writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertShows, makeProject, NO_SOURCIFY } from "./guide.ts"
import { ALICE, BOB, USDC } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { logOf, untilPrinted } from "./support/program-output.ts"
import { placeToken } from "./support/token.ts"

const PAGE = "docs/guides/embedding.md"
const { shown } = pageBlocks(PAGE)
const LARGE = 2_500_000_000_000n

/** The page's project, with a chain that has a token at USDC's address, and a receiver for the webhook. */
const setUp = Effect.gen(function* () {
  const node = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(node)
  yield* placeToken(node, USDC)
  yield* wait(() => node.mine(20))
  const receiver = yield* startReceiver()
  const port = yield* wait(freePort)
  const project = yield* makeProject([PAGE], {
    env: { RPC_URL: node.url, WEBHOOK_URL: `${receiver.origin}/transfers` },
    port,
    adapt: [NO_SOURCIFY, ["port: 4000", `port: ${port}`]],
  })
  const pay = (to: Address, amount: bigint) =>
    wait(async () => {
      await contracts.send(USDC, "mint(address,uint256)", to, amount)
      await node.mine(12)
    })
  return { ...project, receiver, pay }
})

it.live.each(["main.ts", "main-async.ts"])("%s prints a large transfer and posts it", (file) =>
  Effect.gen(function* () {
    const { start, receiver, pay } = yield* setUp
    const program = yield* start(`exec node ${file}`)
    // The Stream starts from now, and nothing says when that is.
    const isOver = () => logOf(program).includes(ALICE) || program.hasEnded()
    yield* waitFor("a transfer is printed", pay(ALICE, LARGE), isOver)
    yield* receiver.waitUntil(({ length }) => length > 0)
    assert.oneOf(yield* program.stop, [0, 130])
    assertShows(logOf(program), shown("match 25"))
    assert.notMatch(logOf(program), /WARN|ERROR/)
  }),
)

it.live("a renamed monitor stays until it is pruned, and one that was added while running stays for good", () =>
  Effect.gen(function* () {
    const { cwd, start, run, receiver, pay, edit } = yield* setUp
    yield* writeFiles(cwd, {
      "add.ts": `
        import { Effect } from "effect"
        import { Blockwatcher, layerSqlite } from "blockwatcher"
        import { resources } from "./resources.ts"
        import { watchBob } from "./watch-bob.ts"
        const runtime = Blockwatcher.layer({ storage: layerSqlite({ path: "data/watch.db" }), resources })
        await Effect.runPromise(Effect.provide(watchBob, runtime))`,
    })
    assert.notMatch(yield* run("node add.ts"), /WARN|ERROR/)

    edit("resources.ts", '"large-transfers"', '"whales"')
    const renamed = yield* start("exec node main.ts")
    yield* untilPrinted(renamed, "WARN")
    yield* pay(ALICE, LARGE)
    yield* receiver.waitUntil((requests) => requests.length === 2)
    yield* renamed.stop
    assertShows(logOf(renamed), shown("WARN"))

    edit("main.ts", "resources })", "resources, prune: true })")
    const pruned = yield* start("exec node main.ts")
    yield* untilPrinted(pruned, "deleted")
    yield* pay(ALICE, LARGE)
    yield* pay(BOB, 5n)
    const requests = yield* receiver.waitUntil(({ length }) => length >= 4)
    const monitors = requests.slice(2).map(({ body }) => JSON.parse(body.toString()).monitor)
    assert.deepStrictEqual(monitors, ["whales", "to-bob"])
    assertShows(logOf(pruned), shown("INFO"))
  }),
)

it.live("server.ts serves the API from PostgreSQL", () =>
  Effect.gen(function* () {
    const { start, origin } = yield* setUp
    const token = "a-token-that-is-long-enough-for-the-api"
    const env = { DATABASE_URL: yield* newDatabase, BLOCKWATCHER_API_TOKEN: token }
    const program = yield* start("exec node server.ts", env)
    const ask = Effect.tryPromise(async () => {
      const response = await fetch(`${origin}/graphql`, {
        method: "POST",
        headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
        body: JSON.stringify({ query: "{ networks { id config } }" }),
      })
      return response.text()
    }).pipe(Effect.orElseSucceed(() => ""))
    const answer = yield* waitFor("the API answers", ask, (text) => text !== "" || program.hasEnded())
    assert.include(answer, "env:NETWORK_ETH__URL", logOf(program))
    yield* program.stop
    assert.notMatch(logOf(program), /WARN|ERROR/)
  }),
)
