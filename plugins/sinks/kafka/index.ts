import type { Input } from "../../../core/plugin/index.ts"
import { brokerPlugin } from "../../shared/broker/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `kafka`, as a program writes it. */
export type KafkaConfig = Input<typeof Config.Encoded>

/**
 * Publishes to a Kafka topic. The messages of a network go to one partition. Experimental.
 *
 * Messages have the headers `id`, `type` and `network`, and are sent uncompressed with `acks=all`. The key is the
 * delivery ID, so log compaction removes only duplicates. If you repartition the messages downstream, use the network
 * as their key to keep them in order.
 *
 * A `kafkas://` URL uses TLS, on port 9093 by default. The tests use the mock cluster of librdkafka 2.0.2, behind a
 * proxy that simulates TLS, logins and failures.
 *
 * @example
 * ```ts
 * import { defineSink } from "blockwatcher"
 * import kafka from "blockwatcher/plugins/kafka"
 *
 * const broker = defineSink({
 *   id: "broker",
 *   module: kafka,
 *   config: { urls: ["kafka://kafka.example.com:9092"], topic: "matches" },
 * })
 * ```
 */
export default brokerPlugin({
  name: "kafka",
  config: Config,
  client: { "@platformatic/kafka": "2.20" },
  load: () => import("./sink.ts"),
})
