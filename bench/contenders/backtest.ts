import { monitorEventLoopDelay } from "node:perf_hooks"
import { Effect, Stream } from "effect"
import { contend, type Measured, residentBytes, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { monitor, network, RARELY, startRuntime } from "../runtime.ts"

/** Reads a whole chain for one monitor: as a backtest, or as a network that catches up. */
export interface BacktestTask extends ChainSize {
  readonly url: string
  readonly database: string
  readonly as: "backtest" | "network"
  readonly matching: "rarely" | "all"
}

export interface BacktestResult extends Measured {
  readonly longestStallMs: number
  /** Of a backtest: the resident size after each quarter of the blocks. */
  readonly residentBytes: ReadonlyArray<number>
}

const run = Effect.fnUntraced(function* ({ url, database, as, matching, blocks, logsPerBlock }: BacktestTask) {
  const sinks = [{ id: "count", deliver: () => Effect.void }]
  const runtime = yield* startRuntime(database, [network("made", url, 500)], sinks, [], Effect.void, {})
  const definition = monitor("made", "count", matching === "all" ? undefined : RARELY)
  const quarters: Array<number> = []
  const delay = monitorEventLoopDelay({ resolution: 1 })
  delay.enable()
  const read = startClock()
  yield* as === "network"
    ? Effect.andThen(runtime.putMonitor(definition), runtime.reached("made", blocks))
    : Stream.runForEach(runtime.backtest(definition, { from: 1 }), ({ scanned }) =>
        Effect.sync(() => void (4 * scanned >= blocks * (quarters.length + 1) && quarters.push(residentBytes()))),
      )
  return { ...read(blocks * logsPerBlock), longestStallMs: delay.max / 1e6, residentBytes: quarters }
})

await contend((task: BacktestTask): Promise<BacktestResult> => Effect.runPromise(Effect.scoped(run(task))))
