import { Effect, Schema } from "effect"
import { headersSchema, SinkPlugin } from "../../../core/plugin/index.ts"

/** Posts each match or alert to every member of an Alertmanager cluster, and ends it when that is retracted or resolved. */
export default SinkPlugin.make({
  name: "alertmanager",
  config: Schema.Struct({
    urls: Schema.Array(Schema.String).check(Schema.isBetweenLength(1, 10)),
    headers: Schema.optionalKey(Schema.NullOr(headersSchema(["content-type"]))),
  }),
  sensitive: ["urls.*", "headers.*"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
