import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import type { Alert, JsonObject, Match } from "../../../../core/index.ts"
import { mistakesInMessage } from "../../../../core/definitions/warnings/warnings.ts"
import { messageOf, type MessageOptions, messageProblemOf } from "../../../../core/flow/message/messages.ts"
import { renderMessage } from "../../../../core/flow/message/render.ts"
import type { MonitorDefinition } from "../../../../core/model/resource.ts"

const monitorWith = (message: string): MonitorDefinition => ({
  id: "m",
  network: "n",
  selector: {},
  predicate: null,
  gate: null,
  enabled: true,
  labels: { runbook: "https://wiki.example/m" },
  message,
})

const matchOf = (args: JsonObject, rest: Partial<Match> = {}): Match => ({
  id: "1",
  monitor: "m",
  network: "n",
  event: { args },
  ...rest,
})

const textOf = (monitor: MonitorDefinition, matches: ReadonlyArray<Match>, options?: MessageOptions) =>
  Effect.map(messageOf(matches, { monitor }, options), ({ text }) => text)

const defaultOf = (monitor: MonitorDefinition, match: Match) => renderMessage([match], { monitor }).text

describe("a monitor's message", () => {
  it.effect("prints exact amounts, and nothing is escaped as JSON", () =>
    Effect.gen(function* () {
      const match = matchOf({ value: String(2n ** 256n - 1n), name: 'a"b' })
      const monitor = monitorWith('{"v": {{ event.args.value | units(6) }}, "n": "{{ event.args.name }}"}\n')
      const amount = "115792089237316195423570985008687907853269984665640564039457584007913129.639935"
      assert.strictEqual(yield* textOf(monitor, [match]), `{"v": ${amount}, "n": "a"b"}`)
    }),
  )

  it.effect("keeps the operator's links and mentions, and none from the chain", () =>
    Effect.gen(function* () {
      const match = matchOf({ name: `@everyone\nhttps://evil.com\u202e${"x".repeat(100_000)}`, a: "evil.", b: "com" })
      const own =
        "@here {{ event.args.name }} see https://wiki.example/{{ id }}{{ ' ' }}or {{ message.labels.runbook }}"
      const text = yield* textOf(monitorWith(own), [match])
      assert.match(text, /^@here .* see https:\/\/wiki\.example\/1 or https:\/\/wiki\.example\/m$/)
      const roundabout = [
        "{{ event.args.a }}{{ event.args.b }}",
        "{% filter lower %}{{ event.args.name }}{% endfilter %}",
        "{% macro m() %}{{ caller() }}{% endmacro %}{% call m() %}{{ event.args.name }}{% endcall %}",
        "{% set x %}{{ event.args.name }}{% endset %}{{ x }}",
        "{% block b %}{{ event.args.name }}{% endblock %}",
      ]
      for (const one of [text, ...(yield* Effect.forEach(roundabout, (t) => textOf(monitorWith(`! ${t}`), [match])))]) {
        assert.match(one, /^[!@].*evil/)
        assert.notMatch(one, /@everyone|evil\.com|[\n\u202e]/)
      }
    }),
  )

  it.effect("gets the marks of a resolution and a retraction, once", () =>
    Effect.gen(function* () {
      const alert: Alert = { status: "resolved", key: "", since: 1, id: "0" }
      const [plain, resolved] = [matchOf({ value: "1" }), matchOf({ value: "1" }, { alert })]
      assert.match(yield* textOf(monitorWith("Mine"), [plain], { retracted: true }), /^Removed by a reorg.*: Mine$/)
      assert.match(yield* textOf(monitorWith("Mine"), [resolved]), /^Resolved.*: Mine$/)
      const ended = { ...resolved, alert: { ...resolved.alert!, reason: "monitor_disabled" as const } }
      const back = "{{ 'Back' if alert.status == 'resolved' else 'Gone' }}"
      assert.match(yield* textOf(monitorWith(back), [resolved]), /: Back$/)
      assert.notInclude(yield* textOf(monitorWith(back), [ended]), "Back")
      const careful = `{% if message.lapsed %}Still gone{% else %}${back}{% endif %}`
      assert.match(yield* textOf(monitorWith(careful), [ended]), /^Ended because.*: Still gone$/)
      const monitor = monitorWith("{{ message.text }}!")
      assert.strictEqual(yield* textOf(monitor, [resolved]), `${defaultOf(monitor, resolved)}!`)
    }),
  )

  it.effect("does not hide the other matches of a digest", () =>
    Effect.gen(function* () {
      const digest = ["1", "2"].map((value) => matchOf({ value }))
      assert.strictEqual(yield* textOf(monitorWith("{{ event.args.value }}"), digest), "2 (the last of 2 matches)")
      assert.strictEqual(yield* textOf(monitorWith("{{ 1 }} matches"), digest), "1 matches (the last of 2 matches)")
      assert.strictEqual(
        yield* textOf(monitorWith("{{ matches | map(attribute='event.args.value') | sum }}"), digest),
        "3",
      )
    }),
  )

  it.effect("gives way to the default sentence only where it fails or is empty, and is logged once", () => {
    const logged: Array<string> = []
    return Effect.gen(function* () {
      const monitor = monitorWith("{% if event.args.value != 7 %}{{ 12 // event.args.value }}{% endif %}")
      const [zero, seven, three] = ["0", "7", "3"].map((value) => matchOf({ value })) as [Match, Match, Match]
      assert.strictEqual(yield* textOf(monitor, [zero]), defaultOf(monitor, zero))
      assert.match(messageProblemOf(monitor)!, /^message: line 1: .*zero.*default sentence/)
      assert.strictEqual(yield* textOf(monitor, [seven]), defaultOf(monitor, seven))
      assert.include(messageProblemOf(monitor), "it printed nothing")
      assert.strictEqual(yield* textOf(monitor, [three]), "4")
      assert.lengthOf(logged, 1)
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])))
  })

  it.effect("is left out for a while after it crashed the engine", () =>
    Effect.gen(function* () {
      const monitor = monitorWith("{{ event.args.name[::-1] }}")
      const [empty, fine] = [matchOf({ name: "" }), matchOf({ name: "ab" })]
      assert.strictEqual(yield* textOf(monitor, [empty]), defaultOf(monitor, empty))
      assert.strictEqual(yield* textOf(monitor, [fine]), defaultOf(monitor, fine))
      assert.match(messageProblemOf(monitor)!, /the engine gave up.*for 5 min/)
      yield* TestClock.adjust("5 minutes")
      assert.strictEqual(yield* textOf(monitor, [fine]), "ba")
    }),
  )

  it.effect("is not waited for longer than 4 s, however many ask", () =>
    Effect.gen(function* () {
      const monitor = monitorWith('{% for i in range(9999) %}{{ ("a" * 9999999) | upper | length }}{% endfor %}')
      const matches = Array.from({ length: 100 }, (_, i) => matchOf({ value: `${i}` }))
      const all = Effect.forEach(matches, (match) => textOf(monitor, [match]), { concurrency: "unbounded" })
      const asking = yield* Effect.forkChild(all, { startImmediately: true })
      yield* TestClock.adjust("4 seconds")
      assert.deepStrictEqual(
        yield* Fiber.join(asking),
        matches.map((match) => defaultOf(monitor, match)),
      )
      assert.include(messageProblemOf(monitor), "not rendered within 4 s")
    }),
  )

  it.effect("is not blamed for a slow machine, whose fault ends without another match", () =>
    Effect.gen(function* () {
      const [monitor, match] = [monitorWith("Mine"), matchOf({})]
      const codes = Effect.map(Clock.currentTimeMillis, (now) =>
        mistakesInMessage(monitor, now).map(({ code }) => code),
      )
      const asking = yield* Effect.forkChild(textOf(monitor, [match]), { startImmediately: true })
      yield* TestClock.adjust("4 seconds")
      assert.strictEqual(yield* Fiber.join(asking), defaultOf(monitor, match))
      assert.deepStrictEqual(yield* codes, ["message_late"])
      yield* TestClock.adjust("5 minutes")
      assert.deepStrictEqual(yield* codes, [])
    }),
  )
})
