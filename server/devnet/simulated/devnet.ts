import { Clock, Effect, Random as EffectRandom, type Scope } from "effect"
import { backgroundJob } from "../../../core/plugin/for-server.ts"
import type { Address } from "viem"
import { announceReorg } from "../../http/graphiql-countdown.ts"
import { DevnetError } from "../error.ts"
import { onChainPort } from "../port.ts"
import { TOKEN_ADDRESS } from "../token.ts"
import { movesOf } from "../traffic.ts"
import { FAULT_KINDS } from "./catalog.ts"
import { SimulatedChain } from "./chain.ts"
import { type Change, Mischief } from "./mischief.ts"
import { SimulatedNode } from "./node.ts"
import { Random } from "./random.ts"
import { HOLDERS, logOf, tokenState } from "./token-logs.ts"
import type { LogSpec } from "./view.ts"

/**
 * The choices of how faulty the nodes are: no faults, detectable faults at up to two nodes, or any fault at any node.
 */
export const FAULT_LEVELS = ["none", "some", "all"] as const
export type FaultLevel = (typeof FAULT_LEVELS)[number]

/** A chain in memory, and the nodes that serve it. */
export interface SimulatedDevnet {
  readonly chainId: 31337
  readonly urls: ReadonlyArray<string>
  readonly token: Address
  /** The last of the blocks that it begins with. */
  readonly lastOfPast: number
}

export interface SimulatedOptions {
  readonly faults: FaultLevel
  readonly seed: number
  /** The time between blocks. Default 1000. */
  readonly blockMs?: number
  /** The port of the first node. By default it is 8545, or a free port if that one is in use. */
  readonly chainPort?: number | undefined
}

const CHAIN_ID = 31_337 as const
const NODES = 3

/** The number of blocks that are kept. It is a few hours' worth, which bounds the memory of a long-running devnet. */
const KEPT_BLOCKS = 10_000

/** Blocks that the chain begins with. */
const FIRST_BLOCKS = 100

/** Blocks between two reorgs, and how deep they are. */
const REORG_EVERY = [18, 22] as const
const REORG_DEPTH = [3, 4] as const

/** How many blocks a fault lasts. */
const FAULT_LASTS = [10, 45] as const

const SAFE_DEPTH = 8
const FINALIZED_DEPTH = 16

const startNode = (chain: SimulatedChain, port: number): Effect.Effect<SimulatedNode, DevnetError, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.tryPromise({
      try: () => SimulatedNode.start(chain, port),
      catch: (error) => new DevnetError({ reason: `a simulated node cannot listen: ${String(error)}`, cause: error }),
    }),
    (node) => Effect.promise(() => node.stop()),
  )

const mischiefOf = (nodes: ReadonlyArray<SimulatedNode>, { faults, seed }: SimulatedOptions): Mischief | null => {
  if (faults === "none") return null
  return new Mischief(nodes, {
    random: new Random(seed, "faults"),
    kinds: faults === "all" ? FAULT_KINDS : FAULT_KINDS.filter(({ isFound }) => isFound),
    most: faults === "all" ? nodes.length : nodes.length - 1,
    lasts: FAULT_LASTS,
  })
}

/** Logs the changes, then the active faults. */
const logChanges = (changes: ReadonlyArray<Change>, mischief: Mischief) =>
  Effect.gen(function* () {
    for (const { node, fault, began } of changes)
      yield* Effect.logInfo(
        `devnet: node ${node.port} ${began ? `now ${fault.says}` : "is healthy again"} (${fault.name})`,
      )
    const wrong = mischief.active.map(({ node, fault }) => `${node.port} ${fault.name}`).join(", ")
    yield* Effect.logInfo(`devnet: ${wrong === "" ? "all nodes are healthy" : `active faults: ${wrong}`}`)
  })

/** The logs of the token traffic in one second. */
const logsOf = (second: number) => Effect.map(movesOf(second, HOLDERS), (moves) => moves.map(logOf))

/** Adds a block, and marks those that are safe and finalized now. */
const mine = Effect.fnUntraced(function* (chain: SimulatedChain) {
  chain.mine(1, yield* logsOf(chain.head.number + 1))
  chain.safe = Math.max(0, chain.head.number - SAFE_DEPTH)
  chain.finalized = Math.max(0, chain.head.number - FINALIZED_DEPTH)
})

/** Replaces the newest blocks, keeping about half of their logs and adding new ones. */
const reorganise = Effect.fnUntraced(function* (chain: SimulatedChain, depth: number) {
  const first = chain.head.number - depth + 1
  const blocks: Array<ReadonlyArray<LogSpec>> = []
  for (let number = first; number < first + depth; number++)
    blocks.push([
      ...(yield* Effect.filter(chain.at(number)?.logs ?? [], () => EffectRandom.nextBoolean)),
      ...(yield* logsOf(yield* EffectRandom.nextIntBetween(0, 60))),
    ])
  chain.reorg(depth, { logs: (number) => blocks[number - first]! })
  yield* Effect.logInfo(
    `devnet: a reorg replaced ${depth === 1 ? `block ${first}` : `blocks ${first} to ${first + depth - 1}`}`,
  )
})

/** Mines forever, with occasional reorgs. Faults can start or end with each block. */
const keepMining = Effect.fnUntraced(function* (
  chain: SimulatedChain,
  mischief: Mischief | null,
  { seed, blockMs = 1000 }: SimulatedOptions,
): Effect.fn.Return<never> {
  const random = new Random(seed, "reorganisations")
  let nextReorg = chain.head.number + random.between(...REORG_EVERY)
  const mineNext = Effect.gen(function* () {
    yield* announceReorg((nextReorg - chain.head.number + 1) * blockMs)
    yield* Effect.sleep(blockMs)
    if (chain.head.number >= nextReorg) {
      yield* reorganise(chain, random.between(...REORG_DEPTH))
      nextReorg = chain.head.number + random.between(...REORG_EVERY)
    }
    yield* mine(chain)
    const changes = mischief?.step() ?? []
    if (mischief !== null && changes.length > 0) yield* logChanges(changes, mischief)
  })
  return yield* backgroundJob("mine the simulated chain", mineNext)
})

/**
 * Starts an in-memory chain with the devnet's token, traffic and reorgs, until the scope closes. Three nodes
 * serve it over HTTP and WebSocket. The seed determines their faults, and every change is logged.
 */
export const startSimulatedDevnet: (
  options: SimulatedOptions,
) => Effect.Effect<SimulatedDevnet, DevnetError, Scope.Scope> = Effect.fn("devnet.simulated")(function* (options) {
  const clock = yield* Clock.Clock
  const chain = new SimulatedChain({
    chainId: CHAIN_ID,
    seed: `${options.seed}`,
    keep: KEPT_BLOCKS,
    state: tokenState,
    timestampOf: () => Math.floor(clock.currentTimeMillisUnsafe() / 1000),
  })
  const seeded = EffectRandom.withSeed(options.seed)
  yield* seeded(Effect.repeat(mine(chain), { times: FIRST_BLOCKS - 1 }))
  const first = yield* onChainPort(options.chainPort, (port) => startNode(chain, port))
  const others = yield* Effect.replicateEffect(startNode(chain, 0), NODES - 1)
  const nodes = [first, ...others]
  yield* Effect.forkScoped(seeded(keepMining(chain, mischiefOf(nodes, options), options)))
  return {
    chainId: CHAIN_ID,
    urls: nodes.map(({ url }) => url),
    token: TOKEN_ADDRESS,
    lastOfPast: FIRST_BLOCKS,
  } satisfies SimulatedDevnet
})
