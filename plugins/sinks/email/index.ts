import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `email`, as a program writes it. */
export type EmailConfig = Input<typeof Config.Encoded>

/**
 * Sends mail over SMTP. A retraction or resolution is a reply in the same thread.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import email from "blockwatcher/plugins/email"
 *
 * const mail = defineSink({
 *   id: "mail",
 *   module: email,
 *   config: { url: Config.Redacted("SMTP_URL"), from: "watcher@example.com", to: ["team@example.com"] },
 * })
 * ```
 */
export default destinationPlugin({
  name: "email",
  config: Config,
  sensitive: ["url", "oauth2.token_url", "oauth2.client_secret", "oauth2.refresh_token"],
  load: () => import("./sink.ts"),
})
