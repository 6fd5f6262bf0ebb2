import { Effect, Schema } from "effect"
import { secretsOf } from "../../../core/plugin/index.ts"
import { checkBy, makeClient } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below, type Check, httpUrl, resolveSettings, token } from "../../shared/destination/settings.ts"
import { channelSink } from "../../shared/destination/sink.ts"
import { bodyOf } from "./format.ts"

const CHAT_LIMIT = { requests: 1, windowMs: 1_000, burst: 1 }
const GROUP_LIMIT = { requests: 20, windowMs: 60_000, burst: 3 }

const ADVICE: ReadonlyArray<readonly [description: RegExp, advice: string]> = [
  [
    /chat not found|PEER_ID_INVALID|chat was de/i,
    "check chat_id, which is negative for a group, and add the bot to the chat",
  ],
  [/thread not found|TOPIC_/i, "set thread_id to an open topic of the group, or remove it"],
  [/blocked by|can't initiate/i, "open the chat with the bot, and press Start"],
  [/rights|CHAT_WRITE_FORBIDDEN|CHAT_RESTRICTED|^Forbidden/i, "add the bot to the chat, and allow it to post"],
]

const Outcome = Schema.Struct({
  ok: Schema.Boolean,
  error_code: Schema.optionalKey(Schema.Number),
  description: Schema.optionalKey(Schema.String),
  parameters: Schema.optionalKey(
    Schema.Struct({
      retry_after: Schema.optionalKey(Schema.Number),
      migrate_to_chat_id: Schema.optionalKey(Schema.Number),
    }),
  ),
})
const Posted = Schema.Struct({ result: Schema.Struct({ message_id: Schema.Number }) })

const botToken: Check = (value) =>
  /[/?#]/.test(value) ? "it is not a token; write only what @BotFather gave you, such as 123456:ABC-def" : token(value)

const chatId: Check = (value) =>
  /^(?:-?\d{1,16}|@?[a-z]\w+)$/i.test(value)
    ? null
    : "write the chat's number, such as -1001234567890, or a channel's @name"

const threadId: Check = (value) => (/^\d{1,10}$/.test(value) ? null : "write the number of the topic")

export const make = Effect.fnUntraced(function* (config: {
  readonly token: string
  readonly chat_id: string | number
  readonly thread_id?: string | number | null
  readonly api_url?: string | null
}) {
  const settings = yield* resolveSettings({
    token: [config.token, botToken],
    chat_id: [`${config.chat_id}`, chatId],
    thread_id: [`${config.thread_id ?? 0}`, threadId],
    api_url: [config.api_url ?? "https://api.telegram.org", httpUrl],
  })
  const secret = settings.token.replace(/^bot(?=\d)/i, "")
  const chat_id = /^-?\d/.test(settings.chat_id) ? Number(settings.chat_id) : settings.chat_id.replace(/^@?/, "@")
  const topic = Number(settings.thread_id) === 0 ? {} : { message_thread_id: Number(settings.thread_id) }
  const rate = yield* makeRate(typeof chat_id === "number" && chat_id > 0 ? [CHAT_LIMIT] : [CHAT_LIMIT, GROUP_LIMIT])
  const client = yield* makeClient({
    service: "Telegram",
    advice: "set token to the one that @BotFather shows for the bot",
    secrets: secretsOf({ url: new URL(settings.api_url), secrets: [secret] }),
    rate,
  })

  const call = Effect.fnUntraced(function* (method: string, json: object) {
    const url = below(settings.api_url, `/bot${secret}/${method}`)
    const answer = yield* client.send({ method: "POST", url, json: { chat_id, ...json } })
    const { ok, error_code, description: said, parameters } = answer.json(Outcome) ?? {}
    if (ok === true || said?.includes("message is not modified")) return answer
    const { retry_after, migrate_to_chat_id } = parameters ?? {}
    const advice =
      migrate_to_chat_id === undefined
        ? ADVICE.find(([description]) => description.test(said ?? ""))?.[1]
        : `set chat_id to ${migrate_to_chat_id}`
    return yield* client.fail(answer, { said, advice, status: error_code, waitMs: retry_after && retry_after * 1_000 })
  })

  return channelSink({
    rate,
    // Message ids count per chat, and a private chat is another one for each bot.
    address: JSON.stringify([below(settings.api_url, "/").href, secret.split(":")[0], chat_id, topic]),
    id: Schema.Number,
    post: ({ card, plain, parent }) => {
      const reply =
        parent === null ? {} : { reply_parameters: { message_id: parent, allow_sending_without_reply: true } }
      const sent = call("sendMessage", { ...topic, ...reply, ...bodyOf(card, plain) })
      return Effect.map(sent, ({ json }) => json(Posted)?.result.message_id ?? null)
    },
    edit: (message_id, card, plain) => Effect.asVoid(call("editMessageText", { message_id, ...bodyOf(card, plain) })),
    check: checkBy(Effect.asVoid(call("getChat", {}))),
  })
})
