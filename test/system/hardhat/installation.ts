import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { graphqlData } from "../../support/graphql.ts"
import type { Hardfork, Hardhat } from "../../support/hardhat.ts"
import { startServe } from "../../support/process.ts"
import { run } from "../../support/setup.ts"
import { waitFor } from "../../support/wait.ts"

/** Each story is told on a chain that adopts EIP-7708 while the server runs, and on one that has it from the start. */
export const CHAINS: ReadonlyArray<{ readonly when: string; readonly firstRules: Hardfork }> = [
  { when: "in mid-run", firstRules: "osaka" },
  { when: "from the start", firstRules: "amsterdam" },
]

/** The address under which EIP-7708 logs payments of ETH. */
export const SYSTEM_ADDRESS = "0xfffffffffffffffffffffffffffffffffffffffe"

/** The second part of a checkpoint whose block has been read completely. */
const END_OF_BLOCK = 2 ** 31 - 1

const PROGRESS = `{
  networks { error checkpoint { cursor { primary secondary } } }
  matches(first: 1000) { edges { node { deliveries { state } } } } }`

/** Runs a command that must succeed, and returns its output. */
export const command = Effect.fnUntraced(function* (cwd: string, ...args: ReadonlyArray<string>) {
  const { code, text } = yield* run(cwd, ...args)
  assert.strictEqual(code, 0, text)
  return text
})

/** Starts the server in a folder that `init` has prepared for the chain. */
export const serve = Effect.fnUntraced(function* (cwd: string, chain: Hardhat) {
  const server = yield* startServe({}, { cwd })
  const ask = (query: string) => Effect.promise(() => graphqlData(server.url, query))

  /** Waits until the chain's newest block has been read, and each match has been delivered. */
  const caughtUp = Effect.gen(function* () {
    const head = yield* chain.head
    yield* waitFor(`block ${head} is read`, ask(PROGRESS), ({ networks: [{ checkpoint }] }) => {
      return Number(checkpoint?.cursor.primary) === head && checkpoint.cursor.secondary === END_OF_BLOCK
    })
    yield* waitFor("each match is delivered", ask(PROGRESS), ({ matches }) =>
      matches.edges.every(({ node }: any) => node.deliveries.every(({ state }: any) => state !== "WAITING")),
    )
  })
  // On a loaded machine, a message's template can time out. That fault says nothing about the node.
  const faults = Effect.map(ask("{ faults { cause resource text } }"), (data): ReadonlyArray<unknown> =>
    data.faults.filter(
      ({ text }: { readonly text: string }) => !text.startsWith("message: it was not rendered within"),
    ),
  )
  return { ask, caughtUp, faults }
})
