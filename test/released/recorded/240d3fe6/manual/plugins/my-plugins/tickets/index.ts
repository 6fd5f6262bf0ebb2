// my-plugins/tickets/index.ts
import { Schema } from "effect"
import { Permanent, pluginTools, SinkPlugin, Transient } from "blockwatcher/plugin"

export default SinkPlugin.make({
  name: "tickets",
  config: Schema.Struct({ url: Schema.String, token: Schema.String }),
  sensitive: ["token"],
  durable: true,

  make: async (config) => {
    const { fetch, secret } = pluginTools()
    const authorization = `Bearer ${await secret(config.token)}`
    const headers = { authorization, "content-type": "application/json" }

    const send = async (method: "PUT" | "DELETE", id: string, body?: string) => {
      const { ok, status } = await fetch(`${config.url}/tickets/${id}`, { method, headers, body })
      if (ok || (method === "DELETE" && status === 404)) return
      const reason = `the help desk returned ${status}`
      if (status === 400 || status === 422) throw new Permanent({ reason })
      throw new Transient({ reason })
    }

    return {
      timeoutMs: 10_000,
      deliver: async (event) => {
        if (event.type === "retracted") return send("DELETE", event.match_id)
        const matches = event.type === "digest" ? event.matches : [event]
        for (const match of matches) await send("PUT", match.id, JSON.stringify(match))
      },
    }
  },
})
