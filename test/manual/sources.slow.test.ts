import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Answer, type Arrived, respond, startReceiver } from "../support/receiver.ts"
import { assertShows, makeProject } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted, untilShown } from "./support/program-output.ts"
import { startServer, untilStatusShows } from "./support/server.ts"

const PAGE = "docs/guides/sources.md"
const { command, shown } = pageBlocks(PAGE)
const START = 1_767_225_600
const ORDERS_PER_RESPONSE = 2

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

const projectFor = (url: string) => makeProject([PAGE], { adapt: [["http://127.0.0.1:8080", url]] })

it.live("the guide to sources works as printed", () =>
  Effect.gen(function* () {
    const shop = yield* startShop
    const project = yield* projectFor(shop.url)
    assertShows(yield* project.run(command("plugin test")), shown("4 events"))

    const server = yield* startServer(project, `exec 2>&1\n${command("serve")}`)
    yield* untilShown(server, shown("Order 4"))
    assert.notInclude(server.output.stdout, "level=WARN")

    shop.isDown = true
    yield* untilStatusShows(project, shown("503"))

    shop.orders.push(order(5, 61, "not a number"), order(6, 62, "70000"))
    shop.now += 10
    shop.isDown = false
    yield* untilStatusShows(project, "did not decode and was skipped\nblockwatcher recheck")
    yield* untilPrinted(server, "Order 6 is worth 700 EUR")
  }),
)

it.live("a source that does not follow the links passes its checks but loses an order, as the guide warns", () =>
  Effect.gen(function* () {
    const shop = yield* startShop
    const { run, edit } = yield* projectFor(shop.url)
    edit("my-plugins/orders/index.ts", "path = listing.next", "path = null")
    const output = yield* run(command("plugin test"))
    assert.include(output, "3 events, 3 hits, 3 matches")
    assert.notInclude(output, "Order 4")
  }),
)
