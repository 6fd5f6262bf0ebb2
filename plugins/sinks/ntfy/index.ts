import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Publishes to an ntfy topic. A retraction or resolution replaces its notification. */
export default destinationPlugin({
  name: "ntfy",
  config: Schema.Struct({
    url: Schema.String.annotateKey({ description: "The URL of the topic, such as https://ntfy.sh/my-topic." }),
    token: Schema.optionalKey(Schema.NullOr(Schema.String)).annotateKey({
      description: "An access token, if the topic is protected.",
    }),
  }),
  sensitive: ["url", "token"],
  load: () => import("./sink.ts"),
})
