import { Schema } from "effect"
import { brokerFields } from "../../shared/broker/plugin.ts"

export const Config = Schema.Struct({
  ...brokerFields("amqps://host:5671/VIRTUAL_HOST"),
  exchange: Schema.optionalKey(Schema.String).annotateKey({
    description: "The exchange to publish to. It must exist. Without it, routing_key names a queue.",
  }),
  routing_key: Schema.optionalKey(Schema.String).annotateKey({
    description: "The routing key of every message. A fanout exchange needs none.",
  }),
})
export type Config = typeof Config.Type
