import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { Severity } from "../../../../core/model/message.ts"
import { FAR_FUTURE } from "../../../support/routing.ts"
import { startOnCall, twoLevels } from "./on-call.ts"

describe("an alert with two levels", () => {
  it.effect("warns the chat, pages once in the same thread, and resolves for all who were told", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, pager, chat, pages, restart, unacknowledged } = yield* startOnCall()
      const { effectiveSinks, warning } = yield* resources().putMonitor(twoLevels("m"))
      assert.deepStrictEqual([effectiveSinks, warning], [["chat", "hook", "pager"], null])
      yield* mine(["a", 8], ["b", 8])
      yield* mine(["b", 50], ["c", 8])
      yield* mine(["c", 50], ["d", 9])
      assert.isEmpty([...pager.events, ...pages(), ...(yield* unacknowledged)])
      assert.strictEqual(yield* feed().acknowledge({ monitor: "m" }), 4)
      const told = chat.messages.length

      yield* mine(["d", 4])
      yield* restart
      yield* mine(["d", 3])
      yield* mine(["d", 8])
      const [page, ...others] = pages()
      assert.isEmpty(others)
      assert.containSubset(page!.alert, { status: "firing", since: 3, severity: "critical", escalation: page!.id })
      assert.containSubset([...pager.open.values()], [{ payload: { severity: "critical" } }])
      assert.deepStrictEqual(yield* unacknowledged, [page!.id])
      assert.lengthOf(chat.messages, told + 1)
      assert.include(chat.messages[told]!.text, "Now critical, after the alert of 1970-01-01 00:00:03 UTC")
      assert.strictEqual(chat.messages[told]!.parent, chat.messages[told - 1]!.id)
      assert.strictEqual((yield* feed().alerts({ first: 10, after: null })).items.at(-1)!.match.id, page!.id)

      yield* mine(["d", 50])
      assert.isEmpty(pager.open)
      assert.containSubset(pages()[1]!.alert, { status: "resolved", id: page!.alert!.id })
      assert.strictEqual(chat.messages.at(-1)!.parent, chat.messages[told - 1]!.id)
      assert.isEmpty([...pager.violations, ...chat.violations])
    }),
  )

  it.effect("is shown among its monitor's open alerts once it is critical, however many warnings came first", () =>
    Effect.gen(function* () {
      const { resources, feed, mine } = yield* startOnCall()
      yield* resources().putMonitor(twoLevels("m"))
      yield* mine(["a", 8], ["b", 8], ["c", 8], ["d", 8])
      yield* mine(["d", 4], ["e", 4])
      const [group] = (yield* feed().firing()).groups
      assert.deepInclude(group, { count: 5, since: 1000 })
      assert.deepStrictEqual(
        group!.alerts.map(({ alert }) => alert!.key),
        ["d", "e", "a"],
      )
    }),
  )

  it.effect("loses only its page to a fork, and can escalate again", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, fork, pager, chat, sent, pages, stranded } = yield* startOnCall()
      yield* resources().putMonitor(twoLevels("m"))
      yield* mine(["a", 8])
      yield* mine(["a", 4])
      yield* fork(1)
      assert.isEmpty(pager.open)
      assert.deepStrictEqual(sent.at(-1), { type: "retracted", match_id: pages()[0]!.id })
      assert.strictEqual(chat.messages[0]!.edits, 0)
      const { items } = yield* feed().alerts({ first: 10, after: null })
      assert.deepStrictEqual(
        items.map(({ match }) => match.alert!.severity),
        [undefined],
      )

      yield* mine(["a", 3])
      yield* mine(["a", 50])
      yield* fork(3)
      assert.deepStrictEqual([pager.open.size, yield* stranded], [1, 1])
      yield* fork(1)
      assert.strictEqual(yield* stranded, 0)
      const [events, deliveries] = [pager.events.length, sent.length]
      yield* mine(["a", 50])
      assert.isEmpty(pager.open)
      assert.deepStrictEqual([pager.events.length, sent.length], [events, deliveries])
      assert.include(chat.messages[0]!.text, "Resolved")
    }),
  )

  it.effect("opens a second incident at a pager that has its warning, and closes both", () =>
    Effect.gen(function* () {
      const { resources, mine, pager, stranded } = yield* startOnCall()
      yield* resources().putMonitor({ ...twoLevels("m"), sinks: ["pager"] })
      yield* mine(["a", 8])
      yield* mine(["a", 4])
      assert.deepStrictEqual(
        Array.from(pager.open.values(), ({ payload }) => payload.severity),
        ["warning", "critical"],
      )
      assert.strictEqual(yield* stranded, 2)
      yield* resources().deleteMonitor("m")
      yield* mine()
      assert.isEmpty(pager.open)
      assert.strictEqual(yield* stranded, 0)
    }),
  )

  it.effect("is found by its escalation after that is pruned", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, pass, pages, storage } = yield* startOnCall(1)
      yield* resources().deleteRoute("all")
      yield* resources().putRoute({ id: "pages", match: { severity: ["critical"] }, sinks: ["hook"] })
      yield* resources().putMonitor(twoLevels("m"))
      yield* mine(["a", 8])
      yield* mine(["a", 4])
      const { id } = pages()[0]!
      // More than a monitor keeps beyond the feed.
      const many = Array.from({ length: 100 }, (_, i) => [`k${i}`, 1] as const)
      yield* feed().acknowledge({ match: id })
      yield* mine(...many)
      yield* mine(...many.map(([key]) => [`${key}b`, 1] as const), ["z", 1])
      for (let block = 0; block < 8; block++) yield* mine(["b", block % 2 === 0 ? 8 : 50])
      yield* pass(25)
      assert.isNull(yield* storage.matchById(id))
      assert.strictEqual((yield* feed().match(id))?.match.id, id)
    }),
  )

  it.effect("does not pass the acknowledgement of its pruned warning on to its page", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, pass, pages, storage } = yield* startOnCall(1)
      yield* resources().deleteRoute("all")
      yield* resources().putRoute({ id: "pages", match: { severity: ["critical"] }, sinks: ["hook"] })
      yield* resources().putMonitor(twoLevels("m"))
      yield* mine(["a", 8])
      assert.strictEqual(yield* feed().acknowledge({ monitor: "m" }), 1)
      yield* mine(["a", 4])
      const { id, alert } = pages()[0]!
      // More than a monitor keeps beyond the feed.
      yield* mine(...Array.from({ length: 201 }, (_, i) => [`k${i}`, 8] as const))
      for (let block = 0; block < 8; block++) yield* mine(["b", block % 2 === 0 ? 8 : 50])
      yield* pass(25)
      assert.isNull(yield* storage.matchById(alert!.id))
      assert.deepInclude(yield* storage.openAlert(alert!.id), { id, acknowledgement: null })
    }),
  )

  it.effect("is silenced by the severity of each match, and pages when the silence of its page ends", () =>
    Effect.gen(function* () {
      const { resources, mine, pager, chat, time } = yield* startOnCall()
      const silence = (severity: Severity) =>
        resources().putSilence({ id: "s", match: { severity: [severity] }, until: FAR_FUTURE })
      yield* resources().putMonitor(twoLevels("m"))
      yield* silence("warning")
      yield* mine(["a", 8])
      assert.isEmpty(chat.messages)
      yield* mine(["a", 4])
      assert.deepStrictEqual([pager.open.size, chat.messages.length], [1, 1])

      yield* silence("critical")
      yield* mine(["b", 8])
      yield* mine(["b", 4])
      yield* mine()
      assert.deepStrictEqual([pager.open.size, chat.messages.length], [1, 2])
      yield* resources().deleteSilence("s")
      yield* time.until("the page is sent", () => pager.open.size === 2 && chat.messages.length === 3)
      assert.include(chat.messages[2]!.text, "Now critical")
    }),
  )

  it.effect("is found and counted by the severity of each match, also after its monitor is deleted", () =>
    Effect.gen(function* () {
      const { resources, feed, mine, fork } = yield* startOnCall()
      yield* resources().putMonitor(twoLevels("m"))
      yield* mine(["a", 8], ["b", 8], ["c", 1])
      yield* mine(["a", 4])
      yield* mine(["b", 4])
      yield* fork(2)
      const check = Effect.fnUntraced(function* (critical: ReadonlyArray<string>, warning: ReadonlyArray<string>) {
        yield* mine()
        for (const [severity, keys] of [["critical", critical] as const, ["warning", warning] as const]) {
          const { items } = yield* feed().matches({ severity: [severity], first: 20, after: null })
          assert.sameMembers(
            items.map(({ match }) => match.alert!.key),
            [...keys],
          )
        }
        const [counts] = yield* feed().matchCountsBySeverity({ since: 0, step: "1h" })
        assert.include(counts, { critical: critical.length, warning: warning.length })
      })
      yield* check(["a", "c"], ["a", "b"])
      const kinds = ["MatchEmitted", "MatchRetracted"] as const
      const items = yield* feed().open({ after: "0", severity: ["critical"], kinds })
      assert.deepStrictEqual(
        (yield* Stream.runCollect(Stream.take(items, 4))).map(({ _tag }) => _tag),
        ["MatchEmitted", "MatchEmitted", "MatchEmitted", "MatchRetracted"],
      )
      yield* resources().deleteMonitor("m")
      yield* check(["a", "a", "c", "c"], ["a", "b", "b"])
    }),
  )
})
