/* A program with a network and a webhook from `defineNetwork` and `defineSink`, whose secrets come from `Config`. */
import { inspect } from "node:util"
import { Config, ConfigProvider, Context, Effect, Exit, Layer, Logger, References, Scope } from "effect"
import { Blockwatcher, defineNetwork, defineSink, layerSqlite } from "../../../../core/index.ts"
import { Resources, type RuntimeOptions } from "../../../../core/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc, { evmEvent } from "../../../../plugins/sources/evm-rpc/index.ts"
import { TOKEN, TRANSFER } from "../../../released/chain.ts"
import type { Receiver } from "../../../support/receiver.ts"

export const CHAIN = { chain_id: 31337, start: 1, confirmations: 0, poll_interval_ms: 20 }

export const network = defineNetwork({
  id: "local",
  module: evmRpc,
  config: { ...CHAIN, url: Config.Redacted("RPC_URL") },
})

export const shop = defineSink({
  id: "shop",
  module: webhook,
  buffer: "DURABLE",
  retry: { initialBackoffMs: 10, maxBackoffMs: 50 },
  config: { url: Config.Redacted("SHOP_URL") },
})

export const transfers = evmEvent({
  id: "transfers",
  network: network.id,
  address: TOKEN,
  event: TRANSFER,
  sinks: [shop.id],
})

export const resources = { networks: [network], sinks: [shop], monitors: [transfers] }

export type Variables = Readonly<Record<string, string>>

/** Starts a runtime that sees only these variables, and collects its log at all levels. */
export const start = Effect.fnUntraced(function* (
  options: Partial<RuntimeOptions<unknown>>,
  variables: Variables = {},
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const log: Array<string> = []
  const logger = Logger.make((entry) => void log.push(inspect(Logger.formatStructured.log(entry), { depth: 10 })))
  const layer = Blockwatcher.layer({ storage: layerSqlite({ path: ":memory:" }), ...options }).pipe(
    Layer.provide(ConfigProvider.layer(ConfigProvider.fromEnvRecord(variables))),
    Layer.provide(Logger.layer([logger])),
    Layer.provide(Layer.succeed(References.MinimumLogLevel, "All")),
  )
  const services = yield* Layer.buildWithScope(layer, scope)
  return { services, log, resources: Context.get(services, Resources), stop: Scope.close(scope, Exit.void) }
})

/** The error with which a runtime fails to start. */
export const refusalOf = (options: Partial<RuntimeOptions<unknown>>, variables: Variables = {}) =>
  Effect.map(Effect.flip(start(options, variables)), (error) => error as Error)

/** The labels of a chain of so many blocks after the first. Each block has a transfer of its label. */
export const blocks = (count: number) => Array.from({ length: count + 1 }, (_, label) => label)

/** Waits until the receiver has accepted the transfer of this value, and returns that request. */
export const delivery = (receiver: Receiver, value: number) => {
  const isWanted = ({ body, answer }: Receiver["requests"][number]) =>
    answer.kind === "respond" && answer.status === 200 && JSON.parse(`${body}`).event?.args.value === `${value}`
  return Effect.map(
    receiver.waitUntil((requests) => requests.some(isWanted), 180_000),
    (requests) => requests.find(isWanted)!,
  )
}
