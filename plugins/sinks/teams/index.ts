import { Schema } from "effect"
import { destinationPlugin } from "../../shared/destination/plugin.ts"

/** Posts Adaptive Cards to a Microsoft Teams workflow. */
export default destinationPlugin({
  name: "teams",
  config: Schema.Struct({ url: Schema.String.annotateKey({ description: "The URL of the workflow's webhook." }) }),
  sensitive: ["url"],
  load: () => import("./sink.ts"),
})
