import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../../core/plugin/index.ts"

const Text = Schema.optionalKey(Schema.String)

const Config = Schema.Struct({ url: Text, token: Text, channel: Text, api_url: Text }).check(
  Schema.makeFilter((config) => {
    if (config.url !== undefined) {
      return (["token", "channel", "api_url"] as const)
        .filter((key) => config[key] !== undefined)
        .map((key) => ({
          path: [key],
          issue: "is not for a webhook, which has its own channel; remove this key or url",
        }))
    }
    return (["token", "channel"] as const)
      .filter((key) => config[key] === undefined)
      .map((key) => ({ path: [key], issue: "missing; give token and channel, or the url of an incoming webhook" }))
  }),
)

/** Posts to a Slack channel, as an app or through an incoming webhook. */
export default SinkPlugin.make({
  name: "slack",
  config: Config,
  sensitive: ["url", "token", "api_url"],
  masksSecrets: true,
  destination: true,
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./sink.ts")),
      ({ make }) => make(config),
    ),
})
