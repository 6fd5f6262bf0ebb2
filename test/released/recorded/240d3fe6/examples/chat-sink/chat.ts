/* A destination for a made-up chat service, which can post, reply to and edit messages. */
import { Schema } from "blockwatcher"
import { DestinationPlugin, plainText } from "blockwatcher/plugin/destination"

export default DestinationPlugin.make({
  name: "chat",
  config: Schema.Struct({ url: Schema.String }),
  sensitive: ["url"],
  rate: { requests: 10, windowMs: 1000 },
  make: async (config, { secret, send }) => {
    const url = await secret(config.url)
    return {
      address: url,
      post: async ({ card, parent }) =>
        (await send({ url, json: { text: plainText(card, 2000), reply_to: parent } }))?.id,
      edit: (id, card) => send({ method: "PATCH", url, json: { id, text: plainText(card, 2000) } }),
    }
  },
})
