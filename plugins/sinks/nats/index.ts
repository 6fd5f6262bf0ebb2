import type { Input } from "../../../core/plugin/index.ts"
import { brokerPlugin } from "../../shared/broker/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `nats`, as a program writes it. */
export type NatsConfig = Input<typeof Config.Encoded>

/**
 * Publishes to a subject of a NATS JetStream stream.
 *
 * The user must be allowed to publish to `subject`, and to subscribe to `_INBOX.>`. It should also be allowed to
 * publish to `$JS.API.STREAM.MSG.GET.STREAM_NAME`, or a retried message can be stored twice. That can also happen if
 * a stream with work-queue retention has already deleted the first copy.
 *
 * With a `tls://` URL, the sink connects only over TLS. The server's TLS option `handshake_first` is not supported.
 *
 * @example
 * ```ts
 * import { defineSink } from "blockwatcher"
 * import nats from "blockwatcher/plugins/nats"
 *
 * const broker = defineSink({
 *   id: "broker",
 *   module: nats,
 *   config: { urls: ["nats://nats.example.com:4222"], subject: "chain.matches" },
 * })
 * ```
 */
export default brokerPlugin({
  name: "nats",
  config: Config,
  sensitive: ["token", "credentials"],
  client: { "@nats-io/jetstream": "3.5", "@nats-io/transport-node": "3.5" },
  load: () => import("./sink.ts"),
})
