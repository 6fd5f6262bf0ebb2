import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Context, Effect, Layer, Logger, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite } from "../core/index.ts"
import solanaRpc from "../plugins/sources/solana-rpc/index.ts"
import { residentBytes, startClock } from "./contender.ts"
import { addressOf, DEPOSITS, GENESIS, WATCHED } from "./solana-node.ts"

/** `node bench/solana.ts` reads full Solana blocks for a long list of addresses, through the whole runtime. */

const WARM_UP = 32
const BLOCKS = 192
const TARGET = 8

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const node = fork(join(import.meta.dirname, "solana-node.ts"), [`${WARM_UP + BLOCKS}`])
const [{ url, bytes }] = (await once(node, "message")) as [{ readonly url: string; readonly bytes: number }]
const list = { list: "deposits" }
let delivered = 0

const measure = Effect.gen(function* () {
  const selectors = [
    { kind: "token_balance", owner: list, direction: "in" },
    { kind: "native_balance", address: list, direction: "in" },
  ]
  const runtime = yield* Layer.build(
    Blockwatcher.layer({
      storage: layerSqlite({ path: join(folder, "solana.db") }),
      plugins: [solanaRpc],
      resources: {
        lists: [{ id: list.list, values: Array.from({ length: WATCHED }, (_, i) => addressOf(`watched ${i}`)) }],
        networks: [{ id: "solana", module: "solana-rpc", config: { chain: GENESIS, url, start: 1 } }],
        sinks: [{ id: "count", deliver: () => Effect.sync(() => void delivered++) }],
        monitors: selectors.map((selector) => ({ id: selector.kind, network: "solana", selector, sinks: ["count"] })),
      },
    }),
  )
  const reached = (slot: number) =>
    Context.get(runtime, Feed)
      .checkpoints("solana")
      .pipe(
        Stream.takeUntil(({ cursor }) => cursor.primary >= slot),
        Stream.runDrain,
      )
  yield* reached(WARM_UP)
  const clock = startClock()
  yield* reached(WARM_UP + BLOCKS)
  return { ...clock(0), resident: residentBytes() }
})

try {
  const { ms, cpuMs, resident } = await Effect.runPromise(Effect.provide(Effect.scoped(measure), Logger.layer([])))
  if (delivered !== (WARM_UP + BLOCKS) * DEPOSITS) throw new Error(`${delivered} deposits were delivered`)
  const rate = (time: number) => ((1000 * BLOCKS) / time).toFixed(1)
  console.log(`solana: blocks of ${(bytes / 1e6).toFixed(1)} MB, ${WATCHED} watched addresses, ${DEPOSITS} deposits in each
  ${rate(cpuMs)} blocks per second of CPU (target: ${TARGET}), ${rate(ms)} per second, RSS ${(resident / 2 ** 20).toFixed(0)} MiB`)
} finally {
  node.kill()
  await rm(folder, { recursive: true, force: true })
}
