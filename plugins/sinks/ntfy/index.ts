import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

/** Publishes to an ntfy topic. A retraction or resolution replaces its notification. */
export default SinkPlugin.make({
  name: "ntfy",
  config: Schema.Struct({ url: Schema.String, token: Schema.optionalKey(Schema.NullOr(Schema.String)) }),
  sensitive: ["url", "token"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
