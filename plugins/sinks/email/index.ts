import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

/** Sends mail over SMTP. A retraction or resolution is a reply in the same thread. */
export default SinkPlugin.make({
  name: "email",
  config: Schema.Struct({
    url: Schema.String,
    from: Schema.String,
    to: Schema.Union([Schema.String, Schema.Array(Schema.String).check(Schema.isMinLength(1))]),
  }),
  sensitive: ["url"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
