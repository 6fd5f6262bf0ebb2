import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `alertmanager`, as a program writes it. */
export type AlertmanagerConfig = Input<typeof Config.Encoded>

/**
 * Posts each match or alert to every member of an Alertmanager cluster, and ends it when that is retracted or resolved.
 *
 * @example
 * ```ts
 * import { defineSink } from "blockwatcher"
 * import alertmanager from "blockwatcher/plugins/alertmanager"
 *
 * const alerts = defineSink({
 *   id: "alerts",
 *   module: alertmanager,
 *   config: { urls: ["https://alertmanager.example.com"] },
 * })
 * ```
 */
export default destinationPlugin({
  name: "alertmanager",
  config: Config,
  sensitive: ["urls.*", "headers.*"],
  load: () => import("./sink.ts"),
})
