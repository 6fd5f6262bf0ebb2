import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `pagerduty`, as a program writes it. */
export type PagerDutyConfig = Input<typeof Config.Encoded>

/**
 * Opens a PagerDuty incident for each match or alert, and resolves it when that is retracted or resolved.
 *
 * An alert's ID is the `dedup_key` of its incident.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import pagerduty from "blockwatcher/plugins/pagerduty"
 *
 * const pager = defineSink({
 *   id: "pager",
 *   module: pagerduty,
 *   config: { routing_key: Config.Redacted("PAGERDUTY_ROUTING_KEY") },
 * })
 * ```
 */
export default destinationPlugin({
  name: "pagerduty",
  config: Config,
  sensitive: ["routing_key", "api_url"],
  load: () => import("./sink.ts"),
})
