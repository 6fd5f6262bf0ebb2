import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `slack`, as a program writes it. */
export type SlackConfig = Input<typeof Config.Encoded>

/**
 * Posts to a Slack channel, as an app or through an incoming webhook.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import slack from "blockwatcher/plugins/slack"
 *
 * const alerts = defineSink({
 *   id: "alerts",
 *   module: slack,
 *   config: { token: Config.Redacted("SLACK_BOT_TOKEN"), channel: "#alerts" },
 * })
 * ```
 */
export default destinationPlugin({
  name: "slack",
  config: Config,
  sensitive: ["url", "token", "api_url"],
  load: () => import("./sink.ts"),
})
