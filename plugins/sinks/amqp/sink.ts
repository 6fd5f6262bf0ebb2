import { Effect } from "effect"
import { PluginRefused } from "../../../core/plugin/index.ts"
import { resolveBroker, type UrlForm } from "../../shared/broker/settings.ts"
import { brokerSink } from "../../shared/broker/sink.ts"
import type { Check } from "../../shared/destination/settings.ts"
import type { Config } from "./config.ts"
import { connect } from "./connection.ts"

const URLS: UrlForm = { plain: ["amqp", 5672], secure: ["amqps", 5671], hasPath: true }

/** How RabbitMQ's tools show the exchange whose name is empty. */
const DEFAULT_EXCHANGE = "amq.default"

const name: Check = (value) => (Buffer.byteLength(value) > 255 ? "it has over 255 bytes; shorten it" : null)

export const make = Effect.fnUntraced(function* (config: Config) {
  const { endpoints, settings } = yield* resolveBroker(config, URLS, {
    exchange: [config.exchange || undefined, name],
    routing_key: [config.routing_key || undefined, name],
  })
  const { exchange = DEFAULT_EXCHANGE, routing_key: routingKey = "" } = settings
  const target = { exchange: exchange === DEFAULT_EXCHANGE ? "" : exchange, routingKey }
  if (target.exchange === "" && routingKey === "") {
    return yield* PluginRefused.of([
      { path: "routing_key", message: "it is missing; set it to the name of a queue, or set exchange" },
    ])
  }
  return yield* brokerSink({ endpoints: () => endpoints, open: (endpoint) => connect(endpoint, target) })
})
