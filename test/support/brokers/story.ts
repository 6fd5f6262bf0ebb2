import { assert } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { byteFaults, forkFaults, lifeFaults } from "../consumer-faults.ts"
import { firstOf, heldFaults, heldOnceAfter, readDelivery } from "../consumer.ts"
import { waitForCheckpoint } from "../network.ts"
import { startServe, temporaryFolder, writeFiles } from "../process.ts"
import { waitFor } from "../wait.ts"

export interface Consumed {
  readonly id: string
  readonly body: string
}

/** A running broker with an empty stream, queue or topic. */
export interface TestBroker {
  readonly sink: { readonly module: string; readonly config: object }
  /** Ends it with SIGKILL. */
  readonly kill: Effect.Effect<void>
  /** Starts it again at the same address, with what it has stored. */
  readonly start: Effect.Effect<void, never, Scope.Scope>
  /** Makes it store about `capacity` more messages, and refuse the rest. Null makes room for all again. */
  readonly fill: (capacity: number | null) => Effect.Effect<void>
  /** All that it has stored since the test began, in its order. Not called between `kill` and `start`, nor while it is full. */
  readonly consume: Effect.Effect<ReadonlyArray<Consumed>>
}

const TOKEN = 1
const PER_BLOCK = 40

/**
 * Runs a server against a broker through SIGKILLs of either side, a full queue and reorgs. After each, a consumer
 * that deduplicates by id must hold exactly the canonical chain.
 */
export const survivesFaults = Effect.fnUntraced(function* (broker: TestBroker) {
  const folder = yield* temporaryFolder
  const chain = new SimulatedChain().mine(2)
  const node = yield* simulatedNode(chain)
  yield* writeFiles(folder, {
    "networks/net.json": {
      id: "net",
      module: "evm-rpc",
      config: { chain_id: 1, url: node.url, confirmations: 0, start: 1, poll_interval_ms: 100 },
    },
    "monitors/all.json": {
      id: "all",
      network: "net",
      selector: { kind: "event", address: addressOf(TOKEN), event: TRANSFER },
      sinks: ["broker"],
    },
    "sinks/broker.json": {
      id: "broker",
      ...broker.sink,
      retry: { initial_backoff_ms: 50, max_backoff_ms: 500 },
    },
  })
  const launch = startServe({ DATABASE_URL: `sqlite:${folder}/rows.db`, SEEDS_DIR: folder, JOURNAL_DEPTH: "100" })
  let server = yield* launch

  const logs = Array.from({ length: PER_BLOCK }, (_, i) => transfer(TOKEN, 3, 4, i))
  const reorg = (depth: number) => chain.reorg(depth, { length: depth + 1, logs })
  const consumed = Effect.map(broker.consume, (messages) => messages.map(({ id, body }) => readDelivery(id, body)))
  const read = Effect.suspend(() => waitForCheckpoint(server.url, "net", chain.head.number))
  const restart = Effect.gen(function* () {
    yield* server.kill
    server = yield* launch
  })

  const failures = () => (server.output.stdout + server.output.stderr).split(/ failed \(attempt|cannot deliver/).length
  /** Mines blocks, and waits until an attempt to deliver them has failed. */
  const mineInVain = Effect.fnUntraced(function* (blocks: number) {
    const before = failures()
    chain.mine(blocks, logs)
    yield* server.waitUntil("an attempt fails", () => failures() > before)
    yield* read
  })

  const holdsChain = Effect.fnUntraced(function* (when: string) {
    const canonical = chain.canonicalLogs(1).map(({ block, hash, index }) => ({ monitor: "all", block, hash, index }))
    const faults = Effect.map(consumed, (all) => heldFaults(heldOnceAfter(all), canonical).slice(0, 5))
    yield* waitFor(`the consumer holds the chain ${when}`, faults, ({ length }) => length === 0)
    yield* read
    const all = yield* consumed
    const forks = forkFaults(all, chain.areOnOneFork.bind(chain))
    assert.deepStrictEqual([...byteFaults(all), ...lifeFaults(firstOf(all)), ...forks], [], when)
  })

  chain.mine(3, logs)
  yield* holdsChain("at first")
  const orphaned = reorg(2)
  yield* holdsChain("after a reorg")
  chain.restore(orphaned)
  chain.mine(2, logs)
  yield* holdsChain("when the orphaned blocks are canonical again")

  yield* broker.fill(PER_BLOCK + 7)
  yield* mineInVain(3)
  reorg(3)
  yield* read
  yield* broker.fill(11)
  yield* restart
  yield* broker.fill(null)
  yield* holdsChain("after a full queue with a reorg and a SIGKILL")

  chain.mine(10, logs)
  yield* read
  yield* broker.kill
  yield* mineInVain(2)
  reorg(6)
  yield* read
  yield* broker.start
  yield* holdsChain("after a SIGKILL of the broker with a reorg")

  chain.mine(20, logs)
  yield* waitForCheckpoint(server.url, "net", chain.head.number - 19)
  yield* server.kill
  reorg(15)
  yield* restart
  yield* holdsChain("after a SIGKILL of the server with a reorg")
})
