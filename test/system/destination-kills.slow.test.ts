import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { startAlertmanager } from "../support/destinations/alertmanager.ts"
import { type ChatService, startChat } from "../support/destinations/chat.ts"
import { discord } from "../support/destinations/discord.ts"
import { startPagerDuty } from "../support/destinations/pagerduty.ts"
import { slackApp } from "../support/destinations/slack.ts"
import { PRIVATE_CHAT, telegram } from "../support/destinations/telegram.ts"
import { news } from "../support/failpoints.ts"
import { freePort } from "../support/free-port.ts"
import { graphqlData } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { Client } from "../support/postgres.ts"
import { type Server, temporaryFolder, writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { waitFor, waitUntil } from "../support/wait.ts"
import { arm, launchWithFailpoint } from "./failpoint-launch.ts"

const TIMEOUT_MS = 900_000

/** An incident is `closed` by a retraction and a resolution alike. */
type State = "open" | "retracted" | "resolved" | "closed"

/** A destination with its service. Its plugin must be in failpoint-server.ts. */
interface Destination {
  readonly sink: { readonly id: string; readonly module: string; readonly config: object }
  /** The states of what the service shows with this text, oldest first. Corrections themselves do not count. */
  readonly statesOf: (text: string) => Effect.Effect<ReadonlyArray<State>>
  readonly violations: () => ReadonlyArray<string>
}

const chat = Effect.fnUntraced(function* (service: ChatService, config: object = {}) {
  // A new process does not know what its predecessor has just sent.
  const mock = yield* startChat({ ...service, limits: [] })
  return {
    sink: { id: service.name, module: service.plugin.name, config: { ...mock.config, ...config } },
    statesOf: (wanted) =>
      Effect.sync(() =>
        mock.messages
          .filter(({ text, edits }) => text.includes(wanted) && (edits > 0 || !/^[↩✅]|Firing again/u.test(text)))
          .map(({ text, struck }) => (struck !== "" ? "retracted" : text.startsWith("✅") ? "resolved" : "open")),
      ),
    violations: () => mock.violations,
  } satisfies Destination
})

const incidentStates = (open: Iterable<object>, text: string): ReadonlyArray<State> => {
  const own = [...open].filter((incident) => JSON.stringify(incident).includes(text))
  return own.length === 0 ? ["closed"] : own.map(() => "open")
}

const pagerduty = Effect.map(startPagerDuty(Infinity), ({ config, open, violations }): Destination => ({
  sink: { id: "pagerduty", module: "pagerduty", config },
  statesOf: (text) => Effect.sync(() => incidentStates(open.values(), text)),
  violations: () => violations,
}))

const alertmanager = Effect.map(startAlertmanager(), ({ config, open }): Destination => ({
  sink: { id: "alertmanager", module: "alertmanager", config },
  statesOf: (text) => Effect.map(open, (alerts) => incidentStates(alerts, text)),
  violations: () => [],
}))

const DESTINATIONS: ReadonlyArray<Effect.Effect<Destination, Error, Scope.Scope>> = [
  chat(slackApp),
  chat(discord),
  chat(telegram, { chat_id: PRIVATE_CHAT }),
  pagerduty,
  alertmanager,
]

const [PAYMENTS, GAUGE, FUNDS] = [1, 2, 5]

/**
 * The part of the default sentence that tells one transfer from all others. A monitor's own `message` would not do: just
 * after a start on a busy machine, it can give way to the default sentence.
 */
const sentenceOf = (token: number, value: number): string => `000${token}: ${value} base unit`

const undeliveredIn = async (url: string): Promise<ReadonlyArray<unknown>> => {
  const query = "SELECT sink, kind FROM deliveries WHERE settled_at IS NULL"
  if (url.startsWith("sqlite:")) {
    using database = new DatabaseSync(url.slice("sqlite:".length), { readOnly: true })
    return database.prepare(query).all()
  }
  const client = new Client({ connectionString: url })
  await client.connect()
  return client
    .query(query)
    .then(({ rows }) => rows)
    .finally(() => client.end())
}

const setUp = Effect.fnUntraced(function* (databaseUrl?: string) {
  const folder = yield* temporaryFolder
  const chain = new SimulatedChain().mine(2)
  const node = yield* simulatedNode(chain)
  const destinations = yield* Effect.all(DESTINATIONS)
  const monitor = (id: string, token: number, rest: object = {}) => ({
    id,
    network: "net",
    selector: { kind: "event", address: addressOf(token), event: TRANSFER },
    sinks: destinations.map(({ sink }) => sink.id),
    ...rest,
  })
  yield* writeFiles(folder, {
    "networks/net.json": {
      id: "net",
      module: "evm-rpc",
      config: { chain_id: 1, url: node.url, confirmations: 0, start: 1, poll_interval_ms: 200 },
    },
    "monitors/all.json": [
      monitor("paid", PAYMENTS),
      monitor("level", GAUGE, { predicate: "args.value < 10", gate: { type: "edge" } }),
      monitor("loss", FUNDS, {
        severity: "critical",
        predicate: "args.value < 10",
        gate: { type: "edge", incident: "safe" },
      }),
    ],
    "sinks/all.json": destinations.map(({ sink }) => sink),
  })
  const variables = { DATABASE_URL: databaseUrl ?? `sqlite:${folder}/rows.db`, SEEDS_DIR: folder, JOURNAL_DEPTH: "100" }
  return {
    folder,
    variables,
    chain,
    /** Waits until every outcome is stored, and with it the receipts. */
    settled: waitFor(
      "nothing is undelivered",
      Effect.promise(() => undeliveredIn(variables.DATABASE_URL)),
      (rows) => rows.length === 0,
    ),
    launch: Effect.fnUntraced(function* (more: Readonly<Record<string, string>> = {}) {
      const server = yield* launchWithFailpoint({ folder, variables: { ...variables, ...more } }, null)
      yield* server.url
      return server
    }),
    /** Waits until every destination shows a text in this state. Before it, there may be so many open duplicates. */
    shows: Effect.fnUntraced(function* (text: string, state: State, duplicates = 0) {
      const states = Effect.forEach(destinations, ({ statesOf }) => statesOf(text))
      const wanted = state === "open" ? [state] : [state, "closed"]
      const all = yield* waitFor(`"${text}" is ${state}`, states, (all) =>
        all.every((own) => wanted.includes(own.at(-1)!)),
      )
      for (const own of all) assert.isAtMost(own.length, 1 + duplicates, `"${text}": ${own}`)
      assert.isEmpty(destinations.flatMap(({ violations }) => violations()))
    }),
  }
})

type Pipeline = Effect.Success<ReturnType<typeof setUp>>

/** Kills a server at a point of what `cause` sets off, and returns the next one. */
const killAt = Effect.fnUntraced(function* (pipeline: Pipeline, server: Server, point: string, cause: () => void) {
  const failpoint = { point, passing: 1, fate: "kill" } as const
  yield* arm(pipeline, server, failpoint)
  cause()
  yield* waitUntil(`it comes to ${point}`, () => server.output.stderr.includes(news.reached(failpoint)))
  assert.strictEqual(yield* server.ended, "SIGKILL")
  return yield* pipeline.launch()
})

const both = (...steps: ReadonlyArray<string>) => steps.flatMap((step) => [`${step}:before`, `${step}:after`])

/** A kill while a match goes out, and one while it is retracted. */
const OF_MATCH = both("commitBatch", "offer", "deliver", "settle", "checkpoint")
const OF_RETRACTION = both("invalidate", "retract", "rewind", "deliver", "settle")
const KILLS = OF_MATCH.map((point, i) => [point, OF_RETRACTION[i]!] as const)

describe.concurrent("the original message is corrected", () => {
  for (const kills of [KILLS.slice(0, 5), KILLS.slice(5)]) {
    it.live(
      `after a SIGKILL at each of ${kills.flat().join(", ")}`,
      () =>
        Effect.gen(function* () {
          const pipeline = yield* setUp()
          let server = yield* pipeline.launch()
          for (const [i, [first, second]] of kills.entries()) {
            const text = sentenceOf(PAYMENTS, i)
            // The kill may come between another destination's answer and its commit.
            const duplicates = /^(?:commitBatch|offer:before)/.test(first) ? 0 : 1
            yield* waitForCheckpoint(yield* server.url, "net", pipeline.chain.head.number)
            server = yield* killAt(pipeline, server, first, () => pipeline.chain.mine(1, [transfer(PAYMENTS, 3, 4, i)]))
            yield* pipeline.shows(text, "open", duplicates)
            yield* pipeline.settled
            server = yield* killAt(pipeline, server, second, () => pipeline.chain.reorg(1, { length: 2 }))
            yield* pipeline.shows(text, "retracted", duplicates)
            yield* pipeline.settled
          }
        }),
      TIMEOUT_MS,
    )
  }

  it.live(
    "by the server that takes over on PostgreSQL, also for an alert that resolves 10,000 blocks later",
    () =>
      Effect.gen(function* () {
        const pipeline = yield* setUp(yield* newDatabase)
        const { chain } = pipeline
        const join = Effect.flatMap(Effect.promise(freePort), (port) =>
          pipeline.launch({
            CLUSTER_ADDRESS: `127.0.0.1:${port}`,
            CLUSTER_SECRET: "a secret that all servers of this test share",
          }),
        )
        const first = yield* join
        chain.mine(1, [transfer(GAUGE, 3, 4, 9)])
        yield* pipeline.shows(sentenceOf(GAUGE, 9), "open")
        yield* waitForCheckpoint(yield* first.url, "net", chain.mine(10_000).head.number)
        chain.mine(1, [transfer(PAYMENTS, 3, 4, 7)])
        yield* pipeline.shows(sentenceOf(PAYMENTS, 7), "open")
        yield* pipeline.settled

        const second = yield* join
        yield* first.kill
        chain.reorg(1, { length: 2 })
        yield* pipeline.shows(sentenceOf(PAYMENTS, 7), "retracted")
        // The receipt must outlive the pruning of the journal.
        yield* arm(pipeline, second, { point: "prune:after", passing: 2, fate: "kill" })
        assert.strictEqual(yield* second.ended, "SIGKILL")
        yield* join
        chain.mine(1, [transfer(GAUGE, 3, 4, 50)])
        yield* pipeline.shows(sentenceOf(GAUGE, 9), "resolved")
        yield* pipeline.settled
        chain.reorg(1, { length: 2 })
        yield* pipeline.shows(sentenceOf(GAUGE, 9), "open")
      }),
    TIMEOUT_MS,
  )
})

describe("an alert that a silence kept back", () => {
  it.live(
    "is sent and later corrected after a SIGKILL at each step of the silence's end, without another block",
    () =>
      Effect.gen(function* () {
        const pipeline = yield* setUp()
        const { chain } = pipeline
        let server = yield* pipeline.launch()
        for (const [i, point] of [...both("commitLate"), "offer:after", "deliver:after"].entries()) {
          const [url, text] = [yield* server.url, sentenceOf(GAUGE, i)]
          const put = (until: number) =>
            graphqlData(url, "mutation ($input: SilenceInput!) { putSilence(input: $input) { id } }", {
              input: { id: "quiet", match: {}, until: new Date(until).toISOString() },
            })
          yield* Effect.promise(() => put(Date.now() + 3_600_000))
          yield* waitForCheckpoint(url, "net", chain.mine(1, [transfer(GAUGE, 3, 4, i)]).head.number)
          server = yield* killAt(pipeline, server, point, () => void put(Date.now() + 2_000))
          const duplicates = point.startsWith("commitLate") ? 0 : 1
          yield* pipeline.shows(text, "open", duplicates)
          yield* pipeline.settled
          if (i % 2 === 0) chain.mine(1, [transfer(GAUGE, 3, 4, 50)])
          else chain.reorg(1, { length: 2 })
          yield* pipeline.shows(text, i % 2 === 0 ? "resolved" : "retracted", duplicates)
          yield* pipeline.settled
        }
      }),
    TIMEOUT_MS,
  )
})

describe("a loss that began and resolved in a silence", () => {
  it.live(
    "is sent once after a SIGKILL before or after the silence's end is stored",
    () =>
      Effect.gen(function* () {
        const pipeline = yield* setUp()
        const { chain } = pipeline
        let server = yield* pipeline.launch()
        for (const [i, point] of both("commitLate").entries()) {
          const url = yield* server.url
          const input = { id: "quiet", match: {}, until: new Date(Date.now() + 3_600_000).toISOString() }
          yield* Effect.promise(() =>
            graphqlData(url, "mutation ($input: SilenceInput!) { putSilence(input: $input) { id } }", { input }),
          )
          chain.mine(1, [transfer(FUNDS, 3, 4, i)]).mine(1, [transfer(FUNDS, 3, 4, 50)])
          yield* waitForCheckpoint(url, "net", chain.head.number)
          // The server may die before it answers.
          const end = () => void graphqlData(url, 'mutation { deleteSilence(id: "quiet") }').catch(() => {})
          server = yield* killAt(pipeline, server, point, end)
          yield* pipeline.shows(sentenceOf(FUNDS, i), "open")
          yield* pipeline.settled
        }
        yield* pipeline.shows(sentenceOf(FUNDS, 0), "open")
      }),
    TIMEOUT_MS,
  )
})
