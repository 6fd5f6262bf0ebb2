import { Deferred, Effect } from "effect"
import { contend, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { network, startRuntime, idleMonitors } from "../runtime.ts"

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
}

const watch = Effect.fnUntraced(function* (task: IdleMonitorsTask) {
  const { url, range, database, monitors, addresses, blocks, logsPerBlock } = task
  const go = yield* Deferred.make<void>()
  const runtime = yield* startRuntime(
    database,
    [network("made", url, range)],
    [{ id: "count", deliver: () => Effect.void }],
    idleMonitors("made", "count", monitors, addresses),
    Deferred.await(go),
  )
  const read = startClock()
  yield* Deferred.succeed(go, undefined)
  yield* runtime.reached("made", blocks)
  return read(blocks * logsPerBlock)
})

await contend((task: IdleMonitorsTask) => Effect.runPromise(Effect.scoped(watch(task))))
