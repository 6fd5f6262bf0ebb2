/*
 * A source, written with Effect, for an API that can correct its newest 300 trades.
 *
 * `trade` is `Schema.Unknown`, so that `after` returns the events undecoded. blockwatcher then decodes them one by one, and
 * skips a malformed one with a fault. If `after` decoded them itself, one malformed event would stop the whole network.
 */
import { Effect, Schema } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { EventsPlugin } from "blockwatcher/plugin/events"

const Trades = Schema.Array(
  Schema.Struct({ id: Schema.Int, rev: Schema.Int, at: Schema.String, trade: Schema.Unknown }),
)

export default EventsPlugin.make({
  name: "prices",
  event: Schema.Struct({ symbol: Schema.String, price: Schema.Number }),
  config: Schema.Struct({ url: Schema.String }),
  corrections: 300,
  make: Effect.fn(function* ({ url }) {
    const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
    return {
      after: Effect.fn(function* (after, limit) {
        const response = yield* http.get(`${url}/trades`, { urlParams: { after, limit } })
        const trades = yield* HttpClientResponse.schemaBodyJson(Trades)(response)
        return trades.map(({ id, rev, at, trade }) => ({ position: id, hash: rev, time: at, events: [trade] }))
      }),
    }
  }),
})
