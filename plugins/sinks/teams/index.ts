import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

/** Posts Adaptive Cards to a Microsoft Teams workflow. */
export default SinkPlugin.make({
  name: "teams",
  config: Schema.Struct({ url: Schema.String }),
  sensitive: ["url"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
