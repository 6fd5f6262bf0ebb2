import { Context, Effect, Schedule } from "effect"
import { Resources } from "../../core/index.ts"
import { contend, type Measured, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { monitor, network, startRuntime } from "../runtime.ts"

/** Delivers every log of a chain to one sink: by a backfill, or by the first sync of a network. */
export interface BackfillTask extends ChainSize {
  readonly url: string
  readonly database: string
  readonly as: "backfill" | "sync"
}

const run = Effect.fnUntraced(function* ({ url, database, as, blocks, logsPerBlock }: BackfillTask) {
  const logs = blocks * logsPerBlock
  let delivered = 0
  const sink = { id: "count", deliver: () => Effect.sync(() => void delivered++) }
  const whole = network("made", url, 500)
  const atHead = { ...whole, config: { ...whole.config, start: blocks } }
  const runtime = yield* startRuntime(database, [as === "sync" ? whole : atHead], [sink], [], Effect.void, {})
  const definition = monitor("made", sink.id)
  const sync = Effect.andThen(runtime.putMonitor(definition), runtime.reached("made", blocks))
  if (as === "backfill") yield* sync

  const read = startClock()
  const { backfillMonitor, backfills } = Context.get(runtime.services, Resources)
  yield* as === "sync" ? sync : backfillMonitor(definition.id, { from: 1, sinks: [sink.id] })
  yield* Effect.repeat(backfills, {
    until: (jobs) => delivered >= logs && jobs.every(({ state }) => state === "DONE"),
    schedule: Schedule.spaced("50 millis"),
  })
  if (delivered !== logs) return yield* Effect.die(`${delivered} of ${logs} matches were delivered`)
  return read(logs)
})

await contend((task: BackfillTask): Promise<Measured> => Effect.runPromise(Effect.scoped(run(task))))
