import { Schema } from "effect"
import { mentionKey } from "../../shared/destination/mention.ts"

const Id = Schema.Union([Schema.String, Schema.Int])

export const Config = Schema.Struct({
  token: Schema.String.annotateKey({ description: "The bot's token, from BotFather." }),
  chat_id: Id.annotateKey({ description: "The ID of the chat, or @name of a public channel." }),
  thread_id: Schema.optionalKey(Schema.NullOr(Id)).annotateKey({
    description: "The topic, in a group that has topics.",
  }),
  mention: mentionKey("@username or tg://user?id=ID"),
  api_url: Schema.optionalKey(Schema.NullOr(Schema.String)).annotateKey({
    description: "The base URL of the API; https://api.telegram.org by default.",
  }),
})
export type Config = typeof Config.Type
