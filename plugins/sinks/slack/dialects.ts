/* The services that take Slack's webhooks. They run on any host, so the path of the URL tells them apart. */
import type { MentionSyntax } from "../../shared/destination/mention.ts"
import type { Post } from "../../shared/destination/sink.ts"
import { bodyOf } from "./format.ts"
import { markdownOf } from "./markdown.ts"

interface Dialect {
  readonly service: string
  readonly mentions: MentionSyntax
  readonly bodyOf: (post: Post<unknown>) => object
  /** A request that posts nothing. */
  readonly empty: object
  /** Whether an empty message and an unknown webhook both get a 400, and nothing else does. */
  readonly refusesAlike?: boolean
}

export const SLACK: Dialect = {
  service: "Slack",
  mentions: {
    read: (written) =>
      /^<(?:!(?:channel|here|everyone|subteam\^[A-Z\d]+)|@[UW][A-Z\d]+)>$/.exec(written.replace(/\|[^>]*/, ""))?.[0],
    advice:
      "write <!channel>, <!here>, <@U012AB3CD> with a member's id, or <!subteam^S012AB3CD> with a user group's id",
  },
  bodyOf: ({ card, plain, mentions }) => bodyOf(card, plain ? "text" : "blocks", mentions),
  empty: { text: "" },
}

const MATTERMOST: Dialect = {
  service: "Mattermost",
  mentions: {
    read: (written) => /^(?:@(?!everyone$)[\w.-]+|<!(?:channel|here|all)>|<@[a-z\d]{26}>)$/.exec(written)?.[0],
    advice: "in Mattermost, write @channel, @here, or @ and the name of a user or group",
  },
  bodyOf: ({ card, mentions }) => ({ text: markdownOf(card, mentions) }),
  empty: { text: "" },
  refusesAlike: true,
}

const ROCKET_CHAT: Dialect = {
  service: "Rocket.Chat",
  mentions: {
    read: (written) => /^@(?!(?:everyone|channel)$)[\w.-]+$/.exec(written)?.[0],
    advice: "in Rocket.Chat, write @all, @here, or @ and the name of a user or team",
  },
  bodyOf: ({ card, mentions }) => ({ text: markdownOf(card, mentions), parseUrls: false }),
  empty: {},
}

/** The dialect for an unknown service, which may be a relay to Slack or may ignore `blocks`. */
const UNKNOWN: Dialect = {
  ...SLACK,
  bodyOf: ({ card, plain, mentions }) => bodyOf(card, plain ? "text" : "both", mentions),
}

export const dialectOf = ({ pathname }: URL): Dialect => {
  if (/\/hooks\/[a-z\d]{26}$/.test(pathname)) return MATTERMOST
  if (/\/hooks\/\w{17,24}\/[^/]+$/.test(pathname)) return ROCKET_CHAT
  return pathname.startsWith("/services/T") ? SLACK : UNKNOWN
}
