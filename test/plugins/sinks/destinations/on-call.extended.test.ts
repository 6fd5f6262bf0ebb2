import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Sink, type SinkEvent, SinkPlugin, Transient } from "../../../../core/plugin/index.ts"
import { faults } from "../../../../core/services/health/faults/faults.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { TimedChain } from "../../../core/rules/gates/chain.ts"
import { ROUTING_KEY, startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { databaseFile, networkNow, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { startDestination } from "./driver.ts"

const events = (name: string, length = 1) => Array.from({ length }, () => ({ name, value: 1n }))

/** One monitor for each severity, which matches the events of that name. */
const startSeverities = (feed: ScriptedFeed, plugin: SinkPlugin, sink: { config: object }, path = ":memory:") =>
  startRuntime({
    path,
    plugins: [scriptedSource(feed, "source"), plugin],
    resources: {
      networks: [{ id: "n", module: "source", config: {} }],
      sinks: [{ id: "pager", module: plugin.name, ...sink }],
      monitors: (["info", "warning", "critical"] as const).map((severity) => ({
        id: severity,
        network: "n",
        selector: { name: severity },
        severity,
        sinks: ["pager"],
      })),
    },
  })

/** Records the monitor of each match, and the type of any other event. */
const recorder = (destination: boolean) => {
  const sent: Array<string> = []
  const plugin = SinkPlugin.make({
    name: "recorder",
    config: pagerduty.config,
    destination,
    durable: true,
    make: () =>
      Effect.succeed({
        timeoutMs: 1_000,
        deliver: (event) => Effect.sync(() => sent.push(event.type === "match" ? event.monitor : event.type)),
      }),
  })
  return { plugin, sent }
}

describe("a backlog", () => {
  it.live.each(["DURABLE", "MEMORY"])("of warnings in a %s buffer does not delay a critical page", (buffer) =>
    Effect.gen(function* () {
      const [service, feed] = [yield* startPagerDuty(), new ScriptedFeed()]
      const sink = { config: service.config, buffer }
      yield* startSeverities(feed, pagerduty, sink)
      feed.append(events("warning", 1_000))
      yield* waitUntil("the first page", () => service.open.size > 0)
      feed.append(events("critical"))
      const isPaged = () => [...service.open.values()].some(({ payload }) => payload.severity === "critical")
      yield* waitUntil("more pages", () => isPaged() || service.open.size > 40)
      assert.isTrue(isPaged())
    }),
  )

  it.live.each([true, false])("is sent by severity after a restart, if its sink is a destination: %s", (destination) =>
    Effect.gen(function* () {
      const [path, feed] = [yield* databaseFile, new ScriptedFeed()]
      const { plugin, sent } = recorder(destination)
      const start = startSeverities(feed, plugin, { config: { routing_key: ROUTING_KEY } }, path)
      const blocks = [events("info", destination ? 10_000 : 300), events("warning", 600), events("critical", 2)]
      yield* Effect.gen(function* () {
        const runtime = yield* start
        yield* resourcesOf(runtime).pauseSink("pager")
        feed.append(...blocks, [])
        yield* waitFor(
          "the matches",
          networkNow(runtime, "n"),
          ({ checkpoint }) => checkpoint?.cursor.primary === feed.blocks.length,
        )
      }).pipe(Effect.scoped)
      yield* resourcesOf(yield* start).resumeSink("pager")
      const expected = (destination ? blocks.toReversed() : blocks).flat().map(({ name }) => name)
      yield* waitUntil("all are sent", () => sent.length >= expected.length)
      assert.isTrue(sent.join() === expected.join())
    }),
  )

  it.live.each(["alone", "together"])("lets critical pages pass a warning that keeps failing, sent %s", (mode) =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const service = { isBroken: true, failures: 0, sent: [] as Array<string> }
      const post = (all: ReadonlyArray<SinkEvent>) =>
        Effect.suspend(() => {
          const names = all.map((event) => (event.type === "match" ? event.monitor : event.type))
          if (service.isBroken && names.includes("warning"))
            return Effect.fail(new Transient({ reason: `HTTP 500, failure ${++service.failures}` }))
          service.sent.push(...names)
          return Effect.succeed(names.length)
        })
      const one: Sink = { timeoutMs: 1_000, deliver: (event) => post([event]) }
      const many: Sink = { ...one, deliverMany: (backlog) => post(backlog.map(({ event }) => event)) }
      const plugin = SinkPlugin.make({
        name: "choking",
        config: pagerduty.config,
        destination: true,
        durable: true,
        make: () => Effect.succeed(mode === "alone" ? one : many),
      })
      const sink = { config: { routing_key: ROUTING_KEY }, retry: { initialBackoffMs: 5, maxBackoffMs: 20 } }
      yield* startSeverities(feed, plugin, sink)
      feed.append(events("warning"))
      yield* waitUntil("the failure", () => service.failures > 0)
      feed.append([...events("info"), ...events("critical", 2)])
      yield* waitUntil("the pages", () => service.sent.length === 2)
      service.isBroken = false
      yield* waitUntil("the rest", () => service.sent.length === 4)
      assert.deepStrictEqual(service.sent, ["critical", "critical", "warning", "info"])
    }),
  )

  // The larger number does not fit in one page of the backlog.
  it.live.each([1, 300])("sends %i retractions before a critical match of the new fork", (count) =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const { plugin, sent } = recorder(true)
      const runtime = yield* startSeverities(feed, plugin, { config: { routing_key: ROUTING_KEY } })
      const untilStored = waitFor(
        "the matches",
        networkNow(runtime, "n"),
        ({ checkpoint }) => checkpoint?.cursor.primary === feed.blocks.length,
      )
      feed.append([], events("info", count))
      yield* waitUntil("the old fork", () => sent.length === count)
      yield* resourcesOf(runtime).pauseSink("pager")
      feed.fork(1, "new", events("warning"), events("critical"), [])
      yield* untilStored
      yield* resourcesOf(runtime).resumeSink("pager")
      yield* waitUntil("the new fork", () => sent.includes("warning") && sent.includes("critical"))
      const corrections = sent.filter((name) => name !== "info")
      assert.deepStrictEqual(corrections, [...Array<string>(count).fill("retracted"), "critical", "warning"])
    }),
  )
})

const startAlert = Effect.gen(function* () {
  const [service, chain] = [yield* startPagerDuty(), new TimedChain()]
  const runtime = yield* startRuntime({ plugins: [chain.plugin, pagerduty, alertmanager] })
  const resources = resourcesOf(runtime)
  const sink = { id: "pager", module: "pagerduty", config: service.config }
  const monitor = { id: "low", network: "n", selector: {}, predicate: "value < 10", gate: { type: "edge" } }
  yield* resources.putNetwork({ id: "n", module: "timed", config: {} })
  yield* resources.putSink(sink)
  yield* resources.putMonitor({ ...monitor, sinks: ["pager"] })
  const read = (value: number) => chain.add(chain.head + 1, [{ key: "a", value }])
  read(1)
  yield* waitUntil("the incident", () => service.open.size === 1)
  // The drain stores the outcome.
  const settle = Effect.andThen(resources.pauseNetwork("n"), resources.resumeNetwork("n"))
  yield* settle
  const [key] = service.open.keys()
  const named = Effect.map(Effect.provideContext(faults, runtime), (all) =>
    all.filter(({ text }) => text.includes(key!)).map(({ cause }) => cause),
  )
  return { service, resources, sink, read, named, settle }
})

describe("an open incident", () => {
  it.live("is named if its resolution is refused, and the sink shows the error until it delivers", () =>
    Effect.gen(function* () {
      const { service, resources, read, named } = yield* startAlert
      const error = Effect.map(Effect.orDie(resources.sinks), (all) => all.find(({ id }) => id === "pager")!.error)
      service.receiver.next(respond(400, { body: "something new" }))
      read(50)
      yield* waitFor("the faults", named, (causes) => causes.join() === "sink_refusing,dead_letters")
      assert.include(yield* error, "something new")
      read(1)
      yield* waitFor("no error", error, (text) => text === null)
      assert.deepStrictEqual(yield* named, ["dead_letters"])
    }),
  )

  it.live("is a fault while its sink sends elsewhere, until an operator clears that", () =>
    Effect.gen(function* () {
      const { service, resources, sink, read, named, settle } = yield* startAlert
      const other = yield* startPagerDuty()
      for (const change of [
        { config: { ...service.config, routing_key: "w".repeat(32) } },
        { module: "alertmanager", config: { urls: [other.receiver.origin] } },
        { config: other.config },
      ]) {
        yield* resources.putSink(sink)
        assert.isEmpty(yield* named)
        yield* resources.putSink({ ...sink, ...change })
        assert.deepStrictEqual(yield* named, ["incidents_left_open"])
      }
      read(50)
      yield* waitUntil("the resolution", () => other.events.length === 1)
      yield* settle
      assert.deepStrictEqual(yield* named, ["incidents_left_open"])
      yield* resources.resumeSink("pager")
      assert.isEmpty(yield* named)
    }),
  )

  it.live.each([true, false])("is a fault after its sink is deleted, unless it has ended: %s", (hasEnded) =>
    Effect.gen(function* () {
      const { service, resources, named } = yield* startAlert
      if (!hasEnded) yield* resources.pauseSink("pager")
      yield* resources.deleteMonitor("low")
      if (hasEnded) yield* waitUntil("the resolution", () => service.open.size === 0)
      yield* resources.deleteSink("pager", { discard: true })
      assert.deepStrictEqual(yield* named, hasEnded ? [] : ["incidents_left_open"])
      if (!hasEnded) yield* resources.deleteSink("pager")
      assert.isEmpty(yield* named)
    }),
  )
})

it.live("the check of an Alertmanager is not good for a server that accepts anything", () =>
  Effect.gen(function* () {
    const receiver = yield* startReceiver()
    const { check } = yield* startDestination(alertmanager, { urls: [receiver.origin] })
    assert.strictEqual((yield* check).result, "UNKNOWN")
  }),
)
