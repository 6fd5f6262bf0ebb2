import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `alertmanager`, as a program writes it. */
export type AlertmanagerConfig = Input<typeof Config.Encoded>

/**
 * Posts each match or alert to every member of an Alertmanager cluster, and ends it when that is retracted or resolved.
 *
 * In the name of a monitor's label, characters that Alertmanager does not allow become `_`. If the name is already
 * taken, as `severity` is, it gets the prefix `exported_`.
 *
 * Each field of the message adds an annotation `field_NAME`, and each link adds `NAME_url`, with the link's name in
 * lower case. An alert that has ended has the annotation `resolution`.
 *
 * Alertmanager has no resolve button. To end an alert by hand, find it by its label `alert_id`, and post its labels to
 * `/api/v2/alerts` with an `endsAt` in the past.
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
