import type { Input } from "../../../core/plugin/index.ts"
import { brokerPlugin } from "../../shared/broker/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `kafka`, as a program writes it. */
export type KafkaConfig = Input<typeof Config.Encoded>

/**
 * Publishes to a Kafka topic. The messages of a network go to one partition. Experimental.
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
  client: { "@platformatic/kafka": "2.15" },
  load: () => import("./sink.ts"),
})
