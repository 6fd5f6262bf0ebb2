import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `discord`, as a program writes it. */
export type DiscordConfig = Input<typeof Config.Encoded>

/**
 * Posts to a Discord channel through its webhook.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import discord from "blockwatcher/plugins/discord"
 *
 * const alerts = defineSink({
 *   id: "alerts",
 *   module: discord,
 *   config: { url: Config.Redacted("DISCORD_WEBHOOK_URL") },
 * })
 * ```
 */
export default destinationPlugin({
  name: "discord",
  config: Config,
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
