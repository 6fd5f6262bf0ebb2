import { Effect, Schema } from "effect"
import { Permanent, secretsOf } from "../../../core/plugin/index.ts"
import { blocked, checkBy, makeClient, type Request, unproven } from "../../shared/destination/client.ts"
import { resolveMentions } from "../../shared/destination/mention.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below, httpUrl, resolveSettings } from "../../shared/destination/settings.ts"
import { channelSink } from "../../shared/destination/sink.ts"
import { inDiscordVersion } from "../../shared/http.ts"
import type { Config } from "./config.ts"
import { bodyOf, MENTIONS } from "./format.ts"

/**
 * The rate of requests. Discord fixes none, but usually allows a webhook 5 requests in 2 s, and a channel 30 messages a
 * minute.
 */
const LIMITS = [{ requests: 30, windowMs: 60_000, burst: 4 }]

const HEADERS = { "user-agent": "DiscordBot (https://www.npmjs.com/package/blockwatcher, 1)" }

const COPY_URL = "copy the webhook's URL from the channel's settings, under Integrations, and set url to it"
const NAME_THREAD = "add ?thread_id= and the id of an open thread or forum post to url"

const UNKNOWN_MESSAGE = 10_008
const UNKNOWN_WEBHOOK = 10_015
const NEEDS_THREAD = 220_001
const TOO_MANY_OLD_EDITS = 30_046

const ADVICE = new Map([
  [10_003, `the channel or thread is gone; ${COPY_URL}, or correct its thread_id`],
  [160_005, "unlock the thread, or change thread_id in url"],
  [NEEDS_THREAD, NAME_THREAD],
])

const Refusal = Schema.Struct({
  code: Schema.optionalKey(Schema.Number),
  retry_after: Schema.optionalKey(Schema.Number),
})
const Posted = Schema.Struct({ id: Schema.String })

export const make = Effect.fnUntraced(function* (config: Config) {
  const url = below((yield* resolveSettings({ url: [config.url, httpUrl] })).url, "")
  url.searchParams.delete("wait")
  const mentions = yield* resolveMentions(config, MENTIONS)
  const rate = yield* makeRate(LIMITS)
  const client = yield* makeClient({ service: "Discord", advice: COPY_URL, secrets: secretsOf({ url }), rate })
  // Without it, Discord answers before it has saved the message, and gives no id.
  const waiting = new URL(url)
  waiting.searchParams.set("wait", "true")
  /** Whether the channel is a forum, which only the answer to a post shows. */
  let isForum = false

  const call = Effect.fnUntraced(function* (request: Request) {
    const answer = yield* client.send({ ...request, url: inDiscordVersion(request.url), headers: HEADERS })
    const { "x-ratelimit-remaining": remaining, "x-ratelimit-reset-after": resetAfter } = answer.headers
    const { code = 0, retry_after } = (answer.ok ? null : answer.json(Refusal)) ?? {}
    if (request.method === "POST") isForum = code === NEEDS_THREAD
    if (code === TOO_MANY_OLD_EDITS) return yield* new Permanent({ reason: answer.reason() })
    if (remaining === "0") rate.pause(Number(resetAfter) * 1_000 || 0)
    if (answer.ok) return answer
    if (code === UNKNOWN_WEBHOOK) {
      // Discord bans an address that keeps calling a deleted webhook.
      const reason = `${answer.reason()}; the webhook was deleted. Create a new one, set url to it, resume the sink, and replay any dead letters`
      return yield* new Permanent({ reason, gone: true })
    }
    if (code === UNKNOWN_MESSAGE) return yield* new Permanent({ reason: answer.reason() })
    return yield* client.fail(answer, { advice: ADVICE.get(code), waitMs: retry_after && retry_after * 1_000 })
  })

  const check = Effect.gen(function* () {
    const answer = yield* call({ method: "GET", url })
    if (answer.json(Posted) === null) return yield* client.fail(answer, { said: "something that is no webhook" })
    if (isForum) return yield* blocked("the webhook's channel is a forum", NAME_THREAD)
    if (url.searchParams.has("thread_id")) return yield* unproven("the thread is open; the webhook exists")
  })

  return channelSink({
    rate,
    mentions,
    address: url.href,
    id: Schema.String,
    post: ({ card, plain, mentions }) =>
      Effect.map(
        call({ method: "POST", url: waiting, json: bodyOf(card, plain, mentions) }),
        ({ json }) => json(Posted)?.id ?? null,
      ),
    edit: (id, card, plain) =>
      Effect.asVoid(
        call({ method: "PATCH", url: below(url, `/messages/${encodeURIComponent(id)}`), json: bodyOf(card, plain) }),
      ),
    check: checkBy(check),
  })
})
