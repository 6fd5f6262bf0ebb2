import { Effect, Schema } from "effect"
import { Permanent, secretsOf } from "../../../core/plugin/index.ts"
import { type Answer, blocked, checkBy, makeClient, unproven } from "../../shared/destination/client.ts"
import { resolveMentions } from "../../shared/destination/mention.ts"
import { makeRate, type Rate } from "../../shared/destination/rate.ts"
import { below, httpUrl, resolveSettings, token } from "../../shared/destination/settings.ts"
import { channelSink } from "../../shared/destination/sink.ts"
import { webhookUrl } from "../../shared/http.ts"
import type { Config } from "./config.ts"
import { dialectOf, SLACK } from "./dialects.ts"
import { bodyOf } from "./format.ts"

/** Slack's rate limits: one message a second in a channel, and 50 edits a minute. */
const LIMITS = [
  { requests: 1, windowMs: 1_000, burst: 1 },
  { requests: 50, windowMs: 60_000, burst: 5 },
]

const NEW_TOKEN = "set token to the Bot User OAuth Token of an installed app"
const NEW_URL = "create a new incoming webhook, and set url to it"
const ADD_SCOPE = "give the app the scope chat:write, and install it again"
const ASK_ADMIN = "ask an admin of the workspace to let the app post in the channel"
const UNARCHIVE = "unarchive the channel, or choose another"
const OTHER_USER = "choose a channel, or an active person whom the app may write to"
const UPGRADE = "Slack has retired this method, so upgrade blockwatcher"

/** The errors that every message would get, each with what to do. They block the sink, and make no dead letters. */
const ADVICE = new Map([
  ["channel_not_found", "check that the channel exists, and invite the app to it with /invite"],
  ["not_in_channel", "invite the app to the channel with /invite"],
  ["is_archived", UNARCHIVE],
  ["channel_is_archived", UNARCHIVE],
  ["missing_scope", ADD_SCOPE],
  ["action_prohibited", ASK_ADMIN],
  ["restricted_action", ASK_ADMIN],
  ["restricted_action_read_only_channel", ASK_ADMIN],
  ["restricted_action_thread_only_channel", ASK_ADMIN],
  ["posting_to_general_channel_denied", ASK_ADMIN],
  ["ekm_access_denied", ASK_ADMIN],
  ["no_permission", ASK_ADMIN],
  ["access_denied", ASK_ADMIN],
  ["app_access_restricted", ASK_ADMIN],
  ["messages_tab_disabled", "turn on the Messages tab under App Home in the app's settings, or choose a channel"],
  ["user_not_found", OTHER_USER],
  ["user_disabled", OTHER_USER],
  ["cannot_dm_bot", OTHER_USER],
  ["two_factor_setup_required", "set up two-factor authentication for the account that installed the app"],
  ["method_deprecated", UPGRADE],
  ["deprecated_endpoint", UPGRADE],
  ["accesslimited", "ask an admin of the workspace to allow this server's address"],
])

/** The status that an error with status 200 stands for. */
const statusOf = (error: string): number => {
  if (/too_long|too_many|too_large/.test(error)) return 413
  if (/^(?:rate_?limited|message_limit_exceeded)$/.test(error)) return 429
  if (/^(?:fatal_error|internal_error|service_unavailable|request_timeout|team_added_to_org)$/.test(error)) return 503
  return /auth|token|account_inactive|^team_|^org_|^enterprise_/.test(error) ? 401 : 400
}

const Outcome = Schema.Struct({ ok: Schema.Boolean, error: Schema.optionalKey(Schema.String) })
const Posted = Schema.Struct({ channel: Schema.String, ts: Schema.String })

/**
 * Whether a webhook has accepted a message. A method of the API that was taken for a webhook refuses with status 200.
 */
const isAccepted = (answer: Answer) => answer.ok && answer.json(Outcome)?.ok !== false

const webhookSink = Effect.fnUntraced(function* (config: Config, rate: Rate) {
  const url = below((yield* resolveSettings({ url: [config.url!, httpUrl] })).url, "")
  const dialect = dialectOf(url)
  const client = yield* makeClient({ service: dialect.service, advice: NEW_URL, secrets: secretsOf({ url }), rate })
  const send = (json: object) => client.send({ method: "POST", url: webhookUrl(url), json })
  const mayBeGone = ({ status }: Answer) => status === 400 && dialect.refusesAlike === true
  const fail = (answer: Answer) =>
    client.fail(answer, { advice: mayBeGone(answer) ? NEW_URL : ADVICE.get(answer.text.trim()) })
  // At Slack, only a webhook that works gets as far as refusing an empty message.
  const check = Effect.flatMap(send(dialect.empty), (answer) => {
    if (answer.status === 400 && /no_text|missing_text/.test(answer.text)) return Effect.void
    return isAccepted(answer) || mayBeGone(answer)
      ? unproven("this webhook works, because it is not Slack's own")
      : fail(answer)
  })
  return channelSink({
    rate,
    mentions: yield* resolveMentions(config, dialect.mentions),
    address: url.href,
    id: Schema.Never,
    post: (post) =>
      Effect.flatMap(send(dialect.bodyOf(post)), (answer) =>
        isAccepted(answer) ? Effect.succeed(null) : fail(answer),
      ),
    check: checkBy(check),
  })
})

const appSink = Effect.fnUntraced(function* (config: Config, rate: Rate) {
  const settings = yield* resolveSettings({
    token: [config.token!, (value) => (httpUrl(value) === null ? "it is a URL; set a webhook as url" : token(value))],
    channel: [config.channel!, (value) => (/^#?[^\s#]+$/.test(value) ? null : "write a channel's id or #name")],
    api_url: [config.api_url ?? "https://slack.com/api", httpUrl],
  })
  const { channel } = settings
  const secrets = secretsOf({ url: new URL(settings.api_url), secrets: [settings.token] })
  const client = yield* makeClient({ service: "Slack", advice: "check api_url and token", secrets, rate })
  const headers = { authorization: `Bearer ${settings.token}` }

  const call = Effect.fnUntraced(function* (method: string, json: object, expected?: string) {
    const answer = yield* client.send({ method: "POST", url: below(settings.api_url, `/${method}`), headers, json })
    const outcome = answer.json(Outcome)
    if (answer.ok && outcome?.ok === true) return answer
    const said = outcome?.error
    if (said === undefined) return yield* client.fail(answer)
    if (said === expected) return answer
    // The app may now be in another workspace. If the channel is really gone, the post that follows says so.
    if (method === "chat.update" && said === "channel_not_found")
      return yield* new Permanent({ reason: answer.reason(said) })
    const status = answer.ok ? statusOf(said) : answer.status
    return yield* client.fail(answer, {
      said,
      status,
      advice: ADVICE.get(said) ?? (status === 401 ? NEW_TOKEN : undefined),
    })
  })

  const check = Effect.gen(function* () {
    const scopes = (yield* call("auth.test", {})).headers["x-oauth-scopes"]
    if (scopes?.includes("chat:write") === false) return yield* blocked("the token may not post", ADD_SCOPE)
    // Reading the channel would need another scope. An empty message is always refused, and the error says for what.
    yield* call("chat.postMessage", { channel, text: "" }, "no_text")
    return "Slack objects to neither the token nor the channel; send a test message to be sure"
  })

  return channelSink({
    rate,
    mentions: yield* resolveMentions(config, SLACK.mentions),
    address: `${below(settings.api_url, "/").href} ${channel.replace(/^#/, "")}`,
    id: Posted,
    post: (post) => {
      const { parent } = post
      // A reply that stays in its thread would notify nobody.
      const thread = parent === null ? {} : { thread_ts: parent.ts, reply_broadcast: true }
      return Effect.map(call("chat.postMessage", { channel, ...thread, ...SLACK.bodyOf(post) }), ({ json }) =>
        json(Posted),
      )
    },
    // An edit without `blocks` would keep the old ones.
    edit: (id, card, plain) =>
      Effect.asVoid(call("chat.update", { ...id, blocks: [], ...bodyOf(card, plain ? "text" : "blocks") })),
    check: checkBy(check),
  })
})

export const make = (config: Config) =>
  Effect.flatMap(makeRate(LIMITS), (rate) =>
    typeof config.url === "string" ? webhookSink(config, rate) : appSink(config, rate),
  )
