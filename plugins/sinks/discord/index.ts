import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Posts to a Discord channel through its webhook. */
export default destinationPlugin({
  name: "discord",
  config: Schema.Struct({ url: Schema.String.annotateKey({ description: "The URL of the channel's webhook." }) }),
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
