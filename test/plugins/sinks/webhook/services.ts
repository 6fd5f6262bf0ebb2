import { Option, Schema } from "effect"
import { type Answer, respond } from "../../../support/receiver.ts"

/** What a service makes of a message. `active` is the part in which markup and mentions take effect. */
interface Post {
  readonly shown: string
  readonly active: string
  readonly fits: boolean
}

/** The limits and answers of a service. */
export interface Service {
  /** None if the body has the wrong shape. */
  readonly read: (body: string) => Option.Option<Post>
  readonly perMinute: number
  readonly accepted: Answer
  readonly tooLong: Answer
  /** Asks for no wait, so that tests need none. */
  readonly limited: Answer
}

const { Array: List, Literal, Literals, NonEmptyString: Text, optionalKey, Struct } = Schema

const reader =
  <A>(schema: Schema.Codec<A>, read: (message: A, bytes: number) => Post) =>
  (body: string) =>
    Option.map(
      Schema.decodeUnknownOption(Schema.fromJsonString(schema))(body, { onExcessProperty: "error" }),
      (message) => read(message, Buffer.byteLength(body)),
    )

const json = (status: number, body: object) => respond(status, { body: JSON.stringify(body) })
const Flag = optionalKey(Schema.Boolean)

export const ROUTING_KEY = "R0123456789abcdef0123456789abcde"

const Slack: Service = {
  read: reader(
    Struct({
      text: Text,
      unfurl_links: Flag,
      unfurl_media: Flag,
      blocks: List(
        Struct({
          type: Literal("section"),
          text: Struct({ type: Literals(["plain_text", "mrkdwn"]), emoji: Flag, text: Text }),
        }),
      ),
    }),
    ({ text: fallback, blocks }) => ({
      shown: blocks.map(({ text }) => text.text).join("\n"),
      active: fallback + blocks.map(({ text }) => (text.type === "mrkdwn" ? text.text : "")).join(""),
      fits: blocks.length <= 50 && blocks.every(({ text }) => text.text.length <= 3_000),
    }),
  ),
  perMinute: 60,
  accepted: respond(200, { body: "ok" }),
  tooLong: respond(400, { body: "invalid_blocks" }),
  limited: respond(429, { headers: { "retry-after": "0" }, body: "rate_limited" }),
}

const Discord: Service = {
  read: reader(
    Struct({ content: Text, allowed_mentions: optionalKey(Struct({ parse: List(Text) })) }),
    ({ content, allowed_mentions }) => ({
      shown: content.replace(/^```\n|\n```$/g, ""),
      active: allowed_mentions?.parse.length === 0 ? content.replace(/```[^]*?```/g, "") : content,
      fits: content.length <= 2_000,
    }),
  ),
  perMinute: 30,
  accepted: respond(204),
  tooLong: json(400, { content: ["Must be 2000 or fewer in length."] }),
  limited: json(429, { message: "You are being rate limited.", retry_after: 0, global: false }),
}

const ENTITY = /&(?:lt|gt|amp|quot|#x[\da-f]+);/g
const Html = Text.check(
  Schema.makeFilter((text) => !/[<>&]/.test(text.replace(ENTITY, "").replace(/<(pre|b)>([^]*?)<\/\1>/g, "$2"))),
)

const Telegram: Service = {
  read: reader(
    Struct({
      chat_id: Literal("-100123"),
      parse_mode: Literal("HTML"),
      text: Html,
      link_preview_options: Struct({ is_disabled: Flag }),
    }),
    ({ text }) => {
      const shown = text.replace(/<.*?>/g, "").replace(ENTITY, "?")
      return { shown, active: text.replace(/<pre>[^]*?<\/pre>/g, ""), fits: shown.length <= 4_096 }
    },
  ),
  perMinute: 20,
  accepted: json(200, { ok: true, result: { message_id: 1 } }),
  tooLong: json(400, { ok: false, error_code: 400, description: "Bad Request: message is too long" }),
  limited: json(429, { ok: false, error_code: 429, parameters: { retry_after: 0 } }),
}

/** Only text runs are accepted: other elements render Markdown. */
const Card = Struct({
  type: Literal("AdaptiveCard"),
  version: Literals(["1.2", "1.3", "1.4"]),
  body: List(
    Struct({ type: Literal("RichTextBlock"), inlines: List(Struct({ type: Literal("TextRun"), text: Text })) }),
  ),
})

const Teams: Service = {
  read: reader(
    Struct({
      type: Literal("message"),
      attachments: Schema.Tuple([
        Struct({ contentType: Literal("application/vnd.microsoft.card.adaptive"), content: Card }),
      ]),
    }),
    ({ attachments: [{ content }] }, bytes) => ({
      shown: content.body.flatMap(({ inlines }) => inlines.map(({ text }) => text)).join("\n"),
      active: "",
      fits: bytes <= 28_000,
    }),
  ),
  perMinute: 5,
  accepted: respond(202),
  // A workflow accepts the request, and then fails to post it.
  tooLong: respond(202),
  limited: respond(429),
}

const alert = { routing_key: Literal(ROUTING_KEY), dedup_key: Text.check(Schema.isMaxLength(255)) }
const payload = Struct({
  summary: Text.check(Schema.isMaxLength(1_024)),
  source: Text,
  severity: Literals(["critical", "error", "warning", "info"]),
  custom_details: optionalKey(Schema.Record(Schema.String, Text)),
})

const PagerDuty: Service = {
  read: reader(
    Schema.Union([
      Struct({ ...alert, event_action: Literal("trigger"), payload }),
      Struct({ ...alert, event_action: Literal("resolve") }),
    ]),
    (event, bytes) => {
      if (event.event_action === "resolve")
        return { shown: `Retracted: match ${event.dedup_key}`, active: "", fits: true }
      const details = Object.entries(event.payload.custom_details ?? {}).map((entry) => JSON.stringify(entry))
      // The summary is forwarded to chats.
      return { shown: details.join("\n"), active: event.payload.summary, fits: bytes <= 512_000 }
    },
  ),
  perMinute: 120,
  accepted: json(202, { status: "success", message: "Event processed" }),
  tooLong: respond(413),
  limited: respond(429),
}

export const SERVICES = { Slack, Discord, Telegram, Teams, PagerDuty }
