import { Deferred, Effect } from "effect"
import { parseAbi, parseAbiItem } from "viem/utils"
import { contend, type Measured, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { EVENT, idleAddress, idleMonitors, network, startRuntime } from "../runtime.ts"

/**
 * Measures a network whose monitors match no log. They watch too many addresses for a filter at the node, so every log
 * is fetched and discarded. The clock starts when the network does, after the monitors are compiled.
 */
export interface IdleMonitorsTask extends ChainSize {
  readonly url: string
  readonly range: number
  readonly database: string
  readonly monitors: number
  /** Addresses of each monitor. */
  readonly addresses: number
  readonly isVaried: boolean
}

export interface IdleMonitorsRun extends Measured {
  /** The bytes of the heap that are in use at the end, after a garbage collection. */
  readonly retained: number
}

/** The ABI of a large contract: `Transfer`, nine other events and 30 functions. */
const LARGE_ABI = JSON.stringify([
  ...parseAbi([EVENT]),
  ...Array.from({ length: 39 }, (_, i) =>
    parseAbiItem(`${i < 9 ? "event" : "function"} other${i}(address account, uint256 amount)` as string),
  ),
])

/** Gives a quarter of the monitors each: nothing, their own indexed argument, their own predicate, and a copy of a large ABI. */
const varied = (one: ReturnType<typeof idleMonitors>[number], nth: number): object => {
  const { selector } = one
  return [
    () => one,
    () => ({ ...one, selector: { ...selector, args: { to: idleAddress(nth) } } }),
    () => ({ ...one, predicate: `args.value > ${nth} && args.to != "${idleAddress(nth)}"` }),
    () => ({ ...one, selector: { kind: "event", address: selector.address, abi: JSON.parse(LARGE_ABI) } }),
  ][nth % 4]!()
}

const watch = Effect.fnUntraced(function* (task: IdleMonitorsTask) {
  const { url, range, database, monitors, addresses, isVaried, blocks, logsPerBlock } = task
  const go = yield* Deferred.make<void>()
  const runtime = yield* startRuntime(
    database,
    [network("made", url, range)],
    [{ id: "count", deliver: () => Effect.void }],
    idleMonitors("made", "count", monitors, addresses).map((one, nth) => (isVaried ? varied(one, nth) : one)),
    Deferred.await(go),
  )
  const read = startClock()
  yield* Deferred.succeed(go, undefined)
  yield* runtime.reached("made", blocks)
  const measured = read(blocks * logsPerBlock)
  gc!()
  return { ...measured, retained: process.memoryUsage().heapUsed } satisfies IdleMonitorsRun
})

await contend((task: IdleMonitorsTask) => Effect.runPromise(Effect.scoped(watch(task))))
