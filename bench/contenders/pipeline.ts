import { Effect } from "effect"
import { contend, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { KEEP_ALL, monitor, network, RARELY, startRuntime } from "../runtime.ts"

/**
 * Measures the whole path from the node to the stored checkpoint. The clock starts with
 * `putMonitor`, which starts the source, and stops when the checkpoint reaches the head.
 */
export interface PipelineTask extends ChainSize {
  readonly url: string
  readonly range: number
  /** A SQLite file or a PostgreSQL URL. */
  readonly database: string
  /** Which logs match. With `quiet` the monitor watches an address that has none. */
  readonly matching: "rarely" | "all" | "quiet"
  /** The definition of a plugin's sink, in place of a function. */
  readonly sink?: { readonly module: string; readonly config: object; readonly buffer?: "MEMORY" | "DURABLE" }
  /** The URL of the sink's receiver. The clock also waits for that, because no checkpoint waits for a durable buffer. */
  readonly receiver?: string
  /** A chain that is read first, untimed, to warm up the JIT. */
  readonly warmUp?: ChainSize & { readonly url: string }
}

const NOBODY = "0x00000000000000000000000000000000000000ff"

const monitorOf = (matching: PipelineTask["matching"], network: string) =>
  matching === "quiet"
    ? monitor(network, "count", undefined, NOBODY)
    : monitor(network, "count", matching === "all" ? undefined : RARELY)

const watch = Effect.fnUntraced(function* (task: PipelineTask) {
  const { url, range, database, matching, blocks, logsPerBlock, warmUp } = task
  let delivered = 0
  const deliver = () => Effect.sync(() => delivered++)
  const networks = [
    network("made", url, range),
    ...(warmUp === undefined ? [] : [network("warm-up", warmUp.url, range)]),
  ]
  // The `inserts` contender copies the rows of `all` afterwards.
  const retention = matching === "all" ? KEEP_ALL : {}
  const runtime = yield* startRuntime(
    database,
    networks,
    [{ id: "count", ...(task.sink ?? { deliver }) }],
    [],
    Effect.void,
    retention,
  )
  let logs = 0
  const readChain = Effect.fnUntraced(function* (id: string, size: ChainSize) {
    yield* runtime.putMonitor(monitorOf(matching, id))
    yield* runtime.reached(id, size.blocks)
    logs += size.blocks * size.logsPerBlock
    if (task.receiver !== undefined) yield* Effect.promise(() => fetch(`${task.receiver}/?count=${logs}`))
  })
  if (warmUp !== undefined) yield* readChain("warm-up", warmUp)
  const read = startClock()
  yield* readChain("made", task)
  return { ...read(blocks * logsPerBlock), delivered }
})

await contend((task: PipelineTask) => Effect.runPromise(Effect.scoped(watch(task))))
