import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `telegram`, as a program writes it. */
export type TelegramConfig = Input<typeof Config.Encoded>

/**
 * Posts to a Telegram chat as a bot.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import telegram from "blockwatcher/plugins/telegram"
 *
 * const alerts = defineSink({
 *   id: "alerts",
 *   module: telegram,
 *   config: { token: Config.Redacted("TELEGRAM_BOT_TOKEN"), chat_id: 4242 },
 * })
 * ```
 */
export default destinationPlugin({
  name: "telegram",
  config: Config,
  sensitive: ["token", "api_url"],
  load: () => import("./sink.ts"),
})
