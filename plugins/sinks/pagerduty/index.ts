import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

/** Opens a PagerDuty incident for each match or alert, and resolves it when that is retracted or resolved. */
export default SinkPlugin.make({
  name: "pagerduty",
  config: Schema.Struct({ routing_key: Schema.String, api_url: Schema.optionalKey(Schema.NullOr(Schema.String)) }),
  sensitive: ["routing_key", "api_url"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
