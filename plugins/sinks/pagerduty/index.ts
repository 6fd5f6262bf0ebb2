import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Opens a PagerDuty incident for each match or alert, and resolves it when that is retracted or resolved. */
export default destinationPlugin({
  name: "pagerduty",
  config: Schema.Struct({ routing_key: Schema.String, api_url: Schema.optionalKey(Schema.NullOr(Schema.String)) }),
  sensitive: ["routing_key", "api_url"],
  load: () => import("./sink.ts"),
})
