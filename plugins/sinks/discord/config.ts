import { Schema } from "effect"
import { mentionKey } from "../../shared/destination/mention.ts"

export const Config = Schema.Struct({
  url: Schema.String.annotateKey({ description: "The URL of the channel's webhook." }),
  mention: mentionKey("@here, @everyone, <@USER_ID> or <@&ROLE_ID>"),
})
export type Config = typeof Config.Type
