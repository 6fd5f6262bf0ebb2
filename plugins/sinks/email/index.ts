import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `email`, as a program writes it. */
export type EmailConfig = Input<typeof Config.Encoded>

/**
 * Sends mail over SMTP. A retraction or resolution is a reply in the same thread.
 *
 * The sink verifies the server's certificate, and logs in only over TLS. Neither rule applies to an `smtp://` URL with
 * a loopback address.
 *
 * If the server accepts some recipients but temporarily refuses another, the sink retries that one for 21 minutes, or
 * until the sink restarts.
 *
 * If the OAuth 2 provider replaces the refresh token, the sink keeps the new one only in memory. After a restart or a
 * change of its config, it goes back to `oauth2.refresh_token`.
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
