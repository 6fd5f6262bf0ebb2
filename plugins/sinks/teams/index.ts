import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

/** The `config` of a sink whose module is `teams`, as a program writes it. */
export type TeamsConfig = Input<typeof Config.Encoded>

/** Posts Adaptive Cards to a Microsoft Teams workflow. */
export default destinationPlugin({
  name: "teams",
  config: Config,
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
