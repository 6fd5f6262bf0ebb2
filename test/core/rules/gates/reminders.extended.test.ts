import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Feed, type Match, type SinkEvent } from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { startChat } from "../../../support/destinations/chat.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { slackApp } from "../../../support/destinations/slack.ts"
import { makeTime } from "../../../support/destinations/time.ts"
import { checkpointOf } from "../../../support/network.ts"
import { FAR_FUTURE } from "../../../support/routing.ts"
import { networkNow, resourcesOf, runOver } from "../../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { type Reading, TimedChain } from "./chain.ts"
import { makeStepper } from "./stepper.ts"

const LOW = { key: "a", value: 5 }
const HIGH = { key: "a", value: 50 }
const EDGE = { type: "edge", by: "key" }

const monitor = (sinks: ReadonlyArray<string>, gate: object = { ...EDGE, repeat: "1m" }) => ({
  id: "m",
  network: "net",
  selector: {},
  predicate: "value < 10",
  gate,
  sinks,
})

const nameOf = ({ alert }: Pick<Match, "alert">) =>
  alert!.reminder === undefined ? (alert!.reason ?? alert!.status) : `reminder ${alert!.reminder}`

const start = Effect.gen(function* () {
  const time = makeTime()
  const chain = new TimedChain()
  const [pager, chat] = [yield* startPagerDuty(Infinity), yield* startChat(slackApp)]
  const sent: Array<SinkEvent> = []
  const storage = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
  const runtime = yield* runOver(storage, {
    plugins: [chain.plugin, scriptedSource(new ScriptedFeed()), time.watch(pagerduty), time.watch(slackApp.plugin)],
    resources: {
      networks: [
        { id: "net", module: "timed", config: {} },
        { id: "other", module: "scripted", config: {} },
      ],
      sinks: [
        { id: "hook", deliver: (event) => Effect.sync(() => sent.push(event)) },
        { id: "pager", module: "pagerduty", config: pager.config },
        { id: "chat", module: "slack", config: chat.config },
      ],
    },
  })
  const resources = resourcesOf(runtime)
  const isDelivered = Effect.gen(function* () {
    const isRead = checkpointOf(yield* networkNow(runtime, "net")) === chain.head
    return isRead && (yield* storage.sinksWithBacklog("net")).length === 0
  })
  const mine = (seconds: number, ...readings: ReadonlyArray<Reading>) => {
    chain.add(seconds, readings)
    return time.until(`block ${chain.head} is delivered`, Effect.orDie(isDelivered))
  }
  /** Replaces the blocks after one with an empty block. */
  const fork = Effect.fnUntraced(function* (after: number) {
    yield* resources.pauseNetwork("net")
    yield* time.until(
      "the network is paused",
      Effect.map(networkNow(runtime, "net"), ({ state }) => state === "PAUSED"),
    )
    chain.blocks.length = after + 1
    yield* resources.rewindNetwork("net", endOf(after))
    yield* resources.resumeNetwork("net")
    yield* mine(chain.blocks[after]!.time / 1000 + 1)
  })
  const names = () => sent.map((event) => (event.type === "match" ? nameOf(event) : event.type))
  return {
    time,
    chain,
    runtime,
    resources,
    mine,
    fork,
    pager,
    chat,
    sent,
    names,
    isDelivered: Effect.orDie(isDelivered),
  }
})

describe("a reminder", () => {
  it.effect("opens no second incident, and its retraction leaves the incident and the first message alone", () =>
    Effect.gen(function* () {
      const { runtime, resources, mine, fork, pager, chat, sent, names } = yield* start
      yield* resources.putMonitor(monitor(["hook", "pager", "chat"]))
      yield* mine(1, LOW)
      yield* mine(61)
      const [firing, reminder] = sent as unknown as ReadonlyArray<Match>
      assert.notStrictEqual(reminder!.id, firing!.id)
      assert.deepStrictEqual(reminder!.alert, { status: "firing", key: "a", since: 1, id: firing!.id, reminder: 1 })
      assert.deepStrictEqual([...pager.open.keys()], [firing!.id])
      assert.include(chat.messages[1]!.text, "Reminder 1, unresolved since 1970-01-01 00:00:01 UTC")
      const feed = Context.get(runtime, Feed)
      assert.containSubset(yield* feed.firing(), { totalCount: 1, groups: [{ monitor: "m", count: 1, since: 1_000 }] })
      assert.deepStrictEqual(yield* feed.resolutions([firing!]), [null])
      const { items } = yield* feed.alerts({ first: 10, after: null })
      assert.deepStrictEqual(
        items.map(({ match }) => [match.id, match.alert]),
        [[firing!.id, firing!.alert]],
      )

      yield* fork(1)
      assert.deepStrictEqual([...pager.open.keys()], [firing!.id])
      assert.deepStrictEqual(
        chat.messages.map(({ edits, parent }) => [edits, parent]),
        [
          [0, null],
          [1, null],
          [0, 2],
        ],
      )

      yield* mine(70)
      yield* mine(80, HIGH)
      assert.deepStrictEqual(names(), ["firing", "reminder 1", "retracted", "reminder 1", "resolved"])
      assert.deepStrictEqual(yield* feed.firingOf(["m"]), [null])
      assert.containSubset(yield* feed.resolutions([firing!]), [{ time: 80_000, alert: { status: "resolved" } }])
      assert.isEmpty(pager.open)
      assert.include(chat.messages[0]!.text, "Resolved")
      assert.strictEqual(chat.messages.at(-1)!.parent, 1)
      assert.isEmpty([...pager.violations, ...chat.violations])
    }),
  )

  it.effect("leaves the resolution to the first message when both wait in a backlog", () =>
    Effect.gen(function* () {
      const { time, chain, resources, mine, chat } = yield* start
      yield* resources.putMonitor(monitor(["chat"]))
      yield* mine(1, LOW)
      chain.add(61)
      yield* mine(62, HIGH)
      yield* time.until("the edit", () => chat.messages[0]!.text.includes("Resolved"))
    }),
  )

  it.effect("gives a sink that was added since the alert itself, which a rollback past the firing closes", () =>
    Effect.gen(function* () {
      const { time, resources, mine, fork, pager, names } = yield* start
      yield* resources.putMonitor(monitor(["hook"]))
      yield* mine(1)
      yield* mine(2, LOW)
      yield* resources.putRoute({ id: "page", match: {}, sinks: ["pager"] })
      yield* resources.putMonitor(monitor([]))
      yield* mine(62)
      yield* time.until("the incident", () => pager.open.size === 1)
      assert.notInclude([...pager.open.values()][0]!.payload.summary, "Reminder")
      yield* mine(122)
      yield* fork(1)
      assert.isEmpty(pager.open)
      assert.deepStrictEqual(names(), ["firing", "retracted"])
    }),
  )

  it.effect("is kept back by a silence, and the resolution is not", () =>
    Effect.gen(function* () {
      const { resources, mine, chat, names } = yield* start
      yield* resources.putMonitor(monitor(["hook", "chat"]))
      yield* mine(1, LOW)
      yield* resources.putSilence({ id: "quiet", match: {}, until: FAR_FUTURE })
      yield* mine(61)
      yield* mine(62, HIGH)
      assert.deepStrictEqual(names(), ["firing", "reminder 1", "resolved"])
      assert.lengthOf(chat.messages, 2)
      assert.include(chat.messages[1]!.text, "Resolved")
    }),
  )

  it.effect("can be added, changed and removed while an alert stays open", () =>
    Effect.gen(function* () {
      const { time, resources, mine, names } = yield* start
      yield* resources.putMonitor(monitor(["hook"], EDGE))
      yield* mine(1, LOW)
      yield* mine(1000)
      for (const [repeat, seconds] of [
        ["1m", 1001],
        ["1h", 2000],
        ["10m", 2001],
      ] as const) {
        yield* resources.putMonitor(monitor(["hook"], { ...EDGE, repeat }))
        yield* mine(seconds)
      }
      yield* resources.putMonitor(monitor(["hook"], EDGE))
      yield* mine(9000)
      yield* resources.deleteMonitor("m")
      yield* time.until("the resolution", () => names().length === 4)
      assert.deepStrictEqual(names(), ["firing", "reminder 1", "reminder 2", "monitor_deleted"])
    }),
  )

  it.effect("is left out of a backfill", () =>
    Effect.gen(function* () {
      const { time, resources, mine, names } = yield* start
      yield* resources.putMonitor({ ...monitor([]), id: "earlier" })
      yield* mine(1, LOW)
      yield* mine(100)
      yield* mine(101, LOW)
      yield* mine(200, HIGH)
      yield* resources.putMonitor(monitor([], { ...EDGE, repeat: "1m", repeatWhen: "value > 0" }))
      yield* mine(201)
      yield* time.run(resources.backfillMonitor("m", { from: 1, sinks: ["hook"] }))
      yield* time.until("the resolution", () => names().includes("resolved"))
      assert.deepStrictEqual(names(), ["firing", "resolved"])
    }),
  )

  it.effect("is refused with the correct form if its interval or source does not fit", () =>
    Effect.gen(function* () {
      const { resources } = yield* start
      const refusal = (changes: object) =>
        Effect.map(Effect.flip(resources.putMonitor({ ...monitor([]), ...changes })), ({ message }) => message)
      for (const repeat of ["59s", "367d", "daily", 60_000])
        assert.match(yield* refusal({ gate: { ...EDGE, repeat } }), /gate\.repeat.*from a minute to a year, such as/)
      assert.include(yield* refusal({ gate: { type: "max_once", window: "1h", repeat: "1d" } }), "repeat")
      const untimed = { network: "other", selector: { name: "Transfer" }, predicate: null }
      assert.include(yield* refusal({ ...untimed, gate: { type: "edge", repeat: "1d" } }), "repeat needs to know")
    }),
  )

  it.live("reads no key while none is due, and reaches each of many keys once across a kill", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      const { remindedKeys } = storage
      let reads = 0
      const counting: typeof remindedKeys = (...args) => (reads++, remindedKeys(...args))
      Object.assign(storage, { remindedKeys: counting })
      const { chain, read, matches } = yield* makeStepper("n", [{ gate: { ...EDGE, repeat: "1m" } }])
      chain.add(
        1,
        Array.from({ length: 300 }, (_, i) => ({ key: `k${i}`, value: 1 })),
      )
      yield* read()
      const before = reads
      for (let seconds = 2; seconds <= 60; seconds++) yield* (chain.add(seconds), read())
      assert.strictEqual(reads, before)
      chain.add(86_400)
      yield* read(chain.head, { commits: 2 })
      yield* read()
      const names = (yield* matches).map(nameOf)
      assert.deepStrictEqual(names, [...Array(300).fill("firing"), ...Array(300).fill("reminder 1")])
    }).pipe(Effect.provide(layerSqlite({ path: ":memory:" }))),
  )
})

describe("an update", () => {
  const GONE = { key: "a", value: 0 }
  const gate = { ...EDGE, repeatWhen: "value == 0" }

  it.effect("tells of its own event within the same incident, which a disabled monitor ends without a tick", () =>
    Effect.gen(function* () {
      const { time, resources, mine, fork, pager, chat, sent, isDelivered } = yield* start
      const definition = monitor(["hook", "pager", "chat"], gate)
      yield* resources.putMonitor(definition)
      yield* mine(1, LOW)
      yield* mine(2, LOW)
      yield* mine(600, GONE)
      const [firing, update] = sent as unknown as ReadonlyArray<Match>
      assert.deepStrictEqual(update!.alert, { ...firing!.alert!, reminder: 1, update: true })
      assert.match(chat.messages[1]!.text, /New since the alert of 1970-01-01 00:00:01 UTC: .*value 0/)
      yield* fork(2)
      assert.deepStrictEqual([...pager.open.keys()], [firing!.id])

      yield* time.run(resources.putMonitor({ ...definition, enabled: false }))
      yield* time.until("the end", () => pager.open.size === 0 && chat.messages[0]!.text.includes("Ended because"))
      yield* time.until("all is sent", isDelivered)
      for (const { text } of chat.messages) assert.notMatch(text, /✅|resolved/i)
    }),
  )

  it.live("that is found late comes once, and does not bring the next reminder forward", () =>
    Effect.gen(function* () {
      const { chain, read, late, matches } = yield* makeStepper("n", [{ gate: { ...gate, repeat: "1m" } }])
      chain.add(1, [LOW])
      chain.add(10, [GONE])
      chain.add(61)
      yield* read(chain.head, { isSeen: (reading) => reading !== GONE })
      yield* late(GONE)
      yield* late(GONE)
      chain.add(120)
      chain.add(121)
      yield* read()
      assert.deepStrictEqual(
        (yield* matches).map((match) => `${nameOf(match)} at ${match.time! / 1000}`),
        ["firing at 1", "reminder 1 at 61", "reminder 2 at 10", "reminder 3 at 121"],
      )
    }).pipe(Effect.provide(layerSqlite({ path: ":memory:" }))),
  )
})
