import { Schema } from "effect"

export const Config = Schema.Struct({
  url: Schema.String.annotateKey({ description: "The URL of the topic, such as https://ntfy.sh/my-topic." }),
  token: Schema.optionalKey(Schema.NullOr(Schema.String)).annotateKey({
    description: "An access token, if the topic is protected.",
  }),
})
export type Config = typeof Config.Type
