import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Sends mail over SMTP. A retraction or resolution is a reply in the same thread. */
export default destinationPlugin({
  name: "email",
  config: Schema.Struct({
    url: Schema.String,
    from: Schema.String,
    to: Schema.Union([Schema.String, Schema.Array(Schema.String).check(Schema.isMinLength(1))]),
  }),
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
