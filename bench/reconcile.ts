import { mkdtemp, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Context, Effect, Layer, Stream } from "effect"
import { GraphqlServer } from "../server/http.ts"
import { factsOf } from "../core/model/match-facts.ts"
import type { Measured, Reported } from "./contender.ts"
import { runContender, serveChain } from "./processes.ts"
import { monitor, network, startRuntime } from "./runtime.ts"

/** `node bench/reconcile.ts [rows]` reconciles a sound ledger, and one that is ten times as long. */

const LOGS_PER_BLOCK = 10
const smaller = Number(process.argv[2] ?? 20_000)

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))

const measure = Effect.fnUntraced(function* (count: number) {
  const chain = yield* Effect.acquireRelease(
    Effect.promise(() => serveChain({ blocks: count / LOGS_PER_BLOCK, logsPerBlock: LOGS_PER_BLOCK })),
    ({ stop }) => Effect.sync(stop),
  )
  const calls = Effect.promise(async () => Object.values((await chain.stats()).calls).reduce((a, b) => a + b, 0))
  const [deposits, sinks] = [monitor("made", "ledger"), [{ id: "ledger", deliver: () => Effect.void }]]
  // The network never starts, so that it makes no calls of its own.
  const runtime = yield* startRuntime(":memory:", [network("made", chain.url, 500)], sinks, [deposits], Effect.never)
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true })
  const { url } = Context.get(yield* Effect.provideContext(Layer.build(server), runtime.services), GraphqlServer)

  const lines = ["id,block,hash,address,asset,amount"]
  yield* Stream.runForEach(runtime.backtest(deposits.id, { from: 1 }), (item) =>
    Effect.sync(() => {
      if (item._tag !== "BacktestMatch") return
      const { match, block, hash, transfer } = factsOf(item.match)
      lines.push([match, block, hash, transfer!.address, transfer!.asset, transfer!.amount].join())
    }),
  )
  const ofBacktest = yield* calls
  const rows = join(folder, "rows.csv")
  yield* Effect.promise(() => writeFile(rows, lines.join("\n")))
  const result = yield* Effect.promise(() => runContender<Reported<Measured>>("reconcile", { url, rows }))
  console.log(
    `${result.logs} rows: ${result.ms.toFixed(0)} ms, ${result.cpuMs.toFixed(0)} ms of the command's CPU, peak ${(result.peakRss / 1e6).toFixed(0)} MB, ` +
      `${(yield* calls) - ofBacktest} calls to the backtest's ${ofBacktest} (target: a tenth more)`,
  )
  return result
}, Effect.scoped)

try {
  const [small, large] = await Effect.runPromise(Effect.all([measure(smaller), measure(10 * smaller)]))
  const ratio = (key: keyof typeof small) => (large[key] / small[key]).toFixed(1)
  console.log(`ratios: time ${ratio("ms")}, CPU ${ratio("cpuMs")}, memory ${ratio("peakRss")} (target: 12)`)
} finally {
  await rm(folder, { recursive: true, force: true })
}
