import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Sends mail over SMTP. A retraction or resolution is a reply in the same thread. */
export default destinationPlugin({
  name: "email",
  config: Schema.Struct({
    url: Schema.String.annotateKey({ description: "The mail server, such as smtps://user:password@host." }),
    from: Schema.String.annotateKey({ description: "The sender's address." }),
    to: Schema.Union([Schema.String, Schema.Array(Schema.String).check(Schema.isMinLength(1))]).annotateKey({
      description: "The recipient's address, or several.",
    }),
  }),
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
