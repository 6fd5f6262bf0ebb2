import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { startOnCall, twoLevels } from "../../rules/gates/on-call.ts"

/** Like `funds-leaving`: it warns below 10, pages below 5, and pages again below 3. */
const LOSS = twoLevels("loss", { incident: "safe", repeatWhen: "value < 3" }, "key != 'owner' && value < 10")

/** A critical monitor without a gate. */
const OWNER = {
  id: "owner",
  title: "The owner changed",
  network: "net",
  severity: "critical",
  selector: {},
  predicate: "key == 'owner'",
}

/** The reading in a default sentence, as in `a=4`. A monitor's own `message` would race the test clock in its process. */
const readingIn = (sentence: string) => /key (\w+), value (\d+)/.exec(sentence)?.slice(1).join("=")

const start = Effect.fnUntraced(function* (...monitors: ReadonlyArray<{ readonly id: string }>) {
  const alerting = yield* startOnCall()
  const { resources, pager, chat, pass, time, storage } = alerting
  for (const monitor of monitors) yield* resources().putMonitor(monitor)
  const isDelivered = Effect.orDie(Effect.map(storage.sinksWithBacklog("net"), ({ length }) => length === 0))
  /** Gives the end of a silence, and the job that sends lists, time to act. */
  const settle = Effect.gen(function* () {
    for (let round = 0; round < 3; round++) {
      yield* pass(6)
      yield* time.until("all is delivered", isDelivered)
    }
  })
  return {
    ...alerting,
    settle,
    silence: Effect.fnUntraced(function* (id: string, over: object = {}, seconds = 3600) {
      const until = new Date((yield* Clock.currentTimeMillis) + seconds * 1000).toISOString()
      yield* resources().putSilence({ id, match: {}, until, ...over })
    }),
    end: (id: string) => Effect.andThen(resources().deleteSilence(id), settle),
    /** The reading that each page tells of, or else its summary. */
    paged: () =>
      pager.events.flatMap((event) =>
        event.event_action === "trigger" ? [readingIn(event.payload.summary) ?? event.payload.summary] : [],
      ),
    lists: () => chat.messages.map(({ text }) => text).filter((text) => text.includes("A silence held back")),
  }
})

type Alerting = Effect.Success<ReturnType<typeof start>>

describe("when a silence ends, the pager", () => {
  const endings: Record<string, (alerting: Alerting) => Effect.Effect<unknown, unknown>> = {
    expires: ({ pass }) => pass(120),
    "is deleted": ({ end }) => end("quiet"),
    "is shortened": ({ silence }) => silence("quiet", {}, 1),
    "expires while the server is down": ({ stayDown }) => stayDown(120),
  }
  for (const [name, end] of Object.entries(endings)) {
    it.effect(`gets the newest state of a loss that it had got before, once, if the silence ${name}`, () =>
      Effect.gen(function* () {
        const alerting = yield* start(LOSS)
        const { mine, paged, settle, sent, chat } = alerting
        yield* mine(["a", 4])
        yield* alerting.silence("quiet", {}, 120)
        yield* mine(["a", 2])
        yield* mine(["a", 0])
        assert.deepStrictEqual(paged(), ["a=4"])
        yield* end(alerting)
        yield* settle
        assert.deepStrictEqual(paged(), ["a=4", "a=0"])
        yield* alerting.restart
        yield* mine()
        yield* settle
        assert.deepStrictEqual([paged(), alerting.pager.open.size, sent.length], [["a=4", "a=0"], 2, 3])
        assert.lengthOf(chat.messages, 2)
        assert.strictEqual(readingIn(chat.messages[1]!.text), "a=0")
      }),
    )
  }

  it.effect(
    "gets one page for each loss that began in it, also if that has resolved, and closes it when acknowledged",
    () =>
      Effect.gen(function* () {
        const { mine, paged, silence, end, settle, feed, pager, lists, fork, sent } = yield* start(LOSS)
        yield* silence("quiet")
        yield* mine(["a", 8], ["b", 4], ["c", 8], ["d", 4])
        yield* mine(["a", 4], ["b", 2], ["c", 50])
        yield* mine(["a", 1])
        yield* mine(["b", 50])
        const ledger = sent.length
        yield* end("quiet")
        assert.sameMembers(paged(), ["a=1", "b=2", "d=4"])
        assert.deepStrictEqual([lists(), sent.length], [[], ledger])

        // The alert fires again, but the pager has its newest state already.
        yield* fork(3)
        yield* settle
        assert.sameMembers(paged(), ["a=1", "b=2", "d=4"])
        yield* feed().acknowledge({ monitor: "loss" })
        yield* settle
        assert.isEmpty([...pager.open, ...pager.violations])
      }),
  )

  it.effect("gets nothing that was acknowledged, but what follows it", () =>
    Effect.gen(function* () {
      const { mine, paged, silence, end, feed, lists } = yield* start(LOSS, OWNER)
      yield* mine(["a", 4])
      yield* silence("quiet")
      yield* mine(["a", 2], ["b", 4], ["c", 4], ["owner", 7])
      yield* feed().acknowledge({ network: "net" })
      yield* mine(["c", 1])
      yield* end("quiet")
      assert.deepStrictEqual([paged(), lists()], [["a=4", "c=1"], []])
      yield* mine(["b", 0])
      assert.deepStrictEqual(paged(), ["a=4", "c=1", "b=0"])
    }),
  )

  it.effect("gets a loss whose monitor was edited or deleted meanwhile", () =>
    Effect.gen(function* () {
      const { mine, paged, silence, end, resources } = yield* start(LOSS)
      yield* silence("quiet")
      yield* mine(["a", 4])
      yield* resources().putMonitor({ ...LOSS, predicate: "value < 9" })
      yield* mine()
      yield* mine(["b", 4])
      yield* resources().deleteMonitor("loss")
      yield* end("quiet")
      assert.deepStrictEqual(paged(), ["a=4", "b=4"])
    }),
  )

  it.effect("gets the newest state that was not retracted", () =>
    Effect.gen(function* () {
      const { mine, fork, paged, silence, end, lists } = yield* start(LOSS, OWNER)
      yield* silence("quiet")
      yield* mine(["a", 4])
      yield* mine(["a", 2])
      yield* mine(["a", 0], ["b", 0], ["owner", 7])
      yield* fork(2)
      yield* end("quiet")
      assert.deepStrictEqual([paged(), lists()], [["a=2"], []])
    }),
  )

  it.effect("gets the state before the one that it got, each time that is retracted", () =>
    Effect.gen(function* () {
      const { mine, fork, paged, silence, end, settle, restart, pager } = yield* start(LOSS)
      yield* silence("quiet")
      for (const value of [4, 2, 1]) yield* mine(["a", value])
      yield* end("quiet")
      yield* restart
      yield* fork(3)
      yield* settle
      assert.deepStrictEqual(paged(), ["a=1"])
      yield* fork(2)
      yield* settle
      assert.deepStrictEqual([paged(), pager.open.size], [["a=1", "a=2"], 1])
      yield* fork(1)
      yield* settle
      yield* restart
      yield* settle
      assert.deepStrictEqual([paged(), pager.open.size, pager.violations], [["a=1", "a=2", "a=4"], 1, []])
    }),
  )

  it.effect("gets one incident for an alert that is no loss, with its newest state", () =>
    Effect.gen(function* () {
      const alert = twoLevels("alert", { repeatWhen: "value < 3" })
      const { mine, fork, paged, silence, end, settle, pager } = yield* start(alert)
      yield* silence("quiet")
      yield* mine(["a", 4], ["b", 8], ["c", 4])
      yield* mine(["a", 2], ["b", 4])
      yield* mine(["a", 1], ["b", 2])
      yield* end("quiet")
      assert.deepStrictEqual([paged().toSorted(), pager.open.size], [["a=1", "b=2", "c=4"], 3])
      yield* fork(2)
      yield* settle
      assert.deepStrictEqual([paged().slice(3).toSorted(), pager.open.size], [["a=2", "b=4"], 3])
      // The incident of an update stays open, as it does without a silence.
      yield* mine(["a", 50], ["b", 50], ["c", 50])
      assert.deepStrictEqual([pager.open.size, pager.violations], [1, []])
    }),
  )

  it.effect("waits for the last silence that covers a loss, also one of its key", () =>
    Effect.gen(function* () {
      const { mine, paged, silence, end, restart } = yield* start(LOSS)
      yield* mine(["a", 4], ["b", 4])
      yield* silence("first")
      yield* silence("key", { match: { keys: ["b"] } })
      yield* mine(["a", 2], ["b", 2])
      yield* silence("second", { sinks: ["pager"] })
      yield* end("first")
      yield* mine(["a", 1])
      assert.deepStrictEqual(paged(), ["a=4", "b=4"])
      yield* end("second")
      assert.deepStrictEqual(paged().slice(2), ["a=1"])
      yield* restart
      yield* end("key")
      assert.deepStrictEqual(paged().slice(2), ["a=1", "b=2"])
    }),
  )

  it.effect("gets a loss that has left the feed, and each loss of a gate without alerts", () =>
    Effect.gen(function* () {
      const gate = { type: "max_once", by: "value", window: "1s", incident: "wallet" }
      const spend = { ...LOSS, id: "spend", severity: "critical", predicate: "key == 'coin'", gate }
      const noise = { id: "noise", network: "net", selector: {}, predicate: "key == 'noise'" }
      const { mine, paged, silence, end, feed, pass, resources } = yield* start(spend, noise)
      yield* resources().deleteRoute("all")
      yield* silence("quiet")
      yield* mine(["coin", 20])
      yield* mine(["coin", 30])
      yield* mine(...Array.from({ length: 1100 }, () => ["noise", 50] as const))
      for (let block = 0; block < 8; block++) yield* mine()
      yield* pass(130)
      assert.notInclude(
        (yield* feed().matches({ first: 1, after: null })).items.map(({ match }) => match.monitor),
        "spend",
      )
      yield* end("quiet")
      assert.deepStrictEqual(paged(), ["coin=20", "coin=30"])
    }),
  )
})

describe("the other critical matches of a silence", () => {
  const PAUSED = {
    ...OWNER,
    id: "paused",
    title: "Paused",
    predicate: "key == 'p' && value < 10",
    gate: { type: "edge" },
  }

  it.effect("are listed once in the chat, with an alert that has resolved", () =>
    Effect.gen(function* () {
      const { mine, paged, silence, end, lists, restart, settle, sent, chat } = yield* start(OWNER, PAUSED)
      yield* silence("quiet")
      yield* silence("longer", { sinks: ["pager"] })
      yield* mine(["owner", 71], ["p", 1])
      yield* mine(["owner", 72])
      yield* end("quiet")
      yield* end("longer")
      yield* restart
      yield* settle
      assert.deepStrictEqual([paged(), chat.messages.length, sent.length], [[], 1, 4])
      for (const text of ["3 critical matches", "The owner changed", "value 71", "value 72", "Paused"])
        assert.include(lists()[0], text)
    }),
  )

  it.effect("are listed in the chat if only the pager was silenced", () =>
    Effect.gen(function* () {
      const { mine, paged, silence, end, lists } = yield* start(OWNER)
      yield* silence("quiet", { sinks: ["pager"] })
      yield* mine(["owner", 71])
      yield* end("quiet")
      assert.deepStrictEqual([paged(), lists().length], [[], 1])
    }),
  )

  it.effect("page as one list if there is no chat", () =>
    Effect.gen(function* () {
      const { mine, pager, silence, end, restart, settle, resources } = yield* start(OWNER)
      yield* resources().deleteRoute("all")
      yield* silence("quiet")
      for (let owner = 1; owner <= 12; owner++) yield* mine(["owner", owner])
      yield* end("quiet")
      yield* restart
      yield* settle
      assert.containSubset(pager.events, [{ event_action: "trigger", payload: { severity: "critical" } }])
      assert.deepStrictEqual([pager.events.length, pager.violations], [1, []])
      assert.include(JSON.stringify(pager.events), "12 critical matches")
    }),
  )
})
