/* The batches of one monitor and of several. Never run: `npm run types` checks it. */
import { Stream } from "effect"
import { type BatchMatchOf, Feed, type FeedBatch, type Started, type StreamError } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { expectTypeOf } from "vitest"

declare const runtime: Started
declare const saved: string | null

const network = "eth"
const from = 19_000_000
const sales = evmEvent({ id: "sales", network, event: "event Sold(uint256 price)" })
const listings = evmEvent({ id: "listings", network, event: "event Listed(string title)" })
const monitors = [sales, listings]

export const withEffect = Stream.map(Feed.batches([sales, listings], { from }), ({ matches }) => {
  for (const match of matches) {
    expectTypeOf(match.monitor).toEqualTypeOf<"sales" | "listings">()
    // @ts-expect-error only a sale has a price
    void match.event.args.price
    // @ts-expect-error a batch has an undo in place of retractions
    void match.type
    if (match.monitor === "sales") expectTypeOf(match.event.args.price).toEqualTypeOf<bigint>()
    else expectTypeOf(match.event.args.title).toEqualTypeOf<string>()
  }
})

expectTypeOf(Feed.batches(sales, { from })).toEqualTypeOf<Stream.Stream<FeedBatch<typeof sales>, StreamError, Feed>>()

export const withPromises = async () => {
  for await (const batch of runtime.feed.batches(monitors, {
    from: { eth: from },
    after: saved,
    ifChanged: "rebuild",
  })) {
    expectTypeOf(batch).toEqualTypeOf<FeedBatch<typeof monitors>>()
    for (const { monitor, event } of batch.matches)
      if (monitor === "sales") expectTypeOf(event.args.price).toEqualTypeOf<bigint>()
  }
  const app = await startTest({ resources: { monitors } })
  for await (const { matches } of app.feed.batches([sales, listings] as const, { from }))
    for (const match of matches)
      if (match.monitor === listings.id) expectTypeOf(match.event.args.title).toEqualTypeOf<string>()
}

export const oneMonitor = (match: BatchMatchOf<typeof sales>): bigint => match.event.args.price

export const options = () => {
  // @ts-expect-error a block is a number
  Feed.batches(sales, { from: 19_000_000n })
  // @ts-expect-error a block is a number
  Feed.batches(sales, { from: "19000000" })
  // @ts-expect-error it is "rebuild"
  Feed.batches(sales, { from, ifChanged: "Rebuild" })
  // @ts-expect-error `from` is needed also with a position
  Feed.batches(sales, { after: saved })
}
