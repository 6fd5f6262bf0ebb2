import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { startOnCall, twoLevels } from "../../rules/gates/on-call.ts"

const CONFIRMATIONS = 4

/** A chat and a pager that wait for confirmations. A block takes a second. */
const start = Effect.fnUntraced(function* (gate: object) {
  const onCall = yield* startOnCall()
  const { resources, time, chat, pager, storage, mine } = onCall
  for (const [id, module, { config }] of [
    ["chat", "slack", chat],
    ["pager", "pagerduty", pager],
  ] as const)
    yield* time.run(resources().putSink({ id, module, config, confirmations: CONFIRMATIONS }))
  yield* resources().putMonitor(twoLevels("low", gate))
  const isSent = Effect.gen(function* () {
    return (yield* storage.oldestUnconfirmed("net")).length + (yield* storage.sinksWithBacklog("net")).length === 0
  }).pipe(Effect.orDie)
  return {
    ...onCall,
    /** Confirms all blocks so far, and waits until their matches are delivered. */
    confirmAll: Effect.gen(function* () {
      for (let block = 0; block < CONFIRMATIONS; block++) yield* mine()
      yield* time.until("all is confirmed and delivered", isSent)
    }),
  }
})

it.effect("a chat with confirmations gets an alert before the update that a silence held back with it", () =>
  Effect.gen(function* () {
    const { resources, mine, time, chat, storage, confirmAll } = yield* start({ repeatWhen: "value < 3" })
    const until = new Date((yield* Clock.currentTimeMillis) + 3_600_000).toISOString()
    yield* resources().putSilence({ id: "quiet", match: {}, until })
    yield* mine(["a", 4])
    yield* mine(["a", 2])
    yield* resources().deleteSilence("quiet")
    const bothWait = Effect.map(storage.countUnconfirmed("net"), (all) =>
      all.some(({ sink, count }) => sink === "chat" && count === 2),
    )
    yield* time.until("the alert and its update wait", Effect.orDie(bothWait))
    assert.isEmpty(chat.messages)
    yield* confirmAll
    const values = chat.messages.flatMap(({ text }) => Array.from(text.matchAll(/value (\d+)/g), ([, value]) => value))
    assert.deepStrictEqual([...new Set(values)], ["4", "2"])
  }),
)

it.effect(
  "a reminder that waits for confirmations does not reopen the incident of an alert that an edit has ended",
  () =>
    Effect.gen(function* () {
      const { resources, mine, time, pager, confirmAll } = yield* start({ repeat: "1m" })
      yield* mine(["a", 4])
      // The last of these blocks has the reminder.
      for (let second = 0; second < 60; second++) yield* mine()
      yield* time.until("the incident is open", () => pager.open.size === 1)
      yield* resources().putMonitor(twoLevels("low", { repeat: "1m" }, "value < 9"))
      yield* time.until("the incident is closed", () => pager.open.size === 0)
      yield* confirmAll
      assert.deepStrictEqual(
        pager.events.map(({ event_action }) => event_action),
        ["trigger", "resolve"],
      )
    }),
)

it.effect("a put that releases waiting matches is told in the chat", () =>
  Effect.gen(function* () {
    const { resources, mine, time, chat } = yield* start({})
    yield* mine(["a", 4], ["b", 4])
    yield* time.run(resources().putSink({ id: "chat", module: "slack", config: chat.config }))
    const told = "sink chat gets 2 waiting matches of network net at once"
    yield* time.until(
      "the notice arrives",
      Effect.sync(() => chat.messages.some(({ text }) => text.includes(told))),
    )
  }),
)

it.effect.each(["has confirmations", "has lost them while the alert waits"] as const)(
  "the end of an alert on a paused network waits for a pager that %s",
  (which) =>
    Effect.gen(function* () {
      const { resources, mine, time, pager, storage, confirmAll } = yield* start({})
      yield* mine(["a", 4])
      if (which === "has confirmations") yield* confirmAll
      yield* resources().pauseNetwork("net")
      const isPaused = Effect.map(resources().networks, ([net]) => net?.state === "PAUSED")
      yield* time.until("the network is paused", Effect.orDie(isPaused))
      if (which !== "has confirmations")
        yield* time.run(resources().putSink({ id: "pager", module: "pagerduty", config: pager.config }))
      const waiting = Effect.map(
        storage.countUnconfirmed("net"),
        (all) => all.find(({ sink }) => sink === "pager")?.count ?? 0,
      )
      const feedPosition = Effect.map(storage.pipeline("net"), (stored) => stored!.feedPosition)
      const before = yield* Effect.all({ waiting, feedPosition })
      yield* time.run(resources().putMonitor(twoLevels("low", {}, "value < 9")))
      const hasEnded = Effect.map(feedPosition, (position) => position > before.feedPosition)
      yield* time.until("the alert has ended", Effect.orDie(hasEnded))
      assert.strictEqual(yield* waiting, before.waiting + 1)
      yield* Effect.andThen(resources().resumeNetwork("net"), confirmAll)
      assert.deepStrictEqual(
        pager.events.map(({ event_action }) => event_action),
        ["trigger", "resolve"],
      )
    }),
)
