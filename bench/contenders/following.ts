import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { loadavg } from "node:os"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { Effect, Schedule } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { type SimulatedNode, simulatedNode } from "../../server/devnet/simulated/node.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { addressOf, transfer } from "../../server/devnet/simulated/transfer.ts"
import { contend } from "../contender.ts"
import { monitor, startRuntime } from "../runtime.ts"

/** Follows simulated nodes in real time with default settings: what it costs, and how fast reorgs reach a webhook. */
export interface FollowingTask {
  readonly folder: string
}

/** A chain at a steady pace. */
export interface Steady {
  readonly blockMs: number
  readonly socket: boolean
  readonly confirmations: number
}

/** Requests and calls are per second, at the busiest node. */
export interface Cost extends Steady {
  readonly requests: number
  readonly calls: number
  readonly logCalls: number
  /** From each block's last confirmation to its match at the webhook, in ms. */
  readonly delays: ReadonlyArray<number>
}

export interface Following {
  readonly costs: ReadonlyArray<Cost>
  /** From each reorg to its last retraction and its last replacement, in ms. */
  readonly retracted: ReadonlyArray<number>
  readonly replaced: ReadonlyArray<number>
  readonly load: number
}

const REORGANISATIONS = { count: 25, depth: 3, matchesPerBlock: 5 }
const STEADY = { warmUpMs: 12_000, measuredMs: 144_000, nodes: 2 }

/** Blocks reach a node up to this fraction of the block interval after their slot. */
const JITTER = 0.15

interface Arrival {
  readonly at: number
  readonly type: string
  readonly event?: { readonly block: { readonly number: number } }
}

const until = (holds: () => boolean) =>
  Effect.repeat(Effect.sync(holds), { until: (held) => held, schedule: Schedule.spaced(5) }).pipe(
    Effect.timeout(30_000),
  )

/** Starts a network on the nodes. Returns what its webhook has received so far. */
const follow = Effect.fnUntraced(function* (
  database: string,
  nodes: ReadonlyArray<SimulatedNode>,
  { socket, confirmations }: Omit<Steady, "blockMs">,
) {
  const arrivals: Array<Arrival> = []
  const hook = createServer(async (request, response) => {
    arrivals.push({ ...((await json(request)) as Arrival), at: performance.now() })
    response.end()
  })
  yield* Effect.acquireRelease(
    Effect.promise(() => once(hook.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => hook.close()),
  )
  const { chain, wsUrl } = nodes[0]!
  const start = chain.head.number - confirmations
  const config = {
    chain_id: 1,
    urls: nodes.map(({ url }) => url),
    confirmations,
    start,
    ...(socket ? { ws_url: wsUrl } : {}),
  }
  const runtime = yield* startRuntime(
    database,
    [{ id: "live", module: "evm-rpc", config }],
    [{ id: "hook", module: "webhook", config: { url: `http://127.0.0.1:${(hook.address() as AddressInfo).port}` } }],
    [monitor("live", "hook", undefined, addressOf(1))],
  )
  yield* runtime.reached("live", start)
  return arrivals
})

const measureCost = Effect.fnUntraced(function* (database: string, steady: Steady) {
  const { blockMs, confirmations } = steady
  const history = 100
  const began = Date.now()
  const slotOf = (number: number) => began + (number - history) * blockMs
  const logs = [transfer(1, 2, 3, 4)]
  const chain = new SimulatedChain({ timestampOf: (number) => Math.floor(slotOf(number) / 1000) }).mine(history, logs)
  const nodes = yield* Effect.replicateEffect(simulatedNode(chain), STEADY.nodes)
  const arrivals = yield* follow(database, nodes, steady)
  const random = new Random(1, "jitter")
  const confirmedAt = new Map<number, number>()
  const mineFor = Effect.fnUntraced(function* (ms: number) {
    for (let i = 0; i < ms / blockMs; i++) {
      yield* Effect.sleep(Math.max(0, slotOf(chain.head.number + 1) + random.next() * JITTER * blockMs - Date.now()))
      confirmedAt.set(chain.head.number + 1 - confirmations, performance.now())
      chain.mine(1, logs)
    }
  })
  yield* mineFor(STEADY.warmUpMs)
  confirmedAt.clear()
  for (const node of nodes) {
    node.requests = 0
    node.counts.clear()
  }
  yield* mineFor(STEADY.measuredMs)
  const perSecond = (count: (node: SimulatedNode) => number) =>
    (1000 * Math.max(...nodes.map(count))) / STEADY.measuredMs
  const counted = {
    requests: perSecond(({ requests }) => requests),
    calls: perSecond(({ counts }) => counts.values().reduce((sum, count) => sum + count, 0)),
    logCalls: perSecond((node) => node.count("eth_getLogs")),
  }
  yield* until(() => arrivals.at(-1)?.event?.block.number === chain.head.number - confirmations)
  const arrivedAt = new Map(arrivals.map(({ event, at }) => [event?.block.number, at]))
  const delays = [...confirmedAt].map(([number, at]) => arrivedAt.get(number)! - at)
  return { ...steady, ...counted, delays } satisfies Cost
}, Effect.scoped)

const measureReorgs = Effect.fnUntraced(function* (database: string) {
  const { count, depth, matchesPerBlock } = REORGANISATIONS
  const logs = Array.from({ length: matchesPerBlock }, (_, i) => transfer(1, 2, 3, i))
  const matches = depth * matchesPerBlock
  const chain = new SimulatedChain().mine(100)
  const arrivals = yield* follow(database, [yield* simulatedNode(chain)], { socket: true, confirmations: 0 })
  const [retracted, replaced]: [Array<number>, Array<number>] = [[], []]
  for (let i = 0; i < count; i++) {
    arrivals.length = 0
    for (let j = 0; j < depth; j++) {
      chain.mine(1, logs)
      yield* Effect.sleep(100)
    }
    yield* until(() => arrivals.length === matches)
    const began = performance.now()
    chain.reorg(depth, { logs })
    yield* until(() => arrivals.length === 3 * matches)
    retracted.push(arrivals.findLast(({ type }) => type === "retracted")!.at - began)
    replaced.push(arrivals.at(-1)!.at - began)
  }
  return { retracted, replaced, load: loadavg()[0]! }
}, Effect.scoped)

const measure = Effect.fnUntraced(function* ({ folder }: FollowingTask) {
  const reorgs = yield* measureReorgs(join(folder, "reorgs.db"))
  const chains = [12_000, 200].flatMap((blockMs) =>
    [true, false].flatMap((socket) => [0, 12].map((confirmations): Steady => ({ blockMs, socket, confirmations }))),
  )
  const costs = yield* Effect.forEach(chains, (steady, i) => measureCost(join(folder, `steady-${i}.db`), steady), {
    concurrency: "unbounded",
  })
  return { ...reorgs, costs } satisfies Following
})

await contend((task: FollowingTask) => Effect.runPromise(measure(task)))
