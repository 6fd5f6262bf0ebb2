// my-plugins/orders/index.ts
import { Schema } from "effect"
import { pluginTools } from "blockwatcher/plugin"
import { EventsPlugin } from "blockwatcher/plugin/events"

type Listing = { orders: Array<{ id: number; paid_at: number }>; next: string | null }

export default EventsPlugin.make({
  name: "orders",
  event: Schema.Struct({ id: Schema.Int, country: Schema.String, cents: Schema.BigIntFromString }),
  config: Schema.Struct({ url: Schema.String, token: Schema.String }),
  sensitive: ["token"],

  make: async (config) => {
    const { fetch, secret } = pluginTools()
    const headers = { authorization: `Bearer ${await secret(config.token)}` }

    const get = async <Body>(path: string) => {
      const response = await fetch(config.url + path, { headers })
      if (!response.ok) throw new Error(`the shop returned ${response.status}`)
      return (await response.json()) as Body
    }

    return {
      latest: async () => (await get<{ now: number }>("/time")).now - 5,

      after: async (position, limit) => {
        const orders: Listing["orders"] = []
        let path: string | null = `/orders?paid_after=${position}`
        while (path !== null && orders.length < limit) {
          const listing: Listing = await get(path)
          orders.push(...listing.orders)
          path = listing.next
        }
        return orders.map((order) => ({
          position: order.paid_at,
          index: order.id,
          time: order.paid_at * 1000,
          events: [order],
        }))
      },
    }
  },
})
