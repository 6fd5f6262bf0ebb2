import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import email from "../../../../plugins/sinks/email/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { lettersIn, waitForLetters } from "../../../support/dead-letters.ts"
import { type Chat, type ChatService, startChat } from "../../../support/destinations/chat.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { discord } from "../../../support/destinations/discord.ts"
import { startSmtp } from "../../../support/destinations/email.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { teams } from "../../../support/destinations/teams.ts"
import { makeTime } from "../../../support/destinations/time.ts"
import { waitForEnd } from "../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

const DRAIN = { name: "Drain", value: 1n }

/** Two networks, each with a plain and a critical monitor, that post to all of the services. */
const start = Effect.fnUntraced(function* (services: ReadonlyArray<ChatService>) {
  const time = makeTime()
  const chats = yield* Effect.forEach(services, startChat)
  const feeds = [new ScriptedFeed(), new ScriptedFeed()] as const
  const sinks = services.map(({ name }) => name)
  const logged: Array<string> = []
  const logger = Logger.map(Logger.formatJson, (line) => void logged.push(line))
  const runtime = yield* startRuntime({
    plugins: [
      ...feeds.map((feed, i) => scriptedSource(feed, `source-${i}`)),
      ...[...new Set(services.map(({ plugin }) => plugin))].map(time.watch),
    ],
    resources: {
      networks: feeds.map((_, i) => ({ id: `net-${i}`, module: `source-${i}`, config: {} })),
      sinks: chats.map(({ service, config }) => ({
        id: service.name,
        module: service.plugin.name,
        config,
      })),
      monitors: feeds.flatMap((_, i) => [
        { id: `transfers-${i}`, network: `net-${i}`, selector: { name: "Transfer" }, sinks },
        {
          id: `drains-${i}`,
          network: `net-${i}`,
          selector: { name: "Drain" },
          sinks,
          title: "Vault drained",
          severity: "critical" as const,
        },
      ]),
    },
  }).pipe(Effect.provide(Logger.layer([logger])))
  const sink = Effect.map(Effect.orDie(resourcesOf(runtime).sinks), ([first]) => first!)
  return { time, chats, feeds, sink, logged, resources: resourcesOf(runtime) }
})

/** The number of matches that the messages with these signs account for. */
const countIn = ({ messages }: Chat, signs: RegExp, from = 0): number =>
  messages
    .slice(from)
    .filter(({ text }) => signs.test(text))
    .reduce((sum, { text }) => sum + Number(/^\S+ ([\d,]+) matches/.exec(text)?.[1]!.replace(",", "") ?? 1), 0)

const POSTED = /^[🟠🔴]/u
const RETRACTED = /^↩️/u

describe("through the runtime,", () => {
  it.effect("a mail that is confirmed after several attempts is sent once, although more matches have come", () =>
    Effect.gen(function* () {
      let answer: (() => void) | undefined
      const { config, mails } = yield* startSmtp({}, (done) => (answer ? done() : void (answer = done)))
      const feed = new ScriptedFeed()
      yield* startRuntime({
        plugins: [scriptedSource(feed, "source"), email],
        resources: {
          networks: [{ id: "net", module: "source", config: {} }],
          sinks: [{ id: "mail", module: "email", config }],
          monitors: [{ id: "drains", network: "net", selector: { name: "Drain" }, sinks: ["mail"] }],
        },
      })
      const arrives = (count: number) =>
        waitUntil(
          `mail ${count} arrives`,
          Effect.map(TestClock.adjust(100), () => mails.length >= count),
        )
      feed.append(Array.from({ length: 30 }, () => DRAIN))
      yield* arrives(1)
      feed.append(Array.from({ length: 40 }, () => DRAIN))
      yield* makeTime().run(Effect.sleep("40 seconds"))
      answer!()
      yield* arrives(2)
      assert.deepStrictEqual(
        mails.map(({ text }) => text.split(" ")[1]),
        ["30", "40"],
      )
    }),
  )

  it.effect.each([1, 2])(
    "every chat accounts for 1,000 matches in a block of %i networks, and their retractions, within a minute",
    (networks) =>
      Effect.gen(function* () {
        const { time, chats, feeds } = yield* start(CHATS)
        const total = networks * 1_000
        const inAMinute = Effect.fnUntraced(function* (what: string, holds: (chat: Chat, i: number) => boolean) {
          const deadline = (yield* Clock.currentTimeMillis) + 60_000
          yield* time.until(
            what,
            Effect.map(Clock.currentTimeMillis, (now) => now > deadline || chats.every(holds)),
          )
          for (const [i, chat] of chats.entries()) {
            assert.isTrue(
              holds(chat, i),
              `${chat.service.name}: ${what}: ${chat.messages.map(({ text }) => text.split("\n")[0])}`,
            )
          }
        })

        const block = [...Array.from({ length: 999 }, (_, i) => transfer(i)), DRAIN]
        for (const feed of feeds.slice(0, networks)) feed.append([], block)
        yield* inAMinute("all matches", (chat) => countIn(chat, POSTED) === total)
        for (const { messages } of chats)
          assert.match(
            messages
              .slice(0, 2)
              .map(({ text }) => text)
              .join(),
            /🔴 Vault drained/,
          )

        const posted = chats.map(({ messages }) => messages.length)
        for (const feed of feeds.slice(0, networks)) feed.fork(1, "b", [], [])
        yield* inAMinute("all retractions", (chat, i) => countIn(chat, RETRACTED, posted[i]) === total)
        for (const [i, { service, messages, violations, excess }] of chats.entries()) {
          assert.deepStrictEqual([violations, excess], [[], 0], service.name)
          if (!service.replies) continue
          assert.sameMembers(
            messages.slice(posted[i]).map(({ parent }) => parent),
            messages.slice(0, posted[i]).map(({ id }) => id),
          )
        }
      }),
  )

  it.effect("a reorg edits the original message", () =>
    Effect.gen(function* () {
      const { time, chats, feeds } = yield* start(CHATS)
      feeds[0].append([], [transfer(4711)])
      yield* time.until("the match", () => chats.every(({ messages }) => messages.length === 1))
      feeds[0].fork(1, "b", [], [])
      yield* time.until("the retraction", () => chats.every(({ messages }) => messages.length === 2))
      for (const { service, messages } of chats) {
        assert.match(messages[1]!.text, /removed by a reorg/i)
        assert.strictEqual(messages[0]!.struck !== "", service.edits)
        assert.match(messages[0]!.text, /4,?711/)
      }
    }),
  )

  it.effect.each(CHATS)("$name shows what to do about each fault, loses nothing, and reveals no secret", (service) =>
    Effect.gen(function* () {
      const { time, chats, feeds, sink, logged } = yield* start([service])
      const chat = chats[0]!
      let total = 0
      for (const fault of ["token", "channel", "permission", "rate", "outage"] as const) {
        if (service === discord && fault === "channel") continue
        chat.fault = fault
        feeds[0].append([transfer(++total)], [transfer(++total)])
        // More attempts than the default policy has.
        const enough = chat.receiver.requests.length + (fault === "token" ? 10 : 2)
        yield* time.until("it is retried", () => chat.receiver.requests.length >= enough)
        const shown = yield* sink
        assert.match(shown.error ?? "", service.advice[fault] ?? /^$/)
        assert.notInclude(JSON.stringify(shown), service.secret)
        chat.fault = null
        yield* time.until("all is delivered", () => countIn(chat, POSTED) === total)
        yield* time.until(
          "the error is gone",
          Effect.map(sink, ({ error }) => error === null),
        )
      }
      assert.match(logged.join(), service.advice.token!)
      assert.notInclude(logged.join(), service.secret)
    }),
  )

  it.effect("a deleted Discord webhook pauses its sink, is not called again, and its successor gets everything", () =>
    Effect.gen(function* () {
      const { time, chats, feeds, sink, resources } = yield* start([discord])
      chats[0]!.fault = "channel"
      feeds[0].append([transfer(1)], [transfer(2)])
      yield* time.until(
        "it is paused",
        Effect.map(sink, ({ state }) => state === "PAUSED"),
      )
      assert.include((yield* sink).error, "the webhook was deleted")
      assert.lengthOf(chats[0]!.receiver.requests, 1)
      const next = yield* startChat(discord)
      yield* time.run(resources.putSink({ id: "discord", module: "discord", config: next.config }))
      yield* time.run(resources.resumeSink("discord"))
      yield* time.until("both arrive", () => countIn(next, POSTED) === 2)
    }),
  )

  it.effect("Teams loses nothing if its sink starts anew twice under load", () =>
    Effect.gen(function* () {
      const { time, chats, feeds, resources } = yield* start([teams])
      const chat = chats[0]!
      for (let posts = 1; posts <= 28; posts++) {
        if (posts === 8 || posts === 16) {
          const sink = { id: "teams", module: "teams", config: chat.config, retry: { maxAttempts: posts } }
          yield* time.run(resources.putSink(sink))
        }
        feeds[0].append([transfer(posts)])
        yield* time.until("it is posted", () => chat.receiver.requests.length >= posts)
      }
      assert.strictEqual(chat.excess, 0)
    }),
  )

  it.live("the replay of an alert that has ended since opens no incident, and says so in a chat", () =>
    Effect.gen(function* () {
      const [pager, chat] = yield* Effect.all([startPagerDuty(), startChat({ ...discord, limits: [] })])
      const feed = new ScriptedFeed()
      const sinks = [
        { id: "pager", module: "pagerduty", config: pager.config, buffer: "MEMORY" as const },
        { id: "chat", module: "discord", config: chat.config, buffer: "MEMORY" as const },
      ]
      const gate = { predicate: "args.value < 10", gate: { type: "edge", by: "args.value % 10" } }
      const runtime = yield* startRuntime({
        plugins: [scriptedSource(feed), pagerduty, discord.plugin],
        resources: {
          networks: [{ id: "test", module: "scripted", config: {} }],
          sinks,
          monitors: [allTransfers(["pager", "chat"], gate)],
        },
      })
      for (const { id } of sinks) yield* resourcesOf(runtime).pauseSink(id)
      feed.append([transfer(1), transfer(2)])
      yield* waitForLetters(runtime, 4)
      for (const { id } of sinks) yield* resourcesOf(runtime).resumeSink(id)
      feed.append([transfer(11)])
      yield* waitForEnd(runtime, 2)
      assert.strictEqual((yield* lettersIn(runtime).replayAll({ network: "test" }, 10)).delivered, 4)
      assert.strictEqual(pager.open.size, 1)
      assert.deepStrictEqual(
        chat.messages.slice(1).map(({ text }) => text.includes("has ended")),
        [true, false],
      )
    }),
  )
})
