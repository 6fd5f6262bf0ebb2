import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `pagerduty`, as a program writes it. */
export type PagerDutyConfig = Input<typeof Config.Encoded>

/** Opens a PagerDuty incident for each match or alert, and resolves it when that is retracted or resolved. */
export default destinationPlugin({
  name: "pagerduty",
  config: Config,
  sensitive: ["routing_key", "api_url"],
  load: () => import("./sink.ts"),
})
