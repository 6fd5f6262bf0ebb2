/* Calls a destination as the runtime does, with made-up messages. */
import { Effect, Layer, Logger } from "effect"
import type { DeliveryItem, Json, Message, Sink, SinkPlugin, Waiting } from "../../../core/plugin/index.ts"
import { aMatch, digestDelivery, makeSink, matchDelivery, pluginServices } from "./sink.ts"

export const TRANSACTION_URL = `https://etherscan.io/tx/0x${"5e".repeat(32)}`

export const aMessage = (rest: Partial<Message> = {}): Message => ({
  title: "Large treasury outflow",
  severity: "warning",
  text: "250,000 USDC from Treasury to 0x7099…79C8",
  fields: [
    { name: "to", value: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8", url: "https://etherscan.io/address/0x7099" },
    { name: "value", value: "250,000 USDC", url: null },
  ],
  links: [{ name: "Transaction", url: TRANSACTION_URL }],
  time: null,
  status: "match",
  retracted: false,
  test: false,
  monitor: "outflow",
  network: "mainnet",
  labels: { team: "security" },
  ...rest,
})

/** An item's key, how its message differs from `aMessage`, and the same for the alert that it reopens. */
export type Told = readonly [key: string, message?: Partial<Message>, reopens?: Partial<Message>]

export const FIRING = { status: "firing" } as const
export const RESOLVED = { status: "resolved", text: "Resolved after 42 min" } as const
export const RETRACTED = { retracted: true, text: "Removed by a reorganisation: 250,000 USDC" } as const

/** Makes a sink that lasts for the scope, and keeps its receipts. */
export const startDestination = Effect.fnUntraced(function* (
  plugin: SinkPlugin,
  config: unknown,
  services: ReturnType<typeof pluginServices> = pluginServices(),
) {
  const sink: Sink = yield* Effect.provide(makeSink(plugin, config), yield* Layer.build(services))
  const receipts = new Map<string, Json>()
  const itemOf = ([key, rest, reopens]: Told): DeliveryItem => {
    const message = aMessage(rest)
    return {
      key,
      matches: [aMatch(key)],
      message,
      reopens: reopens && aMessage(reopens),
      receipt: message.retracted || message.status === "resolved" ? receipts.get(key) : undefined,
      keep: (receipt) => Effect.sync(() => receipts.set(key, JSON.parse(JSON.stringify(receipt)))),
    }
  }
  const waiting = (...told: ReadonlyArray<Told>): Waiting => {
    const matches = told.map(([key]) => aMatch(key))
    const [event, delivery] = told.length === 1 ? matchDelivery(matches[0]!) : digestDelivery(matches)
    return { event, delivery: { ...delivery, items: Effect.sync(() => told.map(itemOf)) } }
  }
  /** One attempt for one delivery. Several items are a digest of `aggregate`. */
  const deliver = (...told: ReadonlyArray<Told>) => {
    const { event, delivery } = waiting(...told)
    return sink.deliver(event, delivery)
  }
  /** Delivers a backlog of single items. */
  const deliverAll = Effect.fnUntraced(function* (told: ReadonlyArray<Told>) {
    for (let done = 0; done < told.length;) {
      yield* sink.ready ?? Effect.void
      done += yield* sink.deliverMany!(told.slice(done).map((one) => waiting(one)))
    }
  })
  return { sink, check: sink.check!, receipts, deliver, deliverAll }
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
