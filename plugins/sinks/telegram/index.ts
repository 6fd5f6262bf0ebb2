import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

const Id = Schema.Union([Schema.String, Schema.Int])

/** Posts to a Telegram chat as a bot. */
export default SinkPlugin.make({
  name: "telegram",
  config: Schema.Struct({
    token: Schema.String,
    chat_id: Id,
    thread_id: Schema.optionalKey(Schema.NullOr(Id)),
    api_url: Schema.optionalKey(Schema.NullOr(Schema.String)),
  }),
  sensitive: ["token", "api_url"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
