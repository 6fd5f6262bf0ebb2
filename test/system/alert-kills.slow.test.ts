import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf } from "../../server/devnet/simulated/transfer.ts"
import { type Failpoint, news } from "../support/failpoints.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { type Receiver, startReceiver } from "../support/receiver.ts"
import { startRuntime } from "../support/runtime.ts"
import { waitUntil } from "../support/wait.ts"
import { arm, launchWithFailpoint } from "./failpoint-launch.ts"
import { isSoak } from "../support/seed.ts"

const TIMEOUT_MS = 1_200_000

/** After the checkpoint has passed the sample. */
const IDLE = "idle"

/** The moments that each sample passes before it is committed, and from then on. */
const UNCOMMITTED = ["putAnswers:before", "putAnswers:after", "commitBatch:before"]
const COMMITTED = ["commitBatch:after", IDLE]

const FIRES = 3

const resourcesOf = (url: string, receiver: Receiver) => ({
  networks: [
    { id: "net", module: "evm-rpc", config: { url, chain_id: 1, confirmations: 0, start: 1, poll_interval_ms: 20 } },
  ],
  sinks: [{ id: "hook", module: "webhook", config: { url: receiver.origin } }],
  monitors: [
    {
      id: "low",
      network: "net",
      sinks: ["hook"],
      selector: { kind: "state", every: 1, reads: { gas: { balance: addressOf(1) } } },
      predicate: "reads.gas < 10",
      gate: { type: "edge" as const },
    },
  ],
})

/** Reads only, so that the next server finds the files as the kill left them. */
const committedBlockIn = (path: string) => {
  using database = new DatabaseSync(path, { readOnly: true })
  return database.prepare("SELECT minted_primary AS block FROM pipelines WHERE minted_secondary > 0").get()?.["block"]
}

/** What a receiver keeps that deduplicates by delivery id. A repeat must have the same bytes. */
const keptBy = ({ requests }: Receiver) => {
  const kept = new Map<string, string>()
  for (const { headers, body } of requests) {
    const id = headers["webhook-id"]!
    assert.strictEqual(String(body), kept.get(id) ?? String(body))
    kept.set(id, String(body))
  }
  return [...kept]
}

/** In this process, because it is not killed. */
const runToEnd = Effect.fnUntraced(function* (url: string, receiver: Receiver, last: number, path: string) {
  const resources = resourcesOf(url, receiver)
  const runtime = yield* startRuntime({ path, plugins: [evmRpc, webhook], resources })
  yield* waitForCheckpoint(runtime, "net", last)
  // The checkpoint does not wait for the deliveries of a gate.
  yield* waitUntil("the alert is resolved", () => receiver.requests.some(({ body }) => body.includes('"resolved"')))
}, Effect.scoped)

/**
 * Plays two healthy samples, `low` low ones and two healthy ones. No process commits more than one of them.
 *
 * @param momentOf when to kill the process that reads a block's sample
 */
const killInEveryGap = Effect.fnUntraced(function* (
  low: number,
  momentOf: (block: number, isMatch: boolean) => string,
) {
  const [resolves, last] = [FIRES + low, FIRES + low + 1]
  const chain = new SimulatedChain({ state: (_, { number }) => (number >= FIRES && number < resolves ? 9n : 10n) })
  const node = yield* simulatedNode(chain)
  const [receiver, undisturbed] = [yield* startReceiver(), yield* startReceiver()]
  const folder = yield* temporaryFolder
  const seeds = join(folder, "seeds")
  for (const [kind, [resource]] of Object.entries(resourcesOf(node.url, receiver)))
    yield* writeFiles(seeds, { [`${kind}/${resource!.id}.json`]: resource })
  const path = join(folder, "rows.db")
  const setting = { folder, variables: { DATABASE_URL: `sqlite:${path}`, SEEDS_DIR: seeds } }

  /** Starts a server, and waits until it has read the newest sample. */
  const start = Effect.gen(function* () {
    const server = yield* launchWithFailpoint(setting, null)
    const url = yield* server.url
    if (chain.head.number > 0) yield* waitForCheckpoint(url, "net", chain.head.number)
    return server
  })

  for (let block = 1; block < last; block++) {
    const point = momentOf(block, block === FIRES || block === resolves)
    const server = yield* start
    if (point === IDLE) {
      yield* waitForCheckpoint(yield* server.url, "net", chain.mine(1).head.number)
      yield* server.kill
    } else {
      const failpoint: Failpoint = { point, passing: 1, fate: "kill" }
      yield* arm(setting, server, failpoint)
      chain.mine(1)
      yield* waitUntil(`block ${block} comes to ${point}`, () => server.output.stderr.includes(news.reached(failpoint)))
    }
    assert.strictEqual(yield* server.ended, "SIGKILL")
    // The next process commits this sample, so the gap after it needs a kill of its own.
    if (committedBlockIn(path) !== block) yield* (yield* start).kill
    assert.strictEqual(committedBlockIn(path), block)
  }
  chain.mine(1)
  yield* runToEnd(node.url, receiver, last, path)
  yield* runToEnd(node.url, undisturbed, last, ":memory:")
  assert.deepStrictEqual(keptBy(receiver), keptBy(undisturbed))
  const matches = keptBy(receiver).map(([, body]) => JSON.parse(body))
  assert.deepStrictEqual(
    matches.map(({ type, alert, event }) => [type, alert.status, alert.id, event.block.number]),
    [
      ["match", "firing", matches[0].id, FIRES],
      ["match", "resolved", matches[0].id, resolves],
    ],
  )
})

/**
 * Kills after the firing match is sent, so it is sent twice, and before the resolving one is sent. Only every 11th sample
 * is killed uncommitted, because that costs a second start.
 */
const inTurn = (block: number, isMatch: boolean): string => {
  if (isMatch) return block === FIRES ? "deliver:after" : "deliver:before"
  return block % 11 === 0 ? UNCOMMITTED[block % UNCOMMITTED.length]! : COMMITTED[block % COMMITTED.length]!
}

/** Further kill points: when it fires, and when it resolves. Other samples have no delivery. */
const OF_MATCHES = [
  ["commitBatch:after", "commitBatch:before"],
  ["settle:before", "settle:after"],
  ["checkpoint:after", "checkpoint:before"],
] as const

describe("a value that falls below its limit and recovers gives the two matches of an undisturbed run", () => {
  const low = isSoak ? 100 : 1
  it.live(
    `with a SIGKILL in every gap, while it is low for ${low} of the samples`,
    () => killInEveryGap(low, inTurn),
    TIMEOUT_MS,
  )
  for (const [fires, resolves] of OF_MATCHES)
    it.live(
      `with a SIGKILL at ${fires} when it fires, and at ${resolves} when it resolves`,
      () => killInEveryGap(2, (block, isMatch) => (!isMatch ? IDLE : block === FIRES ? fires : resolves)),
      TIMEOUT_MS,
    )
})
