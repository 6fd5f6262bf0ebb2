import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { type Answer, type Arrived, respond, startReceiver } from "../support/receiver.ts"
import { assertShows, makeProject } from "./guide.ts"
import { servePage } from "./serve-page.ts"

const PAGE = "docs/guides/sources.md"
const START = 1_767_225_600
const ORDERS_PER_RESPONSE = 2

const shown = (text: string) => printed(PAGE, "text", text)

const order = (id: number, second: number, cents: string) => ({ id, paid_at: START + second, country: "DE", cents })

const json = (body: unknown) => respond(200, { body: JSON.stringify(body) })

/** Starts a shop in which three orders share a second, so that a response ends inside that position. */
const startShop = Effect.gen(function* () {
  const server = yield* startReceiver()
  const orders = [order(1, 0, "64000"), order(2, 7, "89900"), order(3, 7, "51000"), order(4, 7, "120000")]
  const shop = { url: server.origin, orders, now: START + 60, isDown: false }

  server.always(({ path, headers }: Arrived): Answer => {
    if (shop.isDown) return respond(503)
    if (headers["authorization"] !== "Bearer your-token") return respond(401)
    if (path === "/time") return json({ now: shop.now })
    const query = new URL(path, shop.url).searchParams
    const after = Number(query.get("paid_after"))
    const from = Number(query.get("skip"))
    const to = from + ORDERS_PER_RESPONSE
    const found = orders.filter(({ paid_at }) => paid_at > after)
    const next = found.length > to ? `/orders?paid_after=${after}&skip=${to}` : null
    return json({ orders: found.slice(from, to), next })
  })
  return shop
})

const projectFor = (url: string, edit = (code: string) => code) =>
  makeProject([PAGE], { adapt: (code) => edit(code.replace("http://127.0.0.1:8080", url)) })

it.live("the guide to sources works as printed", () =>
  Effect.gen(function* () {
    const shop = yield* startShop
    const project = yield* projectFor(shop.url)
    assertShows(yield* project.run(printed(PAGE, "sh", "plugin test")), shown("4 events"))

    const server = yield* servePage(PAGE, project)
    yield* server.waitForLog("Order 4")
    assert.notInclude(server.output.stdout, "level=WARN")

    shop.isDown = true
    yield* server.waitForOutput("npx blockwatcher status", shown("503"))

    shop.orders.push(order(5, 61, "not a number"), order(6, 62, "70000"))
    shop.now += 10
    shop.isDown = false
    yield* server.waitForOutput("npx blockwatcher status", "did not decode and was skipped\nblockwatcher recheck")
    yield* server.waitForText("Order 6 is worth 700 EUR")
  }),
)

it.live("a source that does not follow the links passes its checks but loses an order, as the guide warns", () =>
  Effect.gen(function* () {
    const shop = yield* startShop
    const { run } = yield* projectFor(shop.url, (code) => code.replace("path = listing.next", "path = null"))
    const output = yield* run(printed(PAGE, "sh", "plugin test"))
    assert.include(output, "3 events, 3 hits, 3 matches")
    assert.notInclude(output, "Order 4")
  }),
)
