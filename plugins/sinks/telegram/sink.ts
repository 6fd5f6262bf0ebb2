import { Effect, Schema } from "effect"
import { type DeliveryError, Permanent, secretsOf } from "../../../core/plugin/index.ts"
import { blocked, checkBy, makeClient, unproven } from "../../shared/destination/client.ts"
import { resolveMentions } from "../../shared/destination/mention.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below, type Check, httpUrl, resolveSettings, token } from "../../shared/destination/settings.ts"
import { channelSink, type Post } from "../../shared/destination/sink.ts"
import type { Config } from "./config.ts"
import { bodyOf, MENTIONS } from "./format.ts"

const CHAT_LIMIT = { requests: 1, windowMs: 1_000, burst: 1 }
const GROUP_LIMIT = { requests: 20, windowMs: 60_000, burst: 3 }

const ALLOW = "add the bot to the chat, and allow it to post"

const ADVICE: ReadonlyArray<readonly [description: RegExp, advice: string]> = [
  [
    /chat not found|PEER_ID_INVALID|chat was de/i,
    "check chat_id, which is negative for a group, and add the bot to the chat",
  ],
  [/thread not found|TOPIC_/i, "set thread_id to an open topic of the group, or remove it"],
  [/blocked by|can't initiate/i, "open the chat with the bot, and press Start"],
  [/rights|member list is inaccessible|CHAT_WRITE_FORBIDDEN|CHAT_RESTRICTED|^Forbidden/i, ALLOW],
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

/** A message in the configured chat, or in the supergroup that it has become. Each counts its own ids. */
const Id = Schema.Union([Schema.Number, Schema.Struct({ chat_id: Schema.Number, message_id: Schema.Number })])
type Id = typeof Id.Type

const Flag = Schema.optionalKey(Schema.Boolean)
const Chat = Schema.Struct({
  type: Schema.String,
  permissions: Schema.optionalKey(Schema.Struct({ can_send_messages: Flag })),
})
const Member = Schema.Struct({
  status: Schema.String,
  is_member: Flag,
  can_send_messages: Flag,
  can_post_messages: Flag,
})

const mayPost = (chat: typeof Chat.Type, bot: typeof Member.Type): boolean => {
  if (chat.type === "channel") return bot.can_post_messages === true
  if (bot.status === "administrator") return true
  const isAllowed = bot.status === "member" || (bot.is_member === true && bot.can_send_messages === true)
  return isAllowed && chat.permissions?.can_send_messages !== false
}

const movedTo = (id: number) => `the group has become a supergroup, and messages go there; set chat_id to ${id}`

const botToken: Check = (value) =>
  /[/?#]/.test(value) ? "it is not a token; write only what @BotFather gave you, such as 123456:ABC-def" : token(value)

const chatId: Check = (value) =>
  /^(?:-?\d{1,16}|@?[a-z]\w+)$/i.test(value)
    ? null
    : "write the chat's number, such as -1001234567890, or a channel's @name"

const threadId: Check = (value) => (/^\d{1,10}$/.test(value) ? null : "write the number of the topic")

export const make = Effect.fnUntraced(function* (config: Config) {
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

  /**
   * The id of the supergroup that the chat has become, if any. It is not stored, because the old group names it again
   * after a restart.
   */
  let supergroup: number | null = null

  const call = Effect.fnUntraced(function* (method: string, json: object) {
    const url = below(settings.api_url, `/bot${secret}/${method}`)
    const answer = yield* client.send({ method: "POST", url, json: { chat_id: supergroup ?? chat_id, ...json } })
    const { ok, error_code, description: said, parameters } = answer.json(Outcome) ?? {}
    if (ok === true || said?.includes("message is not modified")) return answer
    const { retry_after, migrate_to_chat_id } = parameters ?? {}
    if (migrate_to_chat_id !== undefined) {
      if (supergroup === null) yield* Effect.logWarning(movedTo(migrate_to_chat_id))
      supergroup = migrate_to_chat_id
      if (method === "editMessageText") return yield* new Permanent({ reason: answer.reason(said) })
      return yield* blocked(answer.reason(said), `set chat_id to ${supergroup}`)
    }
    const advice = ADVICE.find(([description]) => description.test(said ?? ""))?.[1]
    return yield* client.fail(answer, { said, advice, status: error_code, waitMs: retry_after && retry_after * 1_000 })
  })

  /** Runs requests, and repeats them once if they have found that the group has become a supergroup. */
  const following = <A>(requests: Effect.Effect<A, DeliveryError>) =>
    Effect.suspend(() => {
      const before = supergroup
      return Effect.retry(requests, { times: 1, while: () => supergroup !== before })
    })

  const placeOf = (id: Id) => (typeof id === "number" ? { chat_id, message_id: id } : id)

  const post = Effect.fnUntraced(function* ({ card, plain, parent, mentions }: Post<Id>) {
    const original = parent === null ? null : placeOf(parent)
    const reply = original !== null &&
      original.chat_id === (supergroup ?? chat_id) && {
        reply_parameters: { message_id: original.message_id, allow_sending_without_reply: true },
      }
    const answer = yield* call("sendMessage", { ...topic, ...reply, ...bodyOf(card, plain, mentions) })
    const message_id = answer.json(Posted)?.result.message_id ?? null
    return supergroup === null || message_id === null ? message_id : { chat_id: supergroup, message_id }
  })

  // Anyone can read a public chat, and a bot still knows the chat of a user who has blocked it.
  const check = Effect.gen(function* () {
    const chat = (yield* call("getChat", {})).json(Schema.Struct({ result: Chat }))?.result
    if (chat?.type === "private") yield* call("sendChatAction", { action: "typing" })
    else {
      const answer = yield* call("getChatMember", { user_id: Number.parseInt(secret) })
      const bot = answer.json(Schema.Struct({ result: Member }))?.result
      if (chat === undefined || bot === undefined) return yield* unproven("the bot may post")
      if (!mayPost(chat, bot)) return yield* blocked("the bot may not post in the chat", ALLOW)
    }
    if ("message_thread_id" in topic) return yield* unproven("the topic is open; the bot may post in the chat")
    return supergroup === null ? undefined : movedTo(supergroup)
  })

  return channelSink<Id>({
    rate,
    mentions: yield* resolveMentions(config, MENTIONS),
    // Message ids count per chat, and a private chat is another one for each bot.
    address: JSON.stringify([below(settings.api_url, "/").href, secret.split(":")[0], chat_id, topic]),
    id: Id,
    post: (message) => following(post(message)),
    edit: (id, card, plain) => Effect.asVoid(call("editMessageText", { ...placeOf(id), ...bodyOf(card, plain) })),
    check: checkBy(following(check)),
  })
})
