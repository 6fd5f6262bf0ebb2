import type { Input } from "../../../core/plugin/index.ts"
import { brokerPlugin } from "../../shared/broker/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `amqp`, as a program writes it. */
export type AmqpConfig = Input<typeof Config.Encoded>

/**
 * Publishes to an exchange of RabbitMQ, or of another broker of AMQP 0-9-1 with publisher confirms.
 *
 * Declare the exchange, the queue and their binding yourself, so the sink's user needs only write permission. If
 * neither `username` nor the URL names a user, the sink logs in with the certificate in `tls.cert`, or else as `guest`.
 *
 * Messages are persistent. Each has the properties `message_id` and `type`, and the header `network`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import amqp from "blockwatcher/plugins/amqp"
 *
 * const broker = defineSink({
 *   id: "broker",
 *   module: amqp,
 *   config: {
 *     urls: ["amqps://rabbit.example.com"],
 *     exchange: "chain",
 *     routing_key: "matches",
 *     username: "blockwatcher",
 *     password: Config.Redacted("AMQP_PASSWORD"),
 *   },
 * })
 * ```
 */
export default brokerPlugin({
  name: "amqp",
  config: Config,
  client: { amqplib: "2.4" },
  load: () => import("./sink.ts"),
})
