/* An installation that follows the README, with a mock of Slack. Faults take real minutes, so many run side by side. */
import { appendFileSync, globSync } from "node:fs"
import { relative } from "node:path"
import { assert } from "@effect/vitest"
import { Cause, Effect, Exit, Record, type Scope, Semaphore } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { startChat } from "../../support/destinations/chat.ts"
import { slackWebhook } from "../../support/destinations/slack.ts"
import { graphqlData } from "../../support/graphql.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { contentOf, run } from "../../support/setup.ts"
import { waitFor } from "../../support/wait.ts"

const WALLET = addressOf(0xa11ce)
export const FEED = addressOf(0xfeed)
const BLOCK_SECONDS = 2

/** Three hours of a chain that follows the clock and goes on, its node, and a channel. */
const surroundings = Effect.gen(function* () {
  const switches = { finalizes: true, feedReverts: false }
  const now = () => Math.floor(Date.now() / 1000)
  const first = now() - 3 * 3_600
  const chain = new SimulatedChain({
    timestampOf: (number) => first + number * BLOCK_SECONDS,
    state: ({ kind, address }) => {
      if (kind === "call") return address === FEED && !switches.feedReverts ? 1n : null
      return kind === "balance" || address === FEED ? 1_000n : 0n
    },
  })
  const mine = (...logs: Array<ReturnType<typeof transfer>>) => {
    chain.mine(Math.floor((now() - chain.head.timestamp) / BLOCK_SECONDS), logs)
    if (switches.finalizes) chain.safe = chain.finalized = chain.head.number - 2
  }
  mine()
  yield* Effect.sync(() => mine(transfer(1, 2, 3, 4))).pipe(Effect.delay(1_000), Effect.forever, Effect.forkScoped)
  const node = yield* simulatedNode(chain)
  node.fault = (method, [address]) =>
    method === "eth_getCode" ? { result: address === WALLET ? "0x" : "0x00" } : undefined
  return { switches, chain, node, slack: yield* startChat(slackWebhook) }
})

/** Runs `init` and `watch` once. Returns the effect that makes a copy of their files, with a node and a channel of its own. */
export const followReadme = Effect.gen(function* () {
  const folder = yield* temporaryFolder
  const first = yield* surroundings
  const destination = ["--destination", "slack", "--set", `url=${first.slack.config["url"]}`]
  const succeed = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
    const { code, text } = yield* run(folder, ...args)
    assert.strictEqual(code, 0, text)
  })
  yield* succeed("init", "--for", "alerts", "--rpc-url", first.node.url, ...destination)
  // At a terminal, `init` asks for this.
  appendFileSync(globSync(`${folder}/my-seeds/networks/*.yaml`)[0]!, "  abi_services: false\n")
  yield* succeed("watch", WALLET, "--yes")
  const written = Record.mapKeys(contentOf(folder), (path) => relative(folder, path))
  const networkFile = Object.keys(written).find((path) => path.includes("/networks/"))!

  return Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    const own = yield* surroundings
    const origins = { [first.node.url]: own.node.url, [first.slack.receiver.origin]: own.slack.receiver.origin }
    const files = Record.map(written, (text) =>
      text.replace(/http:\/\/127\.0\.0\.1:\d+/g, (old) => origins[old] ?? old),
    )
    yield* writeFiles(cwd, files)
    return {
      ...own,
      cwd,
      network: /^id: (\S+)/m.exec(files[networkFile]!)![1]!,
      seed: (seeds: Readonly<Record<string, unknown>>) => writeFiles(`${cwd}/my-seeds`, seeds),
      editNetwork: (edit: (yaml: string) => string) => writeFiles(cwd, { [networkFile]: edit(files[networkFile]!) }),
    }
  })
}).pipe(Effect.scoped)

export type Installation = Effect.Success<Effect.Success<typeof followReadme>>

/** Servers that all started at once would make each other miss their timeouts. */
export const inTurn = Semaphore.makeUnsafe(2).withPermits(1)

export const ask = (url: string, query: string) => Effect.promise(() => graphqlData(url, query))

const causesAt = (url: string) =>
  Effect.map(Effect.delay(ask(url, "{ faults { cause } }"), "2 seconds"), ({ faults }): ReadonlyArray<string> =>
    faults.map(({ cause }: { readonly cause: string }) => cause),
  )

const LONG_MS = 400_000
const TWO_MINUTES = 120_000

export const untilReading = (url: string) =>
  waitFor(
    "it reads the chain without a fault",
    Effect.delay(ask(url, "{ faults { text } networks { checkpoint { cursor { primary } } } }"), "1 second"),
    ({ faults, networks }) => faults.length === 0 && networks[0].checkpoint !== null,
  )

/**
 * Waits until the watch's monitors have read the blocks since its start, which the API does not show. A node that broke
 * before that would rightly cause a second fault, about those blocks.
 */
export const untilPastIsRead = (query: (sql: string) => Promise<ReadonlyArray<Readonly<Record<string, unknown>>>>) =>
  waitFor(
    "the watch has read its past",
    Effect.promise(() => query("SELECT effective_primary AS began, skipped FROM monitors")),
    (rows) =>
      rows.length > 0 && rows.every(({ began, skipped }) => began !== null && !String(skipped).includes("catching_up")),
  )

/** The messages about faults. */
export const said = ({ slack }: Installation): ReadonlyArray<string> =>
  slack.messages.map(({ text }) => text).filter((text) => text.includes("fault: "))

const untilSaid = (at: Installation, count: number) =>
  waitFor(
    `Slack has ${count} messages`,
    Effect.delay(
      Effect.sync(() => said(at)),
      500,
    ),
    ({ length }) => length >= count,
    TWO_MINUTES,
  )

/** Expects a message within two minutes of the fault's appearing in `faults`, from each of `copies` servers. */
export const expectFiring = Effect.fnUntraced(function* (
  at: Installation,
  url: string,
  { cause, says }: { readonly cause: string; readonly says: RegExp },
  copies = 1,
) {
  yield* waitFor(`${cause} is a fault`, causesAt(url), (causes) => causes.includes(cause), LONG_MS)
  for (const text of yield* untilSaid(at, copies)) assert.match(text, says, text)
})

/** Expects that these messages are resolved, and that nothing else was said. */
export const expectResolved = Effect.fnUntraced(function* (at: Installation, url: string, copies = 1) {
  yield* waitFor("no fault is left", causesAt(url), ({ length }) => length === 0, LONG_MS)
  const all = yield* untilSaid(at, 2 * copies)
  assert.deepStrictEqual(
    all.map((text) => text.includes("Resolved")),
    [...Array(copies).fill(false), ...Array(copies).fill(true)],
    all.join("\n\n"),
  )
  assert.isEmpty(at.slack.violations)
  yield* Effect.logInfo(all.join("\n"))
})

export type Story = (at: Installation) => Effect.Effect<void, unknown, Scope.Scope>

/** Plays each story on an installation of its own, and reports all that fail. */
export const playAll = Effect.fnUntraced(function* (stories: Readonly<Record<string, Story>>) {
  const install = yield* followReadme
  const exits = yield* Effect.all(
    Record.map(stories, (story, name) =>
      install.pipe(Effect.flatMap(story), Effect.scoped, Effect.annotateLogs({ name }), Effect.exit),
    ),
    { concurrency: "unbounded" },
  )
  const failures = Object.entries(exits).flatMap(([name, exit]) =>
    Exit.isSuccess(exit) ? [] : `${name}: ${Cause.pretty(exit.cause)}`,
  )
  if (failures.length > 0) assert.fail(failures.join("\n\n"))
})
