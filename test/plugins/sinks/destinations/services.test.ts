import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { Egress, type SinkPlugin } from "../../../../core/plugin/index.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { type Chat, type ChatService, json, startChat } from "../../../support/destinations/chat.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { aMessage, retractionOf, sendAll } from "../../../support/destinations/deliveries.ts"
import { discord } from "../../../support/destinations/discord.ts"
import { EXPLORER, hostileMessage } from "../../../support/destinations/hostile.ts"
import { mattermost, rocketChat } from "../../../support/destinations/slack-imitations.ts"
import { slackApp, slackWebhook } from "../../../support/destinations/slack.ts"
import { teams } from "../../../support/destinations/teams.ts"
import { FORMER_GROUP, PRIVATE_CHAT, telegram } from "../../../support/destinations/telegram.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { choices } from "../../../support/seed.ts"
import { makeSink, pluginServices } from "../sink.ts"
import { recordLog, startDestination } from "./driver.ts"
import { start } from "./start.ts"

const match = { key: "m", message: aMessage() }
const services = Effect.provide(pluginServices({ TOKEN: ` bot123456:${telegram.secret}\n`, CHAT: '"-1001234567890"' }))

type Change = (config: Chat["config"]) => object
const changed =
  (change: Change) =>
  ({ config }: Chat) => ({ ...config, ...change(config) })

describe("a config", () => {
  const untidy: ReadonlyArray<readonly [string, ChatService, Change]> = [
    [
      "whitespace and a slash",
      slackApp,
      (c) => ({ token: ` ${c["token"]}\n`, channel: " alerts ", api_url: `${c["api_url"]}/` }),
    ],
    ["a channel's id", slackApp, () => ({ channel: "C0123ALERTS" })],
    ["quotes and a slash", slackWebhook, (c) => ({ url: `"${c["url"]}/" ` })],
    ["a query", discord, (c) => ({ url: `${c["url"]}/?wait=false` })],
    [
      "references, a prefix and a quoted id",
      telegram,
      (c) => ({ token: " env:TOKEN", chat_id: "env:CHAT", api_url: `${c["api_url"]}/` }),
    ],
    ["null for the keys of an app", slackWebhook, () => ({ token: null, channel: null, api_url: null })],
    ["null for the key of a webhook", slackApp, () => ({ url: null })],
    ["null for a topic", telegram, () => ({ thread_id: null })],
    ["whitespace", teams, (c) => ({ url: `${c["url"]}\r\n` })],
  ]
  it.effect.each(untidy)("works with %s", ([, service, change]) =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(service, changed(change))
      yield* send(match)
      yield* send(retractionOf(match))
      assert.deepStrictEqual(
        chat.messages.map(({ edits }) => edits),
        [service.edits ? 1 : 0, 0],
      )
    }).pipe(services),
  )

  const wrong: ReadonlyArray<readonly [RegExp, ChatService, Change]> = [
    [/token.*is not for a webhook/, slackWebhook, () => ({ token: slackApp.secret })],
    [/token: it is a URL; set a webhook as url/, slackApp, () => ({ token: `http://127.0.0.1/${slackApp.secret}` })],
    [
      /token: it holds a space.*channel: it is empty/s,
      slackApp,
      (c) => ({ token: `Bearer ${c["token"]}`, channel: " " }),
    ],
    [/channel.*In YAML, write .*#name.* in quotes/, slackApp, () => ({ channel: null })],
    [/token: variables are not expanded; write env:NAME/, slackApp, () => ({ token: "${SLACK_TOKEN}" })],
    [/token: variables are not expanded; write env:NAME/, telegram, () => ({ token: "$BOT_TOKEN" })],
    [/url.*must be a string, not null/, discord, () => ({ url: null })],
    [/url: it holds several URLs/, discord, (c) => ({ url: `${c["url"]}, ${c["url"]}` })],
    [/url: it is not an absolute/, discord, () => ({ url: `discord/${discord.secret}` })],
    [/url: this is not a valid reference/, teams, () => ({ url: "env:TEAMS URL" })],
    [/url: secret env:UNSET/, teams, () => ({ url: "env:UNSET" })],
    [/chat_id: write the chat's number.*thread_id: write/s, telegram, () => ({ chat_id: "My group", thread_id: "x" })],
    [/token: it is not a token/, telegram, (c) => ({ token: `${c["api_url"]}/bot${c["token"]}/sendMessage` })],
  ]
  it.effect.each(wrong)("is refused with %s", ([reason, service, change]) =>
    Effect.gen(function* () {
      const refusal = yield* Effect.flip(start(service, changed(change)))
      assert.match(refusal.message, reason)
      assert.notInclude(refusal.message, service.secret)
    }).pipe(services),
  )

  it.effect("blocks the sink if the egress policy denies its address", () =>
    Effect.gen(function* () {
      const chat = yield* startChat(discord)
      const failure = yield* Effect.flip(sendAll(yield* makeSink(discord.plugin, chat.config), new Map(), [match]))
      assert.include<object>(failure, { _tag: "Transient", blocked: true })
      assert.isEmpty(chat.receiver.requests)
    }).pipe(Effect.provide(pluginServices({}, { loopback: false, allow: [] }))),
  )
})

describe("a URL that answers 200, but is not the service's", () => {
  const page = respond(200, { body: "\n<!DOCTYPE html><html><title>Sign in</title>" })

  it.effect.each(CHATS)("loses no message for $name", (service) =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(service)
      chat.receiver.next(page)
      const failure = yield* Effect.flip(send(match))
      assert.include<object>(failure, { _tag: "Transient", blocked: true })
      assert.include(failure.reason, "answered with a web page; ")
    }).pipe(services),
  )

  it.effect.each([
    [pagerduty, (url: string) => ({ routing_key: "k".repeat(32), api_url: url })],
    [alertmanager, (url: string) => ({ urls: [url] })],
  ] as const)("loses no incident", ([plugin, configOf]) =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      receiver.always(page)
      const { deliver, check } = yield* startDestination(plugin, configOf(receiver.origin))
      assert.include<object>(yield* Effect.flip(deliver(["a"])), { _tag: "Transient", blocked: true })
      assert.propertyVal(yield* check, "result", "REFUSED")
    }),
  )

  it.effect("loses no message if a method of Slack's API is given as a webhook", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(slackWebhook)
      chat.receiver.next(json(200, { ok: false, error: "not_authed" }))
      assert.include<object>(yield* Effect.flip(send(match)), { _tag: "Transient", blocked: true })
    }).pipe(services),
  )
})

describe.each([mattermost, rocketChat])("$name", (service) => {
  it.effect("shows the whole message, and no text as markup", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(service)
      yield* send({ key: "m", message: aMessage({ text: "a < 5 && _b > 2" }) })
      for (const part of ["a < 5 && _b > 2", "Block: 19,000,000", "mainnet"])
        assert.include(chat.messages[0]!.text, part)
      assert.include(chat.messages[0]!.links, match.message.links[0]!.url)
      const random = choices(1)
      for (let i = 0; i < 30; i++) yield* send({ key: "h", message: hostileMessage(random, i % 5 > 0) })
      for (const { text, live, notified, links } of chat.messages)
        assert.isEmpty([...live, ...notified, ...links.filter((link) => !link.startsWith(EXPLORER))], text)
    }).pipe(services),
  )

  it.effect("posts nothing in a check, and keeps the messages for a deleted webhook", () =>
    Effect.gen(function* () {
      const { chat, check, send } = yield* start(service)
      assert.match((yield* check).reason!, /only a test message/)
      chat.fault = "token"
      const failure = yield* Effect.flip(send(match))
      assert.include<object>(failure, { _tag: "Transient", blocked: true })
      assert.notInclude(failure.reason, service.secret)
      assert.isEmpty(chat.messages)
    }).pipe(services),
  )
})

describe("slack", () => {
  it.effect("gives a webhook of an unknown service the whole text beside the blocks", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      yield* (yield* startDestination(slackWebhook.plugin, { url: receiver.origin })).deliver(["a"])
      const { text, blocks } = JSON.parse(`${receiver.requests[0]!.body}`)
      for (const part of ["19,000,000", "mainnet", match.message.links[0]!.url]) assert.include(text, part)
      assert.isNotEmpty(blocks)
    }),
  )

  const OF_THE_CHANNEL = [
    "messages_tab_disabled",
    "app_access_restricted",
    "user_disabled",
    "user_not_found",
    "cannot_dm_bot",
    "two_factor_setup_required",
    "method_deprecated",
    "deprecated_endpoint",
  ]
  it.effect.each(OF_THE_CHANNEL)("keeps the messages while Slack answers %s", (error) =>
    Effect.gen(function* () {
      for (const [service, answer] of [
        [slackApp, json(200, { ok: false, error })],
        [slackWebhook, respond(400, { body: error })],
      ] as const) {
        const { chat, send } = yield* start(service)
        chat.receiver.next(answer)
        assert.include<object>(yield* Effect.flip(send(match)), { _tag: "Transient", blocked: true })
      }
    }).pipe(services),
  )

  it.effect("finds a wrong channel in a check", () =>
    Effect.gen(function* () {
      const { check } = yield* start(
        slackApp,
        changed(() => ({ channel: "#alrets" })),
      )
      assert.propertyVal(yield* check, "result", "REFUSED")
    }).pipe(services),
  )

  it.effect("does not refuse a webhook that accepts every message, as Slack's imitations may", () =>
    Effect.gen(function* () {
      const { chat, check } = yield* start(slackWebhook)
      for (const answer of [respond(200, { body: "ok" }), json(200, { ok: true }), respond(204)]) {
        chat.receiver.next(answer)
        assert.propertyVal(yield* check, "result", "UNKNOWN")
      }
      chat.receiver.next(json(200, { ok: false, error: "not_authed" }))
      assert.propertyVal(yield* check, "result", "REFUSED")
    }).pipe(services),
  )

  it.effect("leaves ordinary names as they are in a notification", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(slackApp)
      const text = "5 USDC.e from treasury.eth to Safe #2"
      yield* send({ key: "m", message: aMessage({ text }) })
      assert.include(JSON.parse(`${chat.receiver.requests[0]!.body}`).text, text)
    }).pipe(services),
  )

  it.effect("takes a sentence back in words first if it cannot be struck out", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(slackApp)
      const said = { key: "m", message: aMessage({ text: "Deposit on Vault: _amount 5" }) }
      yield* send(said)
      yield* send(retractionOf(said))
      assert.include(chat.messages[0]!.text, "Removed by a reorg:\nDeposit on Vault: _amount 5")
    }).pipe(services),
  )

  it.effect("finds a missing scope in a check, and retries what may be Slack's own fault", () =>
    Effect.gen(function* () {
      const { chat, check, send } = yield* start(slackApp)
      chat.receiver.next(json(200, { ok: false, error: "fatal_error" }))
      assert.include<object>(yield* Effect.flip(send(match)), {
        _tag: "Transient",
        reason: "Slack answered fatal_error",
      })
      chat.fault = "permission"
      assert.propertyVal(yield* check, "result", "REFUSED")
    }).pipe(services),
  )
})

describe("discord", () => {
  it.effect.each<readonly [SinkPlugin, string, string]>([
    [discord.plugin, "discord.com/api/v6/webhooks/1/a", "/api/v10/webhooks/1/a"],
    [slackWebhook.plugin, "discordapp.com/api/webhooks/1/a/slack", "/api/v10/webhooks/1/a/slack"],
    [webhook, "ptb.discord.com/api/webhooks/1/a", "/api/v10/webhooks/1/a"],
    [webhook, "example.com/api/webhooks/1/a", "/api/webhooks/1/a"],
  ])("is called in a version that counts waits in seconds", ([plugin, address, expected]) =>
    Effect.gen(function* () {
      const paths: Array<string> = []
      const offline = Egress.of({
        request: ({ url }) =>
          Effect.sync(() => {
            paths.push(new URL(url).pathname)
            return { status: 200, headers: {}, body: Buffer.from("ok") }
          }),
        openSocket: () => Effect.die("a sink opened a socket"),
      })
      const sink = yield* Effect.provideService(makeSink(plugin, { url: `https://${address}` }), Egress, offline)
      yield* sendAll(sink, new Map(), [match])
      assert.deepStrictEqual(paths, [expected])
    }).pipe(services),
  )

  it.effect("fits an embed by its bytes", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(discord)
      const fields = Array.from({ length: 10 }, () => ({ name: "名前", value: "あ".repeat(380), url: null }))
      yield* send({ key: "m", message: aMessage({ fields }) })
      assert.isTrue(chat.messages[0]!.isFormatted)
    }).pipe(services),
  )

  it.effect("calls neither a thread good, nor a forum that has refused a message", () =>
    Effect.gen(function* () {
      const thread = yield* start(
        discord,
        changed(({ url }) => ({ url: `${url}?thread_id=77` })),
      )
      assert.propertyVal(yield* thread.check, "result", "UNKNOWN")
      const { chat, send, check } = yield* start(discord)
      chat.fault = "permission"
      yield* Effect.flip(send(match))
      assert.propertyVal(yield* check, "result", "REFUSED")
    }).pipe(services),
  )

  it.effect("posts and edits in the thread that its URL names", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(
        discord,
        changed(({ url }) => ({ url: `${url}?thread_id=77` })),
      )
      yield* send(match, retractionOf(match))
      assert.deepStrictEqual(
        chat.receiver.requests.map(({ method, path }) => `${method} ${path.split(discord.secret)[1]}`),
        ["POST ?thread_id=77&wait=true", "PATCH /messages/1?thread_id=77", "POST ?thread_id=77&wait=true"],
      )
    }).pipe(services),
  )

  it.effect("admits to the edits of a failed attempt, and does not repeat them", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(discord)
      const all = ["a", "b", "c", "d"].map((key) => ({ ...match, key }))
      yield* send(...all)
      yield* TestClock.adjust("1 minute")
      chat.receiver.next(...all.map(() => json(200, {})), json(429, { retry_after: 1 }))
      assert.propertyVal(yield* Effect.flip(send(...all.map(retractionOf))), "_tag", "Transient")
      yield* send(...all.map(retractionOf))
      assert.lengthOf(
        chat.receiver.requests.filter(({ method }) => method === "PATCH"),
        4,
      )
    }).pipe(services),
  )

  it.effect("waits until a bucket that is used up is reset", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(discord)
      chat.receiver.next(json(200, { id: "1" }, { "x-ratelimit-remaining": "0", "x-ratelimit-reset-after": "12.5" }))
      yield* send(match)
      const since = yield* Clock.currentTimeMillis
      yield* send(match)
      assert.strictEqual(chat.messages[0]!.at - since, 12_500)
    }).pipe(services),
  )

  it.effect("gives a deleted webhook up, and does not take a web page for one", () =>
    Effect.gen(function* () {
      const { chat, send, check } = yield* start(discord)
      chat.receiver.next(respond(200, { body: "<html>" }))
      assert.propertyVal(yield* check, "result", "REFUSED")
      chat.fault = "channel"
      assert.include<object>(yield* Effect.flip(send(match)), { _tag: "Permanent", gone: true })
      assert.lengthOf(chat.receiver.requests, 2)
      assert.propertyVal(yield* check, "result", "REFUSED")
    }).pipe(services),
  )
})

describe("telegram", () => {
  const refusal = (description: string) => json(400, { ok: false, error_code: 400, description })

  it.effect("posts in a topic, and takes an edit that changes nothing as done", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(
        telegram,
        changed(() => ({ thread_id: "12" })),
      )
      yield* send(match)
      chat.receiver.next(refusal("Bad Request: message is not modified"))
      yield* send(retractionOf(match))
      assert.strictEqual(chat.messages[1]!.parent, 1)
      assert.deepStrictEqual(
        chat.receiver.requests.map(({ body }) => JSON.parse(`${body}`).message_thread_id),
        [12, undefined, 12],
      )
    }).pipe(services),
  )

  it.effect("follows a group that became a supergroup, where its earlier messages have no ids", () => {
    const log = recordLog()
    return Effect.gen(function* () {
      const { chat, send, check } = yield* start(
        telegram,
        changed(() => ({ chat_id: FORMER_GROUP })),
      )
      const earlier = { ...match, key: "earlier" }
      chat.receiver.next(json(200, { ok: true, result: { message_id: 1 } }))
      for (const said of [earlier, match, retractionOf(earlier), retractionOf(match)]) yield* send(said)
      assert.deepStrictEqual(
        chat.messages.map(({ edits, parent }) => [edits, parent]),
        [
          [1, null],
          [0, null],
          [0, 1],
        ],
      )
      const advice = `set chat_id to ${chat.config["chat_id"]}`
      assert.lengthOf(
        log.lines.filter((line) => line.includes(advice)),
        1,
      )
      assert.include((yield* check).reason, advice)
    }).pipe(services, Effect.provide(log.layer))
  })

  it.effect("shows a link to a host without a dot as text, and keeps the formatting", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(telegram)
      const urls = ["http://localhost:4000/#/matches/1", "http://explorer/block/1"] as const
      const links = [...match.message.links, { name: "Console", url: urls[0] }]
      yield* send({ key: "m", message: aMessage({ links, fields: [{ name: "Block", value: "1", url: urls[1] }] }) })
      assert.deepInclude(chat.messages[0]!, { isFormatted: true, links: [links[0]!.url] })
      for (const url of urls) assert.include(chat.messages[0]!.text, url)
    }).pipe(services),
  )

  const muted = { type: "supergroup", permissions: { can_send_messages: false } }
  it.effect.each([
    [{ type: "channel" }, { status: "administrator", can_post_messages: true }, "GOOD"],
    [{ type: "channel" }, { status: "administrator", can_post_messages: false }, "REFUSED"],
    [{ type: "supergroup" }, { status: "left" }, "REFUSED"],
    [{ type: "supergroup" }, { status: "restricted", is_member: true, can_send_messages: false }, "REFUSED"],
    [muted, { status: "member" }, "REFUSED"],
    [muted, { status: "administrator" }, "GOOD"],
  ] as const)("checks whether the bot may post: %j", ([about, member, expected]) =>
    Effect.gen(function* () {
      const { chat, check } = yield* start(telegram)
      chat.receiver.next(...[about, member].map((result) => json(200, { ok: true, result })))
      assert.propertyVal(yield* check, "result", expected)
    }).pipe(services),
  )

  it.effect("checks whether a user has blocked the bot", () =>
    Effect.gen(function* () {
      const { chat, check } = yield* start(
        telegram,
        changed(() => ({ chat_id: PRIVATE_CHAT })),
      )
      chat.receiver.next(
        json(200, { ok: true, result: { type: "private" } }),
        refusal("Forbidden: bot was blocked by the user"),
      )
      assert.propertyVal(yield* check, "result", "REFUSED")
    }).pipe(services),
  )
})

describe("teams", () => {
  it.effect("reads the status that a connector puts into the body", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(teams)
      chat.receiver.next(respond(200, { body: "Microsoft Teams endpoint returned HTTP error 429 with ContextId 1" }))
      assert.propertyVal(yield* Effect.flip(send(match)), "_tag", "RateLimited")
    }).pipe(services),
  )
})
