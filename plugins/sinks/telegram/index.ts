import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

const Id = Schema.Union([Schema.String, Schema.Int])

/** Posts to a Telegram chat as a bot. */
export default destinationPlugin({
  name: "telegram",
  config: Schema.Struct({
    token: Schema.String,
    chat_id: Id,
    thread_id: Schema.optionalKey(Schema.NullOr(Id)),
    api_url: Schema.optionalKey(Schema.NullOr(Schema.String)),
  }),
  sensitive: ["token", "api_url"],
  load: () => import("./sink.ts"),
})
