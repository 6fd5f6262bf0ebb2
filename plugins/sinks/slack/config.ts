import { Schema } from "effect"
import { mentionKey } from "../../shared/destination/mention.ts"

const Text = Schema.optionalKey(Schema.NullOr(Schema.String))

const MISSING = "missing; give token and channel, or the url of an incoming webhook"

export const Config = Schema.Struct({
  url: Text.annotateKey({ description: "The URL of an incoming webhook, instead of token and channel." }),
  token: Text.annotateKey({ description: "The app's bot token. It needs the scope chat:write." }),
  channel: Text.annotateKey({ description: "The channel that the app posts to: its ID, or #name." }),
  mention: mentionKey("<!channel>, <!here>, <@MEMBER_ID> or <!subteam^GROUP_ID>"),
  api_url: Text.annotateKey({ description: "The base URL of the API; https://slack.com/api by default." }),
}).check(
  Schema.makeFilter((config) => {
    if (typeof config.url === "string") {
      return (["token", "channel", "api_url"] as const)
        .filter((key) => typeof config[key] === "string")
        .map((key) => ({
          path: [key],
          issue: "is not for a webhook, which has its own channel; remove this key or url",
        }))
    }
    return (["token", "channel"] as const)
      .filter((key) => typeof config[key] !== "string")
      .map((key) => ({
        path: [key],
        issue:
          key === "channel" && config.channel === null
            ? 'is empty. In YAML, write "#name" in quotes, because # starts a comment'
            : MISSING,
      }))
  }),
)
export type Config = typeof Config.Type
