/* Calls a destination attempt by attempt, with made-up messages. */
import { Effect, Layer, Logger } from "effect"
import type { Json, Message, SinkPlugin } from "../../../../core/plugin/index.ts"
import { aMessage, type Said, sendAll, waitingOf } from "../../../support/destinations/deliveries.ts"
import { makeSink, pluginServices } from "../sink.ts"

export const TRANSACTION_URL = aMessage().links[0]!.url

/** An item's key, how its message differs from `aMessage`, and the same for the alert that it reopens. */
export type Told = readonly [key: string, message?: Partial<Message>, reopens?: Partial<Message>]

export const FIRING = { status: "firing" } as const
export const RESOLVED = { status: "resolved", text: "Resolved after 42 min" } as const
export const RETRACTED = { retracted: true, text: "Removed by a reorg: 250,000 USDC" } as const

const saidOf = ([key, over, reopens]: Told): Said => ({
  key,
  message: aMessage({ time: null, ...over }),
  ...(reopens && { reopens: aMessage(reopens) }),
})

/** Makes a sink that lasts for the scope, and keeps its receipts. */
export const startDestination = Effect.fnUntraced(function* (
  plugin: SinkPlugin,
  config: unknown,
  services: ReturnType<typeof pluginServices> = pluginServices(),
) {
  const sink = yield* Effect.provide(makeSink(plugin, config), yield* Layer.build(services))
  const receipts = new Map<string, Json>()
  return {
    sink,
    check: sink.check!,
    receipts,
    /** One attempt for one delivery. Several items are a digest of `aggregate`. */
    deliver: (...told: ReadonlyArray<Told>) => {
      const { event, delivery } = waitingOf(receipts, ...told.map(saidOf))
      return sink.deliver(event, delivery)
    },
    deliverAll: (told: ReadonlyArray<Told>) => sendAll(sink, receipts, told.map(saidOf)),
  }
})

/** Why `make` refuses a config. */
export const refusalOf = (plugin: SinkPlugin, config: unknown, env: Readonly<Record<string, string>> = {}) =>
  startDestination(plugin, config, pluginServices(env)).pipe(
    Effect.flip,
    Effect.map(({ message }) => message),
  )

/** A layer that records the log. */
export const recordLog = () => {
  const lines: Array<string> = []
  return { lines, layer: Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))]) }
}
