import { globSync } from "node:fs"
import { basename, join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Command } from "effect/cli"
import type { Address } from "viem"
import { add } from "../../server/cli/commands/add/command.ts"
import { withVariables } from "../../server/cli/runtime/offline.ts"
import { graphqlData } from "../support/graphql.ts"
import { startServe, temporaryFolder } from "../support/process.ts"
import { ENV, run } from "../support/setup.ts"
import { waitFor } from "../support/wait.ts"
import type { Chain } from "./chain.ts"

/** A message that has reached the sink. */
export interface Received {
  /** The address whose `add` wrote the monitor. */
  readonly subject: Address
  /** That of its block, in seconds. */
  readonly time: number
  readonly severity: string
  /** Whether it pages. */
  readonly isAlarm: boolean
  readonly isWarning: boolean
  /** What a pager shows: the title and the sentence. */
  readonly line: string
}

/** As a sentence shows an address. */
export const short = (address: Address): string => `${address.slice(0, 6)}…${address.slice(-4)}`

const MATCHES = `{ matches(first: 1000) {
  pageInfo { hasNextPage }
  edges { node { monitor time message { severity status title text } } } } }`

/** Does what a new user does: `init`, `add ADDRESS --yes` with any further flags, and `serve`. */
export const watch = Effect.fnUntraced(function* (
  chain: Chain,
  subjects: ReadonlyArray<readonly [Address, ...Array<string>]>,
) {
  const cwd = yield* temporaryFolder
  const init = yield* run(cwd, "init", "--rpc-url", chain.url, "--for", "alerts", "--yes")
  assert.strictEqual(init.code, 0, init.text)

  const seeds = join(cwd, "my-seeds")
  const subjectOf = new Map<string, Address>()
  for (const [address, ...flags] of subjects) {
    // In this process, because starting one costs more than the command.
    yield* Command.runWith(add, { version: "" })([address, "--yes", "--seeds", seeds, ...flags]).pipe(
      withVariables(ENV),
      Effect.provide(NodeServices.layer),
    )
    for (const id of globSync("monitors/*.yaml", { cwd: seeds }).map((file) => basename(file, ".yaml")))
      if (!subjectOf.has(id)) subjectOf.set(id, address)
  }

  const server = yield* startServe({}, { cwd })
  const ask = (query: string) => Effect.promise(() => graphqlData(server.url, query))
  const caughtUp = Effect.gen(function* () {
    const head = yield* Effect.promise(() => chain.client.getBlockNumber())
    yield* waitFor(
      `block ${head} is read`,
      ask("{ networks { error checkpoint { cursor { primary secondary } } } }"),
      ({ networks: [{ checkpoint }] }) =>
        checkpoint !== null &&
        BigInt(checkpoint.cursor.primary) === head &&
        checkpoint.cursor.secondary === 2 ** 31 - 1,
    )
  })
  yield* caughtUp

  const received = Effect.gen(function* () {
    yield* caughtUp
    const { matches } = yield* ask(MATCHES)
    assert.isFalse(matches.pageInfo.hasNextPage)
    const all: ReadonlyArray<Received> = matches.edges.map(({ node: { monitor, time, message } }: any) => ({
      subject: subjectOf.get(monitor) ?? assert.fail(`no file is named after ${monitor}`),
      time: Date.parse(time) / 1000,
      severity: message.severity,
      isAlarm: message.severity === "CRITICAL" && message.status !== "RESOLVED",
      isWarning: message.severity === "WARNING" && message.status !== "RESOLVED",
      line: `${message.title}: ${message.text}`,
    }))
    yield* waitFor(
      "the sink has every message",
      ask("{ matches(first: 1000) { edges { node { deliveries { state } } } } }"),
      (now) => now.matches.edges.every(({ node }: any) => node.deliveries[0]?.state === "DELIVERED"),
    )
    return all
  })
  /** A monitor that fails is quiet too. */
  const faults = Effect.map(ask("{ faults { cause resource text } }"), (data): ReadonlyArray<unknown> => data.faults)
  return { caughtUp, received, faults }
})
