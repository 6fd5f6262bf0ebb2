import { hash } from "node:crypto"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { Context, Effect, Fiber, Layer, References, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite, Resources } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { contend, type Measured, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { monitor, network } from "../runtime.ts"

/** Reads a chain for a list that holds none of its receivers: undisturbed (best of four), then while the list changes. */
export interface ListsTask extends ChainSize {
  readonly url: string
  readonly database: string
  readonly values: number
}

export interface ListsResult {
  readonly putMs: number
  /** What the list retains, in and outside the JavaScript heap. */
  readonly bytes: number
  readonly steady: Measured
  readonly changing: Measured
  readonly changeMs: ReadonlyArray<number>
}

const RANGE = 100

const addresses = (from: number, count: number) =>
  Array.from({ length: count }, (_, i) => `0x${hash("sha1", String(from + i))}`)

setFlagsFromString("--expose-gc")
const collect: () => void = runInNewContext("gc")

const usedBytes = Effect.sync(() => {
  collect()
  // Buffers are freed one collection later.
  collect()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}).pipe(Effect.delay("100 millis"))

const measure = Effect.fnUntraced(
  function* ({ url, database, values, blocks, logsPerBlock }: ListsTask) {
    const runtime = yield* Layer.build(
      Blockwatcher.layer({
        storage: layerSqlite({ path: database }),
        plugins: [evmRpc],
        resources: { sinks: [{ id: "count", deliver: () => Effect.void }] },
      }),
    )
    const resources = Context.get(runtime, Resources)
    const before = yield* usedBytes
    const putMs = yield* Effect.suspend(() => {
      const list = { id: "deposits", values: addresses(0, values) }
      const clock = startClock()
      return Effect.map(resources.putList(list), () => clock(0).ms)
    })
    const bytes = (yield* usedBytes) - before

    const read = Effect.fnUntraced(function* (id: string) {
      const { selector, ...rest } = monitor(id, "count")
      // Too many senders for a filter and none with logs: every log is fetched, however short the list is.
      const wide = { ...selector, args: { from: addresses(0, 501) } }
      yield* resources.putNetwork(network(id, url, RANGE))
      yield* resources.putMonitor({ ...rest, selector: { ...selector, args: { to: { list: "deposits" } } } })
      yield* resources.putMonitor({ ...rest, id: `${id}-wide`, selector: wide })
      const clock = startClock()
      const checkpoints = Context.get(runtime, Feed).checkpoints(id)
      yield* Stream.runDrain(Stream.takeUntil(checkpoints, ({ cursor }) => cursor.primary >= blocks))
      return clock(blocks * logsPerBlock)
    })
    const rounds = yield* Effect.forEach(["a", "b", "c", "d"], read)
    const steady = rounds.toSorted((a, b) => a.cpuMs - b.cpuMs)[0]!

    const changeMs: Array<number> = []
    const changes = yield* Effect.suspend(() => {
      const clock = startClock()
      const change = resources.changeList("deposits", { add: addresses(values + 10 * changeMs.length, 10) })
      return Effect.map(change, () => changeMs.push(clock(0).ms))
    }).pipe(Effect.delay("50 millis"), Effect.forever, Effect.forkScoped)
    const changing = yield* Effect.raceFirst(read("changing"), Fiber.join(changes))
    return { putMs, bytes, steady, changing, changeMs } satisfies ListsResult
  },
  Effect.provideService(References.MinimumLogLevel, "Error"),
)

await contend((task: ListsTask) => Effect.runPromise(Effect.scoped(measure(task))))
