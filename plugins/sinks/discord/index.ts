import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

/** Posts to a Discord channel through its webhook. */
export default SinkPlugin.make({
  name: "discord",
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
