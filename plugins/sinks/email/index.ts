import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `email`, as a program writes it. */
export type EmailConfig = Input<typeof Config.Encoded>

/** Sends mail over SMTP. A retraction or resolution is a reply in the same thread. */
export default destinationPlugin({
  name: "email",
  config: Config,
  sensitive: ["url", "oauth2.token_url", "oauth2.client_secret", "oauth2.refresh_token"],
  load: () => import("./sink.ts"),
})
