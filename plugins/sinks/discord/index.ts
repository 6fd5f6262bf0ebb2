import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Posts to a Discord channel through its webhook. */
export default destinationPlugin({
  name: "discord",
  config: Schema.Struct({ url: Schema.String }),
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
