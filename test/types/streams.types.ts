/* The items of a Stream of several monitors. Never run: `npm run types` checks it. */
import { Config, Stream } from "effect"
import { Feed, type FeedEvent, type FeedEventOf, type PayloadOf, type Started, type TypedMonitor } from "blockwatcher"
import { evmCall, evmDeposits, evmEvent } from "blockwatcher/plugins/evm-rpc"
import { solanaNativeBalance } from "blockwatcher/plugins/solana-rpc"
import { startTest } from "blockwatcher/testing"
import { expectTypeOf } from "vitest"

declare const runtime: Started
declare const text: string

const network = "eth"
const from = "beginning"
const sales = evmEvent({ id: "sales", network, event: "event Sold(uint256 price)", address: Config.String("MARKET") })
const listings = evmEvent({ id: "listings", network, event: "event Listed(string title)" })
const monitors = [sales, listings]

export const withEffect = Stream.map(Feed.stream([sales, listings], { from }), (item) => {
  expectTypeOf(item.monitor).toEqualTypeOf<"sales" | "listings">()
  expectTypeOf(item.late).toEqualTypeOf<boolean>()
  // @ts-expect-error only a sale has a price
  void item.event.args.price
  if (item.monitor === "sales") expectTypeOf(item.event.args.price).toEqualTypeOf<bigint>()
  else expectTypeOf(item.event.args.title).toEqualTypeOf<string>()
  if (item.monitor === listings.id && item.type === "retracted") return item.match_id + item.event.args.title
  return ""
})

export const withPromises = async () => {
  for await (const item of runtime.feed.stream(monitors, { from })) {
    expectTypeOf(item).toExtend<FeedEventOf<typeof monitors>>()
    if (item.monitor === "sales") expectTypeOf(item.event.args.price).toEqualTypeOf<bigint>()
  }
  const app = await startTest({ resources: { monitors } })
  for await (const item of app.feed.stream([sales, listings] as const, { from }))
    if (item.monitor === "listings") expectTypeOf(item.event.args.title).toEqualTypeOf<string>()
}

export const oneMonitor = async () => {
  for await (const item of runtime.feed.stream(sales, { from }))
    expectTypeOf(item).toExtend<FeedEvent<PayloadOf<typeof sales>>>()
}

export const generic = <A>(monitor: TypedMonitor<A>): AsyncIterable<FeedEvent<A>> =>
  runtime.feed.stream(monitor, { from })

export const idsThatAreNotLiteral = async () => {
  for await (const item of runtime.feed.stream(evmDeposits({ network, list: "customers", own: [] }), { from }))
    expectTypeOf(item.event.payment.amount).toEqualTypeOf<bigint>()
  for await (const item of runtime.feed.stream([evmEvent({ id: text, network, event: "event A(bool a)" })], { from }))
    expectTypeOf(item.monitor).toEqualTypeOf<string>()
}

export const addresses = () => {
  evmCall({ id: "c", network, function: "function f()", address: [Config.String("A"), text] })
  solanaNativeBalance({ id: "s", network, address: Config.String("A") })
  // @ts-expect-error an address is text
  evmEvent({ id: "e", network, event: "event A()", address: Config.Int("A") })
}
