import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Publishes to an ntfy topic. A retraction or resolution replaces its notification. */
export default destinationPlugin({
  name: "ntfy",
  config: Schema.Struct({ url: Schema.String, token: Schema.optionalKey(Schema.NullOr(Schema.String)) }),
  sensitive: ["url", "token"],
  load: () => import("./sink.ts"),
})
