import type { Input } from "../../../core/plugin/index.ts"
import { destinationPlugin } from "../../shared/destination/plugin.ts"
import { Config } from "./config.ts"

export type TeamsConfig = Input<typeof Config.Encoded>

/** Posts Adaptive Cards to a Microsoft Teams workflow. */
export default destinationPlugin({
  name: "teams",
  config: Config,
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
