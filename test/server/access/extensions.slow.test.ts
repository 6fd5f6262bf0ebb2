import { inspect } from "node:util"
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import evmRpc, { evmFunction } from "../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { RecordingTracer } from "../../support/recording-tracer.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { openEventStream, serveScopes } from "./support.ts"

const KEY = "the-key-of-the-price-service"

it.live("a secret that a function quotes is in no answer, log line or span", () => {
  const seen: Array<unknown> = []
  const { tracer, spans } = new RecordingTracer()
  const logger = Logger.make(({ message, cause }) => void seen.push(message, cause))
  return Effect.gen(function* () {
    const chain = new SimulatedChain().mine(1, [transfer(1, 2, 3, 2)])
    const node = yield* simulatedNode(chain)
    const folder = yield* temporaryFolder
    yield* writeFiles(folder, { key: KEY })
    const leak = evmFunction({
      signature: "function leak(uint256 n) returns (uint256)",
      secrets: { key: `file:${folder}/key` },
      run: ([n], { secrets }) =>
        n === 1n ? Effect.withSpan(Effect.fail(new Error(`refused ${secrets.key}`)), "own") : (secrets.key as never),
    })
    const selector = { kind: "event", event: TRANSFER, reads: { x: { plugin: "leak", args: ["$args.value"] } } }
    const runtime = yield* startRuntime({
      plugins: [evmRpc, leak],
      resources: {
        networks: [{ id: "n", module: "evm-rpc", config: { chain_id: 1, url: node.url, confirmations: 0, start: 1 } }],
        monitors: [{ id: "m", network: "n", selector, predicate: "reads.x > 0", sinks: ["s"] }],
        sinks: [{ id: "s", deliver: () => Effect.void }],
      },
    })
    const url = yield* Effect.provide(serveScopes, runtime)
    for (const query of [
      "{ monitors { error warning } faults { text } }",
      '{ explain(monitor: "m", block: 1) { text event } }',
      'subscription { backtest(monitor: "m", from: 1) { ... on BacktestProgress { problems waitingFor } ... on BacktestSkipped { reason } } }',
    ]) {
      const answer = Effect.promise(async () => (await openEventStream(url, "admin-token", { query })).text())
      seen.push(yield* waitFor(query, answer, (text) => text.includes("leak")))
    }
    chain.mine(1, [transfer(1, 2, 3, 1)])
    const { monitors } = resourcesOf(runtime)
    seen.push(
      yield* waitFor("the throw shows", monitors, ([one]) => `${one!.error} ${one!.warning}`.includes("refused ***")),
    )
    seen.push(spans.map(({ status, attributes }) => [status, attributes]))
    assert.notInclude(inspect(seen, { depth: 12, maxArrayLength: null, maxStringLength: null }), KEY)
  }).pipe(Effect.withTracer(tracer), Effect.provide(Logger.layer([logger])))
})
