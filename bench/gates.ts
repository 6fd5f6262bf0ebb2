/* Measures gates with many keys: `node --expose-gc bench/gates.ts [keys] [PostgreSQL URL of an empty database]`. */
import { join } from "node:path"
import { monitorEventLoopDelay } from "node:perf_hooks"
import { Console, Effect } from "effect"
import { layer as layerPostgres } from "../core/storage/postgres/service.ts"
import { layerSqlite } from "../core/storage/sqlite/layer.ts"
import { makeStepper } from "../test/core/rules/gates/stepper.ts"
import { temporaryFolder } from "../test/support/process.ts"

const [, , size = "1000000", url] = process.argv
const BLOCK = 10_000
const DAY = 86_400

const readings = (count: number, keyOf: (i: number) => number) =>
  Array.from({ length: count }, (_, i) => ({ key: `0x${keyOf(i).toString(16).padStart(40, "0")}`, value: 1 }))

const measure = Effect.fnUntraced(function* <E, R>(what: string, work: Effect.Effect<unknown, E, R>) {
  globalThis.gc?.()
  const { heapUsed, rss } = process.memoryUsage()
  const delay = monitorEventLoopDelay({ resolution: 1 })
  delay.enable()
  yield* Effect.sleep(5)
  const [began, cpu] = [performance.now(), process.cpuUsage()]
  yield* work
  const [ms, { user, system }] = [performance.now() - began, process.cpuUsage(cpu)]
  yield* Effect.sleep(5)
  delay.disable()
  const [wall, busy, stall, heap, resident] = [
    ms,
    (user + system) / 1000,
    delay.max / 1e6,
    heapUsed / 1e6,
    rss / 1e6,
  ].map(Math.round)
  yield* Console.log(
    `${what}: ${wall} ms, ${busy} ms of CPU, longest stall ${stall} ms, heap ${heap} MB, resident ${resident} MB`,
  )
})

/** Returns a function that mines and reads a block, and then forgets its readings, so that they use no memory. */
const miner = Effect.fnUntraced(function* (network: string, gate: object) {
  const { chain, read } = yield* makeStepper(network, [{ gate }])
  return Effect.fnUntraced(function* (seconds: number, block: ReturnType<typeof readings>) {
    chain.add(seconds, block)
    yield* read()
    block.length = 0
  })
})

const bench = Effect.gen(function* () {
  const sum = yield* miner("sum", { type: "sum", of: "value", above: "1000000000", window: "1d" })
  yield* sum(
    1,
    readings(BLOCK, () => 0),
  )
  yield* measure(
    `100 hits of a sum that holds ${BLOCK}`,
    sum(
      2,
      readings(100, () => 0),
    ),
  )

  const absence = yield* miner("absence", { type: "absence", window: "1d", by: "key" })
  const sizes = [5 * BLOCK, Number(size) / 2, Number(size)]
  // The first blocks are a second apart, so that the keys of one expire at each size.
  const expiring = sizes.length * BLOCK
  for (let keys = BLOCK, time = DAY + 1; keys <= Number(size); keys += BLOCK) {
    yield* absence(
      keys <= expiring ? keys / BLOCK : time,
      readings(BLOCK, (i) => keys - BLOCK + i),
    )
    if (!sizes.includes(keys)) continue
    const spread = readings(100, (i) => expiring + (i * (keys - expiring)) / 100)
    yield* measure(`${BLOCK} of ${keys} keys expire in one block`, absence(++time, []))
    yield* measure(`a batch of 100 among ${keys} keys`, absence(time, spread))
  }
}).pipe(Effect.scoped)

await Effect.gen(function* () {
  const path = join(yield* temporaryFolder, "gates.sqlite")
  yield* Effect.provide(bench, url === undefined ? layerSqlite({ path }) : layerPostgres(url))
}).pipe(Effect.scoped, Effect.runPromise)
