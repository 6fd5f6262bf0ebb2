import { isDeepStrictEqual } from "node:util"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher } from "../../../core/index.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { addressOf, TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { startFront } from "../../client/follow/support.ts"
import { newPath, onSqlite } from "../../core/storage/backup/databases.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import type { Runtime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { Subscriber } from "./subscriber.ts"

/*
 * Runs three subscribers with `follow` against two forking chains, in real time. Connections are cut at random bytes, and
 * the database is lost and restored twice. One subscriber crashes between changes, and one is away for most of the time.
 * Each must end with exactly the canonical matches, and never get one that it holds.
 */

const SELECTOR = { kind: "event", address: [addressOf(1)], event: TRANSFER }

const startChain = Effect.fnUntraced(function* (id: string) {
  const chain = new SimulatedChain().mine(12, [transfer(1, 2, 3, 1)])
  const { url } = yield* simulatedNode(chain)
  return { id, chain, config: { chain_id: 1, urls: [url], confirmations: 0, start: 1, poll_interval_ms: 50 } }
})

const play = Effect.fnUntraced(function* (seed: number) {
  const [random, faults] = [new Random(seed, "chain"), new Random(seed, "faults")]
  const chains = yield* Effect.forEach(["one", "two"], startChain)
  const resources = {
    networks: chains.map(({ id, config }) => ({ id, module: "evm-rpc", config })),
    monitors: chains.map(({ id }) => ({ id, network: id, selector: SELECTOR, sinks: [] })),
  }
  const front = yield* startFront
  front.faults.bytesUntilCut = () => (faults.chance(0.5) ? faults.between(1, 10_000) : Infinity)
  const subscriber = (filter = {}) => new Subscriber({ url: front.url, ...filter })
  const [steady, crashing, absent] = [subscriber({ network: "one" }), subscriber(), subscriber()] as const
  const all = [steady, crashing, absent]
  yield* Effect.addFinalizer(() => Effect.sync(() => all.forEach((one) => one.stop())))

  const logs = () => Array.from({ length: random.between(0, 2) }, () => transfer(1, 2, 3, random.between(1, 99)))
  const fork = (depth: number) => chains.forEach(({ chain }) => chain.reorg(depth, { length: depth + 1, logs }))

  const equalsChain = Effect.fnUntraced(function* ({ held, violations, options }: Subscriber) {
    const expected = chains
      .filter(({ id }) => id === (options.network ?? id))
      .flatMap(({ id, chain }) => chain.canonicalLogs(1).map(({ hash, index }) => `${id} ${hash} ${index}`))
    const found = () =>
      [...held.values()].map(({ network, event }) => `${network} ${event.block.hash} ${event.log.index}`)
    yield* waitFor(
      "the subscriber holds the chain",
      Effect.sync(found),
      (names) => violations.length > 0 || isDeepStrictEqual(names.toSorted(), expected.toSorted()),
    )
    assert.deepStrictEqual(violations, [])
  })

  const round = Effect.fnUntraced(function* (runtime: Runtime) {
    if (random.chance(0.7)) fork(random.between(1, 6))
    for (const { chain } of chains) chain.mine(1, [transfer(1, 2, 3, 1)])
    if (random.chance(0.5)) front.cut()
    for (const { id, chain } of chains) yield* waitForCheckpoint(runtime, id, chain.head.number)
  })

  /** Runs a server on a new disk, and returns a backup from halfway. */
  const generation = Effect.fnUntraced(function* (from: string | null, present: ReadonlyArray<Subscriber>) {
    const database = onSqlite(yield* newPath)
    const file = yield* newPath
    if (from !== null) {
      // Often to before the backup's end, where subscribers hold a fork that the backup never saw.
      fork(random.between(1, 8))
      yield* restore(database, from, "auto")
    }
    yield* Effect.scoped(
      Effect.gen(function* () {
        const runtime = yield* Layer.build(
          Blockwatcher.layer({ storage: database.storage, plugins: [evmRpc], resources }),
        )
        yield* front.serve(runtime)
        if (present.includes(absent)) absent.start()
        yield* round(runtime)
        yield* Effect.forEach(present, equalsChain)
        absent.stop()
        yield* round(runtime)
        yield* database.backUp(file, { beforeUpgrade: false })
        yield* round(runtime)
        yield* Effect.forEach([steady, crashing], equalsChain)
      }),
    )
    return file
  })

  steady.start()
  crashing.start(faults)
  const first = yield* generation(null, all)
  const second = yield* generation(first, random.chance(0.5) ? all : [])
  yield* generation(seed % 2 === 0 ? first : second, all)
  assert.deepStrictEqual(
    all.map(({ resets }) => resets.size),
    [1, 2, 2],
  )
})

it.live.each([1, 2, 3, 4, 5, 6])(
  "subscribers end equal to the chain, after cut connections, crashes, forks and two restores (seed %i)",
  (seed) => play(seed),
)
