import { hash } from "node:crypto"
import { Effect, identity, Schema } from "effect"
import { secretsOf } from "../../../core/plugin/index.ts"
import { type Card, fitted, headingOf, plainLines } from "../../shared/destination/card.ts"
import { type Answer, blocked, checkBy, makeClient } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below, type Check, httpUrl, resolveSettings, token } from "../../shared/destination/settings.ts"
import { channelSink, type Post } from "../../shared/destination/sink.ts"
import type { Config } from "./config.ts"

const REFILL_MS = 5_000
/**
 * The rate of messages. ntfy allows 60 at once, and then one in 5 s. A smaller burst leaves room for a restart and for
 * other senders.
 */
const LIMIT = { requests: 720, windowMs: 720 * REFILL_MS, burst: 20 }
/** The longest message. ntfy turns a longer one into an attachment. */
const MAX_MESSAGE_BYTES = 4_095
const MAX_REQUEST_BYTES = 8_191
const MAX_ACTIONS = 3

const PRIORITIES = { info: 3, warning: 4, critical: 5 }

/** What ntfy allows as a topic or a sequence id. */
const NAME = /^[\w-]{1,64}$/

const INVALID_PRIORITY = 40_007
const ADVICE: Readonly<Record<number, string>> = {
  40_004: "put another topic into url, because the server reserves this one",
  40_101: "set token to a valid access token, or correct the login in url",
  40_301: "set token to that of a user who may write to the topic",
  42_908: "wait for the next day's quota, or set token to that of an account with a higher one",
}

const Refusal = Schema.Struct({ code: Schema.Int, error: Schema.String })
const Published = Schema.Struct({ id: Schema.String })

/** Splits the URL of a topic. The server may be under a path. */
const locate = (text: string) => {
  const server = new URL(text)
  const segments = server.pathname.replace(/\/+$/, "").split("/")
  const topic = segments.pop()!
  server.pathname = `${segments.join("/")}/`
  return { server, topic }
}

const topicUrl: Check = (value) =>
  httpUrl(value) ??
  (NAME.test(locate(value).topic)
    ? null
    : "it does not end with a topic of up to 64 letters, digits, - and _; write it like https://ntfy.sh/TOPIC")

const notificationOf = (card: Card, plain: boolean) => ({
  title: headingOf(card),
  // The renderer has defused links from a chain. Those of the operator, such as to a runbook, should work.
  message: plainLines(
    { ...card, fields: card.fields.map((field) => ({ ...field, url: null })), links: [] },
    identity,
  ).join("\n"),
  priority: PRIORITIES[card.state === "active" ? card.severity : "info"],
  ...(!plain &&
    card.links[0] !== undefined && {
      click: card.links[0].url,
      actions: card.links.slice(0, MAX_ACTIONS).map(({ name, url }) => ({ action: "view", label: name, url })),
    }),
})

export const make = Effect.fnUntraced(function* (config: Config) {
  const settings = yield* resolveSettings<string>({
    url: [config.url, topicUrl],
    ...(typeof config.token === "string" && { token: [config.token, token] }),
  })
  const url = settings["url"]!
  const { server, topic } = locate(url)
  const headers = settings["token"] === undefined ? {} : { authorization: `Bearer ${settings["token"]}` }
  const rate = yield* makeRate([LIMIT])
  const advice = "check that url is that of a topic on an ntfy server, and check token"
  const secrets = secretsOf({ url: new URL(url), values: headers })
  const client = yield* makeClient({ service: "ntfy", advice, secrets, rate })

  const fail = (answer: Answer) => {
    const refusal = answer.json(Refusal)
    return client.fail(answer, {
      said: refusal?.error,
      advice: ADVICE[refusal?.code ?? 0],
      waitMs: answer.status === 429 ? REFILL_MS : undefined,
    })
  }

  const post = Effect.fnUntraced(function* ({ card, plain, item }: Post<string>) {
    // Clients show only the latest notification of a sequence.
    const sequence = item && { sequence_id: NAME.test(item.key) ? item.key : hash("sha256", item.key) }
    const json = fitted(
      card,
      (card) => ({ topic, ...sequence, ...notificationOf(card, plain) }),
      (body) =>
        Buffer.byteLength(body.message) <= MAX_MESSAGE_BYTES &&
        Buffer.byteLength(JSON.stringify(body)) <= MAX_REQUEST_BYTES,
    )
    const answer = yield* client.send({ method: "POST", url: server, headers, json })
    if (!answer.ok) return yield* fail(answer)
    if (answer.json(Published) === null) return yield* blocked(answer.reason(), advice)
    return null
  })

  const check = Effect.gen(function* () {
    const account = yield* client.send({ method: "GET", url: below(server, "/v1/account"), headers })
    if (account.json(Schema.Struct({ username: Schema.String })) === null) return yield* fail(account)
    // Only publishing shows the right to write. ntfy checks that first, and then refuses this priority.
    const answer = yield* client.send({ method: "POST", url: server, headers, json: { topic, priority: -1 } })
    if (answer.json(Refusal)?.code !== INVALID_PRIORITY) return yield* fail(answer)
  })

  return channelSink({ rate, address: url, id: Schema.String, post, check: checkBy(check) })
})
