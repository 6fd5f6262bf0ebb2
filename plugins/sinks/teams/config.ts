import { Schema } from "effect"
import { mentionKey } from "../../shared/destination/mention.ts"

export const Config = Schema.Struct({
  url: Schema.String.annotateKey({ description: "The URL of the workflow's webhook." }),
  mention: mentionKey("sign-in addresses, such as alice@example.com"),
})
export type Config = typeof Config.Type
