/** One way to set a sink up. The first of a module is its default. */
export interface Destination {
  readonly module: string
  readonly title: string
  /** The questions to ask, by the key of the config that each answer sets. */
  readonly questions: Readonly<Record<string, string>>
}

export const DESTINATIONS: ReadonlyArray<Destination> = [
  { module: "slack", title: "Slack, by an incoming webhook", questions: { url: "The webhook's URL" } },
  {
    module: "slack",
    title: "Slack, by a bot token, which can also correct its messages",
    questions: { token: "The Bot User OAuth Token", channel: "The channel, such as #alerts" },
  },
  { module: "discord", title: "Discord", questions: { url: "The webhook's URL" } },
  { module: "telegram", title: "Telegram", questions: { token: "The bot's token", chat_id: "The chat's id" } },
  { module: "teams", title: "Microsoft Teams", questions: { url: "The workflow's URL" } },
  { module: "pagerduty", title: "PagerDuty", questions: { routing_key: "The integration key" } },
  {
    module: "email",
    title: "Email",
    questions: {
      url: "The mail server, as smtps://USER:PASSWORD@HOST",
      from: "The sender's address",
      to: "The recipient's address",
    },
  },
  {
    module: "ntfy",
    title: "ntfy",
    questions: { url: "The topic's URL", token: "An access token, if the topic needs one" },
  },
  { module: "alertmanager", title: "Alertmanager", questions: { urls: "Its URLs, separated by commas" } },
  { module: "log", title: "The server's log", questions: {} },
]

export const DESTINATION_NAMES = [...new Set(DESTINATIONS.map(({ module }) => module))]

export const isOptional = (module: string, key: string): boolean => module === "ntfy" && key === "token"

/**
 * Whether the value of a config key goes into `.env`. Whatever is not known to be harmless is kept out of the seeds.
 */
export const isSecret = (key: string): boolean =>
  !["channel", "chat_id", "thread_id", "from", "to", "format", "level"].includes(key)
