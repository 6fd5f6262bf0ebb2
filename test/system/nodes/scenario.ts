import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { nextOf } from "../../../core/model/cursor.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { type ChainOptions, SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { type SimulatedNode, simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { shortWaitsClock } from "../../simulation/clock.ts"
import { temporaryFolder } from "../../support/process.ts"
import { startReceiver } from "../../support/receiver.ts"
import { networkNow, type Runtime, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { TOKEN, type Traffic, TRANSFERS } from "./traffic.ts"

export const NETWORK = "net"
export const MONITOR = "all"

export interface NodePoolOptions {
  /** Overrides parts of the network's config. */
  readonly config?: Readonly<Record<string, unknown>>
  readonly traffic?: Traffic
  readonly chain?: ChainOptions
  /** Blocks that exist at the start, 100 by default. All but the newest 64 are read in ranges. */
  readonly blocks?: number
}

/** The items of `list` that `other` lacks. Repeats count. */
const without = (list: ReadonlyArray<string>, other: ReadonlyArray<string>): ReadonlyArray<string> => {
  const groups = Map.groupBy(other, (item) => item)
  return list.filter((item) => groups.get(item)?.pop() === undefined)
}

/** A chain, `count` good nodes, a database file and a webhook. `start` runs a network over them until its scope closes. */
export const makeNodePool = Effect.fnUntraced(function* (count: number, options: NodePoolOptions = {}) {
  const { traffic = TRANSFERS, blocks = 100 } = options
  const folder = yield* temporaryFolder
  const receiver = yield* startReceiver()
  const chain = new SimulatedChain(options.chain)
  const nodes = yield* Effect.replicateEffect(simulatedNode(chain), count)
  const config: Record<string, unknown> = {
    chain_id: chain.chainId,
    urls: nodes.map(({ url }) => url),
    confirmations: 0,
    start: 1,
    poll_interval_ms: 40,
    ...options.config,
  }
  let fork = 0
  const logs = (block: number) => traffic.logs?.(block, fork) ?? []
  const transactions = (block: number) => traffic.transactions?.(block, fork) ?? []
  const mine = (length: number) => chain.mine(length, logs, transactions)
  // Deliveries cost most of a test's time, so the middle of a long history has matches only in every tenth block.
  const isQuiet = (block: number) => blocks > 64 && block > 8 && block < blocks - 8 && block % 10 !== 0
  chain.mine(
    blocks,
    (block) => logs(block).filter(({ address }) => !isQuiet(block) || address !== addressOf(TOKEN)),
    (block) => (isQuiet(block) ? [] : transactions(block)),
  )
  const clock = shortWaitsClock()

  const matches = new Map<string, string>()
  let applied = 0
  /** The matches that the webhook received and that were not retracted, by content: nodes may number logs differently. */
  const held = (): ReadonlyArray<string> => {
    for (const { body } of receiver.requests.slice(applied)) {
      const { type, id, match_id, event } = JSON.parse(body.toString())
      if (type === "retracted") matches.delete(match_id)
      else matches.set(id, `${event.block.number} ${event.block.hash} ${traffic.contentOf(event)}`)
    }
    applied = receiver.requests.length
    return [...matches.values()]
  }

  /** How the webhook differs from the chain up to block `last`. */
  const differences = (last: number): ReadonlyArray<string> => {
    const expected = chain.fromGenesis
      .slice(typeof config["start"] === "number" ? config["start"] : 0, last + 1)
      .flatMap((block) => traffic.expected(block).map((content) => `${block.number} ${block.hash} ${content}`))
    return [
      ...without(held(), expected).map((match) => `unexpected: ${match}`),
      ...without(expected, held()).map((match) => `missing: ${match}`),
    ]
  }

  const confirmed = (): number => {
    const { confirmations } = config
    return confirmations === "safe" || confirmations === "finalized"
      ? (chain[confirmations] ?? 0)
      : chain.head.number - Number(confirmations)
  }

  const progress = (runtime: Runtime) =>
    Effect.map(networkNow(runtime, NETWORK), ({ checkpoint, error }) => {
      const block = checkpoint === null ? -1 : nextOf(checkpoint.cursor) - 1
      return { block, error, differences: differences(block).slice(0, 10) }
    })

  return {
    chain,
    nodes,
    receiver,
    /** The clock of the runtime. */
    clock,
    /** Read at each start, so a test can add `ws_url` or change `urls`. */
    config,
    held,
    differences,
    mine,
    /** Replaces the newest `depth` blocks by `length` blocks with other content. */
    reorganise: (depth: number, length = depth + 1) => {
      fork++
      return chain.reorg(depth, { length, logs, transactions })
    },
    start: Effect.suspend(() =>
      startRuntime({
        path: join(folder, "rows.db"),
        plugins: [evmRpc, webhook],
        resources: {
          networks: [{ id: NETWORK, module: "evm-rpc", config: { ...config } }],
          monitors: [{ id: MONITOR, network: NETWORK, selector: traffic.selector, sinks: ["hook"] }],
          sinks: [{ id: "hook", module: "webhook", config: { url: receiver.origin } }],
        },
      }).pipe(Effect.provideService(Clock.Clock, clock)),
    ),
    /** Waits until the checkpoint is at block `last` and the webhook holds exactly the chain's matches up to it. */
    caughtUp: (runtime: Runtime, last = confirmed()) =>
      waitFor(
        `the webhook holds the chain up to block ${last}`,
        progress(runtime),
        ({ block, differences }) => block === last && differences.length === 0,
      ),
    /** Waits for the error, and checks that the network has not passed the gap and has lost nothing before it. */
    stopped: Effect.fnUntraced(function* (runtime: Runtime, stop: Stop) {
      const { block } = yield* waitFor(
        `the network stops with an error that matches ${stop.error}`,
        progress(runtime),
        ({ error, differences }) => error !== null && stop.error.test(error) && differences.length === 0,
      )
      assert.isBelow(block, stop.before)
    }),
  }
})

export type NodePool = Effect.Success<ReturnType<typeof makeNodePool>>

/** Catches up, follows the head, restarts after a reorg, and reorganises again. Checks the webhook at each step. */
export const playLifecycle = Effect.fnUntraced(function* (pool: NodePool) {
  yield* Effect.scoped(
    Effect.gen(function* () {
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      for (const length of [1, 1, 4]) {
        pool.mine(length)
        yield* pool.caughtUp(runtime)
      }
    }),
  )
  pool.reorganise(3, 9)
  const runtime = yield* pool.start
  yield* pool.caughtUp(runtime)
  pool.reorganise(5)
  yield* pool.caughtUp(runtime)
  pool.mine(1)
  yield* pool.caughtUp(runtime)
  return runtime
})

/** Where a network must stop, and what its `error` says then. */
export interface Stop {
  readonly before: number
  readonly error: RegExp
}

/** The network stops before the gap, also after a restart. */
const playStop = Effect.fnUntraced(function* (pool: NodePool, stop: Stop) {
  yield* Effect.scoped(Effect.flatMap(pool.start, (runtime) => pool.stopped(runtime, stop)))
  pool.mine(2)
  yield* pool.stopped(yield* pool.start, stop)
})

const LINEUPS = [
  { name: "alone", count: 1, faulty: 0 },
  { name: "before a good node", count: 2, faulty: 0 },
  { name: "after a good node", count: 2, faulty: 1 },
] as const

export interface Scenario extends NodePoolOptions {
  /** Called once per test, after the first blocks are mined. */
  readonly fault: (pool: NodePool) => NodeFault | ReadonlyArray<NodeFault>
  /** Set if the network cannot continue with this node alone. */
  readonly aloneStops?: Stop
  /** By default, all. */
  readonly lineups?: ReadonlyArray<(typeof LINEUPS)[number]["name"]>
  /** Further assertions at the end of each test. */
  readonly check?: (pool: NodePool, faulty: SimulatedNode) => void
}

/** Declares the tests of one node behaviour: alone, before a good node and after one. */
export const scenario = (title: string, options: Scenario): void => {
  describe(title, () => {
    for (const { name, count, faulty } of LINEUPS) {
      if (options.lineups?.includes(name) === false) continue
      const stop = count === 1 ? options.aloneStops : undefined
      it.live(`${name}: ${stop === undefined ? "the webhook holds the chain" : "the network stops and says why"}`, () =>
        Effect.gen(function* () {
          const pool = yield* makeNodePool(count, options)
          const node = pool.nodes[faulty]!
          node.misbehave(...[options.fault(pool)].flat())
          yield* stop === undefined ? playLifecycle(pool) : playStop(pool, stop)
          options.check?.(pool, node)
        }),
      )
    }
  })
}
