import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `telegram`, as a program writes it. */
export type TelegramConfig = Input<typeof Config.Encoded>

/** Posts to a Telegram chat as a bot. */
export default destinationPlugin({
  name: "telegram",
  config: Config,
  sensitive: ["token", "api_url"],
  load: () => import("./sink.ts"),
})
