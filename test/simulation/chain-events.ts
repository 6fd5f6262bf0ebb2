import type { ChainView } from "../../server/devnet/simulated/view.ts"
import type { Random } from "../../server/devnet/simulated/random.ts"
import { nextTransactions } from "./rules/traffic.ts"
import type { ChainEvent } from "./schedule.ts"
import { DEEPEST } from "./setup.ts"
import { nextLogs, nextLogsOfFactory } from "./traffic.ts"
import type { Simulation } from "./simulation.ts"

const logsIn = ({ providers }: Simulation, random: Random) =>
  providers === null ? () => nextLogs(random) : (block: number) => nextLogsOfFactory(random, block)

const transactionsIn = ({ rules }: Simulation, random: Random) => (rules === null ? [] : () => nextTransactions(random))

/** Mines blocks and advances the nodes' faults. */
export const mine = (simulation: Simulation, random: Random, blocks: number): void => {
  simulation.providers?.step()
  simulation.chain.mine(blocks, logsIn(simulation, random), transactionsIn(simulation, random))
}

/** A fork that the chain may return to. It begins within the journal. */
export const isNear = ({ chain }: Simulation, fork: ChainView): boolean => {
  const shared = fork.fromGenesis.findLastIndex((block) => chain.isCanonical(block))
  return chain.head.number - shared <= DEEPEST
}

/** Applies an event to the chain. Returns the fork to return to later, if any. */
export const happen = (simulation: Simulation, random: Random, event: ChainEvent): ChainView | null => {
  const { chain } = simulation
  if (event._tag === "Mine") {
    mine(simulation, random, event.blocks)
    return null
  }
  const depth = Math.min(event.depth, chain.head.number - 1)
  if (depth < 1) return null
  const before = chain.fork()
  chain.reorg(depth, {
    length: depth + event.longer,
    logs: event.same ? "same" : logsIn(simulation, random),
    transactions: transactionsIn(simulation, random),
  })
  simulation.log(`${event._tag} of ${depth} blocks: head ${chain.head.number} ${chain.head.hash.slice(0, 10)}`)
  return event._tag === "Flip" ? before : null
}

/** Returns to a fork and extends it past the current head. */
export const flipBack = (simulation: Simulation, random: Random, fork: ChainView): void => {
  const { chain } = simulation
  const head = chain.head.number
  if (!isNear(simulation, fork)) return
  chain.switchTo(fork)
  mine(simulation, random, Math.max(0, head - chain.head.number) + random.between(0, 2))
  simulation.log(`back on the other fork: head ${chain.head.number} ${chain.head.hash.slice(0, 10)}`)
}
