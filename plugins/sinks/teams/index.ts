import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `teams`, as a program writes it. */
export type TeamsConfig = Input<typeof Config.Encoded>

/**
 * Posts Adaptive Cards to a Microsoft Teams workflow.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import teams from "blockwatcher/plugins/teams"
 *
 * const alerts = defineSink({
 *   id: "alerts",
 *   module: teams,
 *   config: { url: Config.Redacted("TEAMS_WORKFLOW_URL") },
 * })
 * ```
 */
export default destinationPlugin({
  name: "teams",
  config: Config,
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
