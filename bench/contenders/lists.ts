import { hash } from "node:crypto"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { Context, Effect, Layer, Logger, Stream } from "effect"
import { range } from "effect/Array"
import { Blockwatcher, Feed, layerSqlite, Resources } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { contend, type Measured, startClock } from "../contender.ts"
import type { ChainSize } from "../generated-chain.ts"
import { monitor, network } from "../runtime.ts"

/** Reads a chain for lists that hold none of its receivers: undisturbed and in turns, then while each list changes. */
export interface ListsTask extends ChainSize {
  readonly url: string
  readonly database: string
  /** The number of addresses in each list. */
  readonly sizes: ReadonlyArray<number>
}

export interface ListResult {
  readonly values: number
  readonly putMs: number
  /** What the list retains, in and outside the JavaScript heap. */
  readonly bytes: number
  /** One for each round. */
  readonly steady: ReadonlyArray<Measured>
  readonly changing: ReadonlyArray<Measured>
  readonly changeMs: ReadonlyArray<number>
}

/** Many short rounds, because the machine's speed changes within seconds. */
const ROUNDS = 61
const CHANGING_ROUNDS = 8
const RANGE = 100

const listOf = (values: number) => `deposits-${values}`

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
  function* ({ url, database, sizes, blocks, logsPerBlock }: ListsTask) {
    const runtime = yield* Layer.build(
      Blockwatcher.layer({
        storage: layerSqlite({ path: database }),
        plugins: [evmRpc],
        resources: { sinks: [{ id: "count", deliver: () => Effect.void }] },
      }),
    )
    const resources = Context.get(runtime, Resources)
    const put = Effect.fnUntraced(function* (values: number) {
      const before = yield* usedBytes
      const putMs = yield* Effect.suspend(() => {
        const list = { id: listOf(values), values: addresses(0, values) }
        const clock = startClock()
        return Effect.map(resources.putList(list), () => clock(0).ms)
      })
      return { values, putMs, bytes: (yield* usedBytes) - before, steady: [] as Array<Measured> }
    })

    /** Removes a list's last round. It stays until the next has ended, because a list's first monitor checks all values. */
    const cleanUps = new Map<number, Effect.Effect<unknown, unknown>>()

    const read = Effect.fnUntraced(function* (values: number, round: number | string) {
      const id = `${listOf(values)}-${round}`
      const { selector, ...rest } = monitor(id, "count")
      // Too many senders for a filter and none with logs: every log is fetched, however short the list is.
      const wide = { ...selector, args: { from: addresses(0, 501) } }
      yield* resources.putNetwork(network(id, url, RANGE))
      yield* resources.putMonitor({ ...rest, selector: { ...selector, args: { to: { list: listOf(values) } } } })
      yield* resources.putMonitor({ ...rest, id: `${id}-wide`, selector: wide })
      const clock = startClock()
      const checkpoints = Context.get(runtime, Feed).checkpoints(id)
      yield* Stream.runDrain(Stream.takeUntil(checkpoints, ({ cursor }) => cursor.primary >= blocks))
      const measured = clock(blocks * logsPerBlock)
      yield* cleanUps.get(values) ?? Effect.void
      const monitors = [rest.id, `${id}-wide`].map((each) => resources.deleteMonitor(each))
      cleanUps.set(values, Effect.all([...monitors, resources.deleteNetwork(id)]))
      return measured
    })

    const readWhileChanging = Effect.fnUntraced(function* (values: number) {
      const changeMs: Array<number> = []
      const changes = Effect.suspend(() => {
        const clock = startClock()
        const change = resources.changeList(listOf(values), { add: addresses(values + 10 * changeMs.length, 10) })
        return Effect.map(change, () => changeMs.push(clock(0).ms))
      }).pipe(Effect.delay("50 millis"), Effect.forever)
      const reads = Effect.forEach(range(1, CHANGING_ROUNDS), (round) => read(values, `changing-${round}`))
      return { changing: yield* Effect.raceFirst(reads, changes), changeMs }
    })

    const lists = yield* Effect.forEach(sizes, put)
    // In turns and in alternating order, so that a slow moment of the machine affects the lists alike.
    for (let round = 0; round < ROUNDS; round++)
      for (const { values, steady } of round % 2 === 0 ? lists : lists.toReversed())
        steady.push(yield* read(values, round))
    const results: ReadonlyArray<ListResult> = yield* Effect.forEach(lists, (list) =>
      Effect.map(readWhileChanging(list.values), (changed) => ({ ...list, ...changed })),
    )
    return { results }
  },
  Effect.provide(
    Logger.layer([Logger.make(({ logLevel, message }) => logLevel === "Error" && console.error(message))]),
  ),
)

await contend((task: ListsTask) => Effect.runPromise(Effect.scoped(measure(task))))
