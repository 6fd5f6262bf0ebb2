import { Schema } from "effect"
import { brokerFields, brokerPlugin } from "../../shared/broker/plugin.ts"

/** Publishes to an exchange of RabbitMQ, or of another broker of AMQP 0-9-1 with publisher confirms. */
export default brokerPlugin({
  name: "amqp",
  config: Schema.Struct({
    ...brokerFields("amqps://host:5671/VIRTUAL_HOST"),
    exchange: Schema.optionalKey(Schema.String).annotateKey({
      description: "The exchange to publish to. It must exist. Without it, routing_key names a queue.",
    }),
    routing_key: Schema.optionalKey(Schema.String).annotateKey({
      description: "The routing key of every message. A fanout exchange needs none.",
    }),
  }),
  client: { amqplib: "2.4" },
  load: () => import("./sink.ts"),
})
