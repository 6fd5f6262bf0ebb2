/* A runtime with the three sources of payments, whose log is recorded. Its networks read only if a test asks for that. */
import { join } from "node:path"
import { Context, Effect, Layer, Logger, Metric } from "effect"
import { type SeedFile, Seeds } from "../../../../core/services/seeds.ts"
import log from "../../../../plugins/sinks/log/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import solanaRpc from "../../../../plugins/sources/solana-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { GraphqlServer } from "../../../../server/http.ts"
import { graphqlData } from "../../../support/graphql.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"

export const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
export const BOB = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"
export const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
export const DAI = "0x6B175474E89094C44Da98b954EedeAC495271d0F"
export const SOLANA_USDC = "EPjFWdd5AufqSSqeM2qN1xzybapC8G4wEGGkZwyTDt1v"
export const SOLANA_USDT = "Es9vMFrzaCERmJfrF4H2FYD4KCoNkY11McCe8BenwNYB"

export const PLUGINS = [evmRpc, bitcoinRpc, solanaRpc, webhook, log]

/** A sound monitor of USDC deposits, with some keys of its selector and of itself replaced. Undefined removes a key. */
export const tokenDeposits = (selector: object = {}, keys: object = {}) =>
  JSON.parse(
    JSON.stringify({
      id: "deposits",
      network: "eth",
      sinks: ["ledger"],
      selector: {
        kind: "event",
        address: [USDC],
        event: "event Transfer(address indexed from, address indexed to, uint256 value)",
        args: { to: { list: "customers" } },
        include: ["payment"],
        ...selector,
      },
      ...keys,
    }),
  )

export const seedOf = <Definition extends { readonly id: string }>(
  kind: SeedFile["kind"],
  definition: Definition,
): SeedFile => ({
  kind,
  path: `${kind}s/${definition.id}.json`,
  text: JSON.stringify(definition),
})

export const setUp = Effect.gen(function* () {
  const chain = new SimulatedChain().mine(30)
  const node = yield* simulatedNode(chain)
  const receiver = yield* startReceiver()
  const folder = yield* temporaryFolder
  yield* writeFiles(folder, { secret: `whsec_${btoa("0123456789abcdef0123456789abcdef")}` })

  const eth = (config: object = {}) => ({
    id: "eth",
    module: "evm-rpc",
    config: { chain_id: 1, urls: [node.url], confirmations: 12, start: 0, poll_interval_ms: 20, ...config },
  })
  const btc = (config: object = {}) => ({
    id: "btc",
    module: "bitcoin-rpc",
    config: { chain: "bitcoin", urls: [node.url], ...config },
  })
  const solana = { id: "solana", module: "solana-rpc", config: { chain: "mainnet", urls: [node.url] } }
  const ledger = { id: "ledger", module: "webhook", buffer: "DURABLE", config: { url: receiver.origin } }
  const signed = { ...ledger, config: { ...ledger.config, signing_secrets: [`file:${join(folder, "secret")}`] } }
  const customers = { id: "customers", values: [ALICE, BOB] }
  const sound = { networks: [eth()], sinks: [ledger], lists: [customers], monitors: [tokenDeposits()] }

  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void lines.push(`${logLevel}: ${String(message)}`))
  const recording = Effect.provide(Logger.layer([logger]))

  /** Takes the recorded lines, and returns those that match. Each begins with its level, as in `Warn: `. */
  const logged = (pattern: RegExp) => lines.splice(0).filter((line) => pattern.test(line))

  const start = Effect.fnUntraced(
    function* (options: Parameters<typeof startRuntime>[0], { reads = false } = {}) {
      const runtime = yield* startRuntime({
        plugins: PLUGINS,
        ...(!reads && { startAfter: Effect.never }),
        ...options,
      })
      yield* releaseNewDatabase(runtime)
      const serve = Effect.gen(function* () {
        const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 })
        const { url } = Context.get(yield* Effect.provideContext(Layer.build(layer), runtime), GraphqlServer)
        return (query: string, variables = {}) => Effect.promise(() => graphqlData(url, query, variables))
      })
      return { runtime, resources: resourcesOf(runtime), seeds: Context.get(runtime, Seeds), serve }
    },
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )

  return { chain, folder, receiver, eth, btc, solana, ledger, signed, customers, sound, recording, logged, start }
})

/** Makes the body of a test, whose log is recorded. */
export const scenario =
  (body: (setting: Effect.Success<typeof setUp>) => Generator<Effect.Effect<unknown, unknown, any>, void, never>) =>
  () =>
    Effect.flatMap(setUp, (setting) => setting.recording(Effect.gen(() => body(setting)))) as Effect.Effect<
      void,
      unknown
    >
