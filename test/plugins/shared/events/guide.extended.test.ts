/* The examples of `EventsPlugin` that read an HTTP API. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { listen } from "../../../support/listen.ts"
import { exampleText } from "../../../support/user-files.ts"
import { waitFor } from "../../../support/wait.ts"
import { follow } from "./guide.ts"
import { ALL } from "./harness.ts"

const GAUGES = `import { Schema } from "effect"
import { pluginTools } from "blockwatcher/plugin"
import { EventsPlugin } from "blockwatcher/plugin/events"

export default EventsPlugin.make({
  name: "gauges",
  event: Schema.Struct({ station: Schema.String, cm: Schema.Int }),
  config: Schema.Struct({ url: Schema.String }),
  make: async ({ url }) => {
    const { fetch } = pluginTools()
    return {
      after: async (position, limit) => {
        const response = await fetch(url + "/readings?after=" + position + "&limit=" + limit)
        if (!response.ok) throw new Error("the API returned " + response.status)
        return (await response.json()).map((one) => ({ position: one.seq, time: one.at, events: [one] }))
      },
    }
  },
})
`

const files = { "gauges.ts": GAUGES, "prices.ts": exampleText("corrected-source/prices.ts") }

/** Serves the items after the parameter `after`, whose positions are 1, 2 and so on. Its first answer is an error. */
const serve = (items: ReadonlyArray<object>) => {
  let requests = 0
  return listen((request, response) => {
    const after = Math.max(0, Number(new URL(request.url!, "http://api").searchParams.get("after")))
    response.writeHead(requests++ === 0 ? 503 : 200).end(JSON.stringify(items.slice(after)))
  })
}

it.live("the smallest source finds a flood with a selector and a predicate", () =>
  Effect.gen(function* () {
    const readings = [
      ["koeln", 601],
      ["mainz", 700],
      ["koeln", 600],
      ["koeln", 900],
    ]
    const url = yield* serve(readings.map(([station, cm], i) => ({ seq: i + 1, at: 1_800_000_000_000, station, cm })))
    const flood = { id: "flood", selector: { station: "koeln" }, predicate: "cm > 600" }
    yield* (yield* follow("gauges", url, flood, { files })).holds("cm", [601, 900])
  }),
)

it.live("the source with Effect follows a correction", () =>
  Effect.gen(function* () {
    const tradeAt = (id: number, rev: number, price: number) => ({
      id,
      rev,
      at: "2027-01-01T10:00:00Z",
      trade: { symbol: "X", price },
    })
    const trades = [tradeAt(1, 0, 1.5), tradeAt(2, 0, 2.5)]
    const { holds } = yield* follow("prices", yield* serve(trades), ALL, { files })
    yield* holds("price", [1.5, 2.5])
    trades[0] = tradeAt(1, 1, 1.25)
    yield* holds("price", [1.25, 2.5])
  }),
)

it.live.each(["gauges", "prices"])("the client of %s obeys the egress policy", (module) =>
  Effect.gen(function* () {
    let requests = 0
    const url = yield* listen((_, response) => response.end(`${(requests++, "[]")}`))
    const { network } = yield* follow(module, url, ALL, { files, egress: { loopback: false, allow: [] } })
    const { error } = yield* waitFor("it fails", network, ({ error }) => error !== null)
    assert.match(error!, /egress policy/)
    assert.strictEqual(requests, 0)
  }),
)
