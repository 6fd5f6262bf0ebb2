/* Never run: `npm run types` checks it. The word after each expected error must be in the first line of that error. */
import { Context, Data, Effect, type Layer, Schema } from "effect"
import { HttpClient } from "effect/http"
import { Blockwatcher, layerSqlite, type PayloadOf } from "blockwatcher"
import { Address, EventsPlugin } from "blockwatcher/plugin/events"

type Same<A, B> = 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false
declare const holds: <_ extends true>() => void

class Shop extends Context.Service<Shop, { readonly size: number }>()("Shop") {}
class Bank extends Context.Service<Bank, { readonly open: boolean }>()("Bank") {}
class Mail extends Context.Service<Mail, { readonly last: number }>()("Mail") {}
class Down extends Data.TaggedError("Down") {}

class Order extends Schema.Class<Order>("Order")({
  id: Schema.BigIntFromString,
  to: Address,
  due: Schema.DateFromString,
  note: Schema.optional(Schema.String),
}) {
  get twice() {
    return this.id * 2n
  }
}

const orders = EventsPlugin.make({
  name: "orders",
  event: Order,
  config: Schema.Struct({ size: Schema.Int }),
  make: Effect.fn(function* (config) {
    holds<Same<typeof config.size, number>>()
    yield* HttpClient.HttpClient
    if ((yield* Shop).size > config.size) return yield* new Down()
    return {
      latest: Mail.useSync(({ last }) => last),
      after: Effect.fn(function* (position, limit) {
        holds<Same<typeof position | typeof limit, number>>()
        if (!(yield* Bank).open) return yield* new Down()
        return [{ position: position + 1, time: new Date(), events: [] }]
      }),
    }
  }),
})

const event = Schema.Struct({ station: Schema.Literals(["koeln", "mainz"]), cm: Schema.Int })
const config = Schema.Struct({ url: Schema.String })
const make = async () => ({ after: async () => [] })
const gauges = EventsPlugin.make({ name: "gauges", event, config, make })

const storage = layerSqlite({ path: ":memory:" })
const bare = Blockwatcher.layer({ storage })
const plain = Blockwatcher.layer({ storage, plugins: [gauges] })
const needy = Blockwatcher.layer({ storage, plugins: [orders] })
holds<Same<Layer.Services<typeof plain>, Layer.Services<typeof bare>>>()
holds<Same<Layer.Services<typeof needy>, Layer.Services<typeof bare> | Shop | Bank | Mail>>()

type Block = { readonly number: number; readonly hash: string }
const base = { id: "m", network: "n" }
const flood = gauges.monitor({ ...base, selector: { station: ["koeln"] }, predicate: "cm > 600" })
holds<Same<PayloadOf<typeof flood>, { station: "koeln" | "mainz"; cm: number; block: Block }>>()
const open = orders.monitor({ ...base, selector: { to: { list: "ours" }, note: "urgent" } })
holds<Same<PayloadOf<typeof open>, { id: bigint; to: string; due: number; note: string | null; block: Block }>>()
gauges.monitor({ ...base, gate: { type: "threshold", count: 3, window: "1m" } })

// @ts-expect-error statoin
gauges.monitor({ ...base, selector: { statoin: "koeln" } })
// @ts-expect-error cm
gauges.monitor({ ...base, selector: { cm: 5 } })
// @ts-expect-error koln
gauges.monitor({ ...base, selector: { station: "koln" } })
// @ts-expect-error predicat
gauges.monitor({ ...base, predicat: "true" })
// @ts-expect-error centimetres
export const depthOf = (reading: PayloadOf<typeof flood>) => reading.centimetres
// @ts-expect-error ulr
EventsPlugin.make({ name: "a", event, config, make: async ({ ulr }) => ({ after: async () => ulr }) })
// @ts-expect-error correction
EventsPlugin.make({ name: "a", event, make, correction: 300 })
// @ts-expect-error seq
EventsPlugin.make({ name: "a", event, make: async () => ({ after: async () => [{ seq: 1, time: 1, events: [] }] }) })
