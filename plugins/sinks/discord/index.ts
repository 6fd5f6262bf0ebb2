import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `discord`, as a program writes it. */
export type DiscordConfig = Input<typeof Config.Encoded>

/** Posts to a Discord channel through its webhook. */
export default destinationPlugin({
  name: "discord",
  config: Config,
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
