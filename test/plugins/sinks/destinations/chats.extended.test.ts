import { assert, describe, layer } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { ServerCount } from "../../../../core/plugin/index.ts"
import { type ChatFailure, RETRY_AFTER_S } from "../../../support/destinations/chat.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import {
  aMessage,
  reopeningOf,
  resolutionOf,
  retractionOf,
  type Said,
} from "../../../support/destinations/deliveries.ts"
import { respond } from "../../../support/receiver.ts"
import { pluginServices } from "../sink.ts"
import { start } from "./start.ts"

const match: Said = { key: "m", message: aMessage({ labels: { team: "security" } }) }
const firing: Said = { key: "f", message: aMessage({ status: "firing", severity: "critical", text: "gas is 9" }) }
const many = (count: number, prefix = "n"): ReadonlyArray<Said> =>
  Array.from({ length: count }, (_, i) => ({
    key: `${prefix}${i}`,
    message: aMessage({ text: `transfer ${prefix}${i}.` }),
  }))

const theft = (token: number, safe: string): Said => ({
  key: `${safe}${token}`,
  incident: `incident-${safe}`,
  message: { ...firing.message, monitor: `${safe}${token}`, text: `T${token} left ${safe}.` },
})
const lapseOf = (said: Said): Said => ({
  ...said,
  message: { ...said.message, status: "resolved", lapsed: true, text: "The alert ends" },
})

const rest = TestClock.adjust("5 minutes")

describe.each(CHATS)("$name", (service) => {
  const replyTo = (id: number) => (service.replies ? id : null)

  layer(pluginServices())((it) => {
    it.effect("speaks of no reorg for a source that is no chain", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        const all = Array.from({ length: 20 }, (_, i): Said => ({ ...match, key: `${i}` }))
        const correctionOf = ({ key, message }: Said): Said => ({
          key,
          message: { ...message, retracted: true, removedBy: "correction", text: "Removed by a correction" },
        })
        for (const said of [[match], [correctionOf(match)], all, all.map(correctionOf)]) yield* send(...said)
        assert.include(chat.messages.at(-1)!.text, "20 matches removed by a correction")
        assert.notInclude(chat.messages.map(({ text }) => text).join(), "reorg")
      }),
    )

    it.effect("posts a match, and corrects it after a reorg", () =>
      Effect.gen(function* () {
        const { chat, send, receipts } = yield* start(service)
        yield* send(match)
        const [posted] = chat.messages
        for (const part of [
          "🟠 Large outflow",
          match.message.text,
          "19,000,000",
          "warning · mainnet · 2023-11-14 22:13:20 UTC · team: security",
        ]) {
          assert.include(posted!.text, part)
        }
        assert.sameMembers(posted!.links, [match.message.fields[0]!.url, match.message.links[0]!.url])
        assert.notInclude(JSON.stringify([...receipts]), service.secret)

        // The monitor was edited meanwhile.
        yield* send(retractionOf({ ...match, message: aMessage({ title: "Another title" }) }))
        const [original, reply] = chat.messages
        assert.lengthOf(chat.messages, 2)
        assert.include(reply!.text, `Removed by a reorg: ${match.message.text}`)
        assert.strictEqual(reply!.parent, replyTo(1))
        if (!service.edits) return
        assert.strictEqual(original!.struck, match.message.text)
        assert.match(original!.text, /^↩️ Large outflow\n.*\nRemoved by a reorg\n[^]*19,000,000/)
        assert.notInclude(reply!.text, "19,000,000")
      }),
    )

    it.effect("shows an alert as resolved, as firing again, and as resolved again", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        yield* send(firing)
        for (const [said, shown] of [
          [resolutionOf(firing), /^✅ [^]*Resolved after 42 min/],
          [reopeningOf(firing), /^🔴 [^]*Firing again/],
          [resolutionOf(firing), /^✅ [^]*Resolved after 42 min/],
        ] as const) {
          yield* send(said)
          assert.match(chat.messages.at(-1)!.text, shown)
          assert.strictEqual(chat.messages.at(-1)!.parent, replyTo(1))
          if (service.edits) assert.match(chat.messages[0]!.text, shown)
          assert.include(chat.messages[0]!.text, "gas is 9")
          assert.strictEqual(chat.messages[0]!.struck, "")
        }
        assert.lengthOf(chat.messages, 4)
      }),
    )

    it.effect("sends a small backlog one by one, and combines a large one with the most severe first", () =>
      Effect.gen(function* () {
        const { chat, send, receipts } = yield* start(service)
        yield* send(...many(3, "few"))
        assert.lengthOf(chat.messages, 3)
        const quiet = { key: "q", message: aMessage({ monitor: "quiet", title: "Quiet", text: "one of a kind" }) }
        const all = [
          ...many(200),
          quiet,
          { ...firing, message: { ...firing.message, monitor: "gas", title: "Low gas" } },
        ]
        yield* send(...all)
        assert.lengthOf(chat.messages, 4)
        const { text, links } = chat.messages[3]!
        assert.match(text, /^🔴 202 matches\nLow gas: 1 match; Large outflow: 200 matches; Quiet: 1 match\n/)
        assert.match(
          text,
          /gas is 9[^]*transfer n0\.[^]*one of a kind[^]*transfer n1\.[^]*192 more not shown · critical/,
        )
        assert.lengthOf(links, 10)
        assert.isBelow(JSON.stringify(receipts.get("q") ?? "").length, 80)

        yield* send(...all.map(retractionOf))
        assert.lengthOf(chat.messages, 5)
        assert.match(chat.messages[4]!.text, /^↩️ 202 matches removed by a reorg\n/)
        assert.deepStrictEqual([chat.messages[4]!.parent, chat.messages[3]!.edits], [replyTo(4), 0])
      }),
    )

    it.effect(
      "shows each incident before a second line of one, and counts the critical matches that it leaves out",
      () =>
        Effect.gen(function* () {
          const { chat, send } = yield* start(service)
          const others = ["B", "C", "D", "E"].map((safe) => theft(0, safe))
          yield* send(...Array.from({ length: 12 }, (_, token) => theft(token, "A")), ...others, ...many(30))
          assert.match(
            chat.messages[0]!.text,
            /T0 left A[^]*left B[^]*left C[^]*left D[^]*left E[^]*T1 left A[^]*36 more not shown, 6 of them critical/,
          )
        }),
    )

    it.effect("does not show a loss as over when its alert ends", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        const open = "The loss stays open until it is acknowledged. The alert ends"
        yield* send(theft(0, "A"))
        yield* send(lapseOf(theft(0, "A")))
        assert.match(chat.messages[0]!.text, /^🔴 /)
        for (const { text } of chat.messages.slice(service.edits ? 0 : 1)) assert.include(text, open)

        yield* Effect.andThen(rest, send(firing))
        yield* send(lapseOf(firing))
        assert.match(chat.messages[service.edits ? 2 : 3]!.text, /^⚪ /)
        assert.notInclude(chat.messages[3]!.text, "stays open")

        // The loss and its end wait in one backlog.
        yield* send(theft(0, "B"), ...many(30), lapseOf(theft(0, "B")))
        assert.match(chat.messages[4]!.text, /^🔴 31 matches\n[^]*left B\. → The loss stays open/)
      }),
    )

    it.effect("keeps the meaning of a backlog that holds its own corrections", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        const back = { key: "b", message: aMessage({ status: "firing", severity: "critical", text: "price is 3" }) }
        const gone = { ...match, message: aMessage({ severity: "critical", text: "5 ETH" }) }
        yield* send(
          firing,
          gone,
          back,
          ...many(30),
          resolutionOf(firing),
          retractionOf(gone),
          resolutionOf(back),
          reopeningOf(back),
        )
        assert.lengthOf(chat.messages, 1)
        const { text } = chat.messages[0]!
        assert.match(text, /^🔴 31 matches, 1 match removed by a reorg, 1 resolved\n/)
        assert.match(text, /Firing again.*price is 3[^]*Removed by a reorg: 5 ETH[^]*gas is 9 → Resolved after/)
        yield* send(resolutionOf(back))
        assert.strictEqual(chat.messages[1]!.parent, replyTo(1))
      }),
    )

    it.effect("corrects 60 single messages within a minute, and edits what the rate allows", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        for (const said of many(60)) yield* Effect.andThen(rest, send(said))
        const since = yield* Clock.currentTimeMillis
        yield* send(...many(60).map(retractionOf))
        assert.isBelow((yield* Clock.currentTimeMillis) - since, 50_000)
        const told = chat.messages.slice(60).map(({ text }) => Number(/^↩️ (\d+) matches removed/.exec(text)?.[1] ?? 1))
        assert.strictEqual(
          told.reduce((sum, count) => sum + count),
          60,
        )
        assert.isAtLeast(chat.messages.filter(({ struck }) => struck !== "").length, service.edits ? 7 : 0)
      }),
    )

    it.effect.each(Object.entries(service.advice))(
      "says what to do about the fault %s, and goes on once it is fixed",
      ([fault, advice]) =>
        Effect.gen(function* () {
          const { chat, send } = yield* start(service)
          yield* send(match)
          chat.fault = fault as ChatFailure
          for (const said of [firing, retractionOf(match)]) {
            const failure = yield* Effect.flip(send(said))
            assert.include<object>(failure, { _tag: "Transient", blocked: true })
            assert.match(failure.reason, advice)
            assert.notInclude(failure.reason, service.secret)
          }
          chat.fault = null
          yield* send(retractionOf(match))
          assert.deepStrictEqual(
            chat.messages.map(({ edits }) => edits),
            [service.edits ? 1 : 0, 0],
          )
        }),
    )

    it.effect("waits as long as the service asks, and retries after an outage", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        chat.fault = "outage"
        const down = yield* Effect.flip(send(match))
        assert.include<object>(down, { _tag: "Transient" })
        assert.notProperty(down, "blocked")
        assert.notInclude(down.reason, service.secret)
        chat.fault = "rate"
        const limited = yield* Effect.flip(send(match))
        assert.include<object>(limited, { _tag: "RateLimited", retryAfterMs: RETRY_AFTER_S * 1_000 })
        assert.include(limited.reason, "give the sink a channel and credentials of its own")
        const since = yield* Clock.currentTimeMillis
        chat.fault = null
        yield* send(match)
        assert.isAtLeast(chat.messages[0]!.at - since, RETRY_AFTER_S * 1_000)
      }),
    )

    it.effect("gets to the plain text and to the reply even if each request must wait for the next attempt", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* Effect.provideService(start(service), ServerCount, () => 12)
        const retried = (said: Said) =>
          Effect.retry(send(said), { times: 1, while: ({ _tag }) => _tag === "RateLimited" })
        chat.fault = "formatting"
        yield* retried(match)
        assert.deepInclude(chat.messages[0]!, { isFormatted: false })
        assert.include(chat.messages[0]!.text, match.message.text)
        chat.fault = null
        yield* retried(retractionOf(match))
        assert.deepStrictEqual(
          chat.messages.map(({ edits }) => edits),
          [service.edits ? 1 : 0, 0],
        )
      }),
    )

    it.effect("sends plain text if only the formatted message keeps getting a 5xx, but not after an outage", () =>
      Effect.gen(function* () {
        let status = 500
        const { chat, send } = yield* start({
          ...service,
          answer: (request, channel) =>
            status !== 200 && /"(?:blocks|embeds|entities|actions)":\[\{/.test(`${request.body}`)
              ? respond(status)
              : service.answer(request, channel),
        })
        const retried = (said: Said, times: number) => Effect.retry(Effect.andThen(rest, send(said)), { times })
        yield* retried(match, 2)
        status = 502
        yield* retried(retractionOf(match), 5)
        assert.strictEqual(chat.messages[0]!.edits, service.edits ? 1 : 0)
        status = 200
        chat.fault = "outage"
        yield* Effect.flip(retried(firing, 5))
        chat.fault = null
        yield* send(firing)
        assert.deepStrictEqual(
          chat.messages.map(({ isFormatted }) => isFormatted),
          [false, false, true],
        )
      }),
    )

    it.effect("names the transaction or block of each combined match if there is no explorer", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        const [hash, key, block] = [`0x${"ab".repeat(32)}`, `0x${"cd".repeat(32)}`, { number: 77 }]
        const message = aMessage({ fields: [], links: [], text: "long ".repeat(99) })
        yield* send(
          { key: "a", message, event: { block, transaction: { hash } } },
          { key: "b", message, event: { block } },
          { key: "c", message: { ...message, text: `${message.text} compare ${key}` }, event: { block, key } },
          ...many(30),
        )
        for (const part of [`transaction ${hash}`, "block 77", key]) assert.include(chat.messages[0]!.text, part)
      }),
    )

    it.effect("checks its credentials without posting", () =>
      Effect.gen(function* () {
        const { chat, check } = yield* start(service)
        const results = []
        for (const fault of [null, "token", "outage"] as const) {
          chat.fault = fault
          const { result, reason } = yield* check
          results.push(result)
          assert.notInclude(reason ?? "", service.secret)
        }
        assert.deepStrictEqual(
          results,
          service.name === "teams" ? ["UNKNOWN", "UNKNOWN", "UNKNOWN"] : ["GOOD", "REFUSED", "UNKNOWN"],
        )
        assert.isEmpty(chat.messages)
      }),
    )

    if (!service.edits) return

    it.effect.each(["deleted", "too old", "missing", "unreadable", "of another channel"])(
      "posts a new message if the original is %s",
      (why) =>
        Effect.gen(function* () {
          const { chat, send, receipts } = yield* start(service)
          yield* send(match)
          if (why === "deleted") chat.messages = []
          if (why === "too old") chat.fault = "old"
          if (why === "missing") receipts.clear()
          if (why === "unreadable") receipts.set("m", { ...(receipts.get("m") as object), card: 1 })
          if (why === "of another channel") {
            const other = yield* start(service)
            yield* other.send(match)
            receipts.set("m", other.receipts.get("m")!)
          }
          yield* send(retractionOf(match))
          assert.deepInclude(chat.messages.at(-1)!, { id: 2, parent: null })
          assert.match(chat.messages.at(-1)!.text, /Removed by a reorg: 250,000[^]*19,000,000/)
          assert.isTrue(chat.messages.every(({ edits }) => edits === 0))
        }),
    )

    it.effect("gives each combined message and each digest one reply, and edits the single one between them", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        for (const all of [many(50, "a"), [match], [{ key: "d", message: aMessage(), matches: 3 }], many(50, "b")])
          yield* send(...all)
        yield* rest
        yield* send(...[...many(50, "a"), match, { key: "d", message: aMessage() }, ...many(50, "b")].map(retractionOf))
        assert.deepStrictEqual(
          chat.messages.slice(4).map(({ parent }) => parent),
          [1, 2, 3, 4].map(replyTo),
        )
        assert.deepStrictEqual(
          chat.messages.slice(0, 4).map(({ edits }) => edits),
          [0, 1, 0, 0],
        )
      }),
    )

    it.effect(
      "edits as plain text, and gets past a refused edit, even if each request must wait for the next attempt",
      () =>
        Effect.gen(function* () {
          const { chat, send } = yield* Effect.provideService(start(service), ServerCount, () => 12)
          yield* send(match)
          yield* send(firing)
          for (const [fault, said] of [
            ["formatting", match],
            ["old", firing],
          ] as const) {
            chat.fault = fault
            yield* Effect.retry(send(retractionOf(said)), { times: 3, while: ({ _tag }) => _tag === "RateLimited" })
          }
          assert.deepStrictEqual(
            chat.messages.map(({ edits }) => edits),
            [1, 0, 0, 0],
          )
          assert.match(chat.messages[0]!.text, /^↩️ Large outflow\nRemoved by a reorg\n250,000/)
        }),
    )

    it.effect("does not let edits hold up a critical match", () =>
      Effect.gen(function* () {
        const { chat, send } = yield* start(service)
        for (const said of many(20)) yield* Effect.andThen(rest, send(said))
        yield* rest
        const since = yield* Clock.currentTimeMillis
        yield* send(...many(20).map(retractionOf), firing)
        assert.isBelow(chat.messages.find(({ text }) => text.includes("gas is 9"))!.at - since, 10_000)
      }),
    )
  })
})
