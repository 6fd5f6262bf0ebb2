import { Schema } from "effect"
import { brokerFields } from "../../shared/broker/plugin.ts"

const { urls, ...access } = brokerFields("nats://host:4222")

export const Config = Schema.Struct({
  urls,
  subject: Schema.String.annotateKey({ description: "The subject to publish to. A stream must store it." }),
  ...access,
  token: Schema.optionalKey(Schema.String).annotateKey({ description: "A token to log in with." }),
  credentials: Schema.optionalKey(Schema.String).annotateKey({
    description: "A credentials file to log in with, as file:PATH.",
  }),
})
export type Config = typeof Config.Type
