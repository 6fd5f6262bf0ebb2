import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `ntfy`, as a program writes it. */
export type NtfyConfig = Input<typeof Config.Encoded>

/**
 * Publishes to an ntfy topic. A retraction or resolution replaces its notification.
 *
 * That includes the resolution of an alert about a loss of funds, whose incident a pager would keep open.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import ntfy from "blockwatcher/plugins/ntfy"
 *
 * const phone = defineSink({
 *   id: "phone",
 *   module: ntfy,
 *   config: { url: Config.Redacted("NTFY_TOPIC_URL") },
 * })
 * ```
 */
export default destinationPlugin({
  name: "ntfy",
  config: Config,
  sensitive: ["url", "token"],
  load: () => import("./sink.ts"),
})
