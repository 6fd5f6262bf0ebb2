import { it } from "@effect/vitest"
import { Effect } from "effect"
import { createTestClient, http } from "viem"
import { launchBrowser } from "../support/browser.ts"
import { graphqlData } from "../support/graphql.ts"
import { BIN, launchNode, temporaryFolder } from "../support/process.ts"
import { waitFor } from "../support/wait.ts"

const STATE = `{
  network(id: "devnet") { checkpoint { cursor { primary } } }
  matches(monitor: "large-transfers", last: 1) { nodes { id } }
}`

const startOnFile = Effect.fnUntraced(function* (cwd: string) {
  // With a short journal, the network forgets the first blocks' hashes in seconds, as it otherwise does in 20 minutes.
  const env = { BLOCKWATCHER_PORT: "0", BLOCKWATCHER_DATABASE_URL: "sqlite:demo.db", BLOCKWATCHER_JOURNAL_DEPTH: "8" }
  const demo = yield* launchNode([BIN, "devnet"], { cwd, env })
  const printed = (pattern: RegExp) => pattern.exec(demo.output.stdout)?.[1]
  yield* demo.waitUntil("it is up", () => printed(/devnet-theft --port (\d+)/) !== undefined)
  const origin = printed(/console is at (http:\/\/[\d.:]+)/)!
  const transport = http(`http://127.0.0.1:${printed(/devnet-theft --port (\d+)/)}`, { timeout: 120_000 })
  const state = Effect.promise(() => graphqlData<any>(`${origin}/graphql`, STATE))
  return { origin, state, chain: createTestClient({ mode: "anvil", transport }), stop: demo.stop }
})

it.live(
  "retracts the matches of a longer chain when the demo starts again on its database, and reads the new one",
  () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const first = yield* startOnFile(cwd)
      yield* waitFor("it has a match", first.state, ({ matches }) => matches.nodes.length > 0)
      yield* Effect.promise(() => first.chain.mine({ blocks: 1500, interval: 0 }))
      const before = yield* waitFor(
        "it has read the long chain",
        first.state,
        ({ network }) => network.checkpoint.cursor.primary > 1545,
      )
      const old = before.matches.nodes[0].id
      yield* first.stop

      const second = yield* startOnFile(cwd)
      yield* waitFor("the new chain has a match", second.state, ({ matches }) => (matches.nodes[0]?.id ?? old) !== old)
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.goto(`${second.origin}/#/matches/${old}`, { timeout: 90_000 })
        await page.getByText("This match is retracted").waitFor()
      })
    }),
)
