import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `slack`, as a program writes it. */
export type SlackConfig = Input<typeof Config.Encoded>

/** Posts to a Slack channel, as an app or through an incoming webhook. */
export default destinationPlugin({
  name: "slack",
  config: Config,
  sensitive: ["url", "token", "api_url"],
  load: () => import("./sink.ts"),
})
