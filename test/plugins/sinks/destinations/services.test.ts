import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { type Chat, type ChatService, json, startChat } from "../../../support/destinations/chat.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { aMessage, retractionOf, sendAll } from "../../../support/destinations/deliveries.ts"
import { discord } from "../../../support/destinations/discord.ts"
import { slackApp, slackWebhook } from "../../../support/destinations/slack.ts"
import { teams } from "../../../support/destinations/teams.ts"
import { telegram } from "../../../support/destinations/telegram.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { makeSink, pluginServices } from "../sink.ts"
import { startDestination } from "./driver.ts"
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

describe("slack", () => {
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
      assert.include(chat.messages[0]!.text, "Removed by a reorganisation:\nDeposit on Vault: _amount 5")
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
  const refusal = (description: string, parameters?: object) =>
    json(400, { ok: false, error_code: 400, description, parameters })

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

  it.effect("names the new id of a group that became a supergroup", () =>
    Effect.gen(function* () {
      const { chat, send } = yield* start(telegram)
      chat.receiver.next(refusal("Bad Request: group chat was upgraded", { migrate_to_chat_id: -1_009 }))
      assert.match((yield* Effect.flip(send(match))).reason, /; set chat_id to -1009$/)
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
