import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { destination, makeFaultAlerting, monitor, network } from "./fault-alerting.ts"

const BLIND = "Network net is not seeing events"
const NO_DATABASE = "blockwatcher cannot use its database"

const routeTo = (sink: string, match: object = {}) => ({ id: sink, match, sinks: [sink], faults: true })
const until = (seconds: number) => new Date(seconds * 1_000).toISOString()

describe("a fault", () => {
  it.effect("is sent after a minute with its remedy, kept fresh, and resolved like an alert", () =>
    Effect.gen(function* () {
      const { broken, said, arrivals, refreshed, start, after } = yield* makeFaultAlerting()
      yield* start()
      said.byNode = "see https://evil.com\n@everyone"
      broken.add("net")
      assert.isEmpty(yield* after(59))
      assert.deepStrictEqual(yield* after(15), [`chat firing: ${BLIND}`])
      assert.match(
        arrivals[0]!.text,
        /^Network net: see https\[:\]\/\/evil\[\.\]com \[@\]everyone\. The network keeps retrying/,
      )
      assert.include(arrivals[0], { severity: "critical", network: "net" })
      said.byNode = "another error"
      assert.isEmpty(yield* after(130))
      assert.deepStrictEqual(refreshed.slice(0, 2), ["post 1", "post 1"])
      broken.clear()
      assert.deepStrictEqual(yield* after(45), [`chat resolved: Over: ${BLIND}`])
      assert.include(arrivals[1], { key: arrivals[0]!.key, receipt: "post 1" })
      assert.match(arrivals[1]!.text, /^Resolved after 3 min/)
    }),
  )

  it.effect("goes only to the destinations of routes with faults: true that select it", () =>
    Effect.gen(function* () {
      const { broken, start, after } = yield* makeFaultAlerting({
        networks: [network("net"), network("other")],
        monitors: [
          monitor("vault", { labels: { team: "security" }, severity: "info" }),
          monitor("deposits", { network: "other", severity: "critical" }),
        ],
        sinks: [
          ...["security", "pager", "info", "matches"].map(destination),
          { ...destination("ledger"), module: "ledger" },
        ],
        routes: [
          { ...routeTo("security", { labels: { team: "security" } }), sinks: ["security", "ledger"] },
          routeTo("pager", { severity: "critical" }),
          routeTo("info", { severity: "info" }),
          { id: "matches", match: {}, sinks: ["matches"] },
        ],
      })
      yield* start()
      broken.add("net")
      assert.deepStrictEqual(yield* after(75), [`info firing: ${BLIND}`, `security firing: ${BLIND}`])
      broken.add("deposits")
      assert.deepStrictEqual(yield* after(75), ["pager firing: Monitor deposits is not seeing events"])
      broken.add("database")
      assert.deepStrictEqual(yield* after(90), [`pager firing: ${NO_DATABASE}`, `security firing: ${NO_DATABASE}`])
    }),
  )

  it.effect("goes by its own severity with faultSeverity, and reaches a pager through a monitor with two levels", () =>
    Effect.gen(function* () {
      const critical = { severity: "critical" }
      const { broken, start, after } = yield* makeFaultAlerting({
        networks: [network("net"), network("other")],
        monitors: [
          monitor("deposits", { severity: "info" }),
          monitor("safe", { network: "other", gate: { type: "edge", criticalWhen: "true" } }),
        ],
        sinks: ["pager", "older", "mild"].map(destination),
        routes: [
          { ...routeTo("pager", critical), faultSeverity: "critical" },
          routeTo("older", critical),
          { ...routeTo("mild"), faultSeverity: "warning" },
        ],
      })
      yield* start()
      broken.add("net")
      assert.deepStrictEqual(yield* after(75), [`pager firing: ${BLIND}`])
      broken.add("other")
      const blind = "firing: Network other is not seeing events"
      assert.deepStrictEqual(yield* after(75), [`older ${blind}`, `pager ${blind}`])
    }),
  )

  it.effect("is neither sent nor stored without such a route", () =>
    Effect.gen(function* () {
      const { broken, storage, start, after } = yield* makeFaultAlerting({
        routes: [{ id: "all", match: {}, sinks: ["chat"] }],
      })
      yield* start()
      broken.add("net")
      assert.isEmpty(yield* after(130))
      assert.isEmpty(yield* storage.faultRows())
    }),
  )

  it.effect(
    "is held only by a silence with faults: true that covers all that it concerns, and only until that ends",
    () =>
      Effect.gen(function* () {
        const { broken, start, after } = yield* makeFaultAlerting({
          monitors: [monitor("vault"), monitor("deposits")],
          sinks: ["plain", "partly", "held"].map(destination),
          routes: ["plain", "partly", "held"].map((sink) => routeTo(sink)),
          silences: [
            { id: "plain", match: {}, sinks: ["plain"], until: until(900) },
            { id: "partly", match: { monitors: ["vault"] }, sinks: ["partly"], until: until(900), faults: true },
            { id: "held", match: { networks: ["net"] }, sinks: ["held"], until: until(120), faults: true },
          ],
        })
        const { resources } = yield* start()
        broken.add("net")
        assert.deepStrictEqual(yield* after(115), [`partly firing: ${BLIND}`, `plain firing: ${BLIND}`])
        assert.deepStrictEqual(yield* after(15), [`held firing: ${BLIND}`])
        yield* resources.putSilence({
          id: "late",
          match: {},
          sinks: ["held", "plain"],
          until: until(900),
          faults: true,
        })
        broken.clear()
        assert.lengthOf(yield* after(45), 3, "a resolution goes wherever its fault went")
        broken.add("database")
        assert.deepStrictEqual(yield* after(90), [`partly firing: ${NO_DATABASE}`])
      }),
  )

  it.effect("ends without good news when its monitor is deleted, even while its network is down", () =>
    Effect.gen(function* () {
      const { broken, arrivals, start, after } = yield* makeFaultAlerting({
        monitors: [monitor("vault"), monitor("other")],
      })
      const { resources } = yield* start()
      broken.add("vault")
      assert.lengthOf(yield* after(75), 1)
      broken.add("net")
      yield* Effect.forkChild(resources.deleteMonitor("vault", { discard: true }))
      assert.lengthOf(yield* after(50), 1)
      assert.include(arrivals[1], { status: "resolved", lapsed: true })
    }),
  )
})

describe("one cause gives one message", () => {
  const ids = Array.from({ length: 500 }, (_, i) => `m${i}`)

  it.effect("a dead node is not also 500 blind monitors", () =>
    Effect.gen(function* () {
      const { broken, start, after } = yield* makeFaultAlerting({ monitors: ids.map((id) => monitor(id)) })
      yield* start()
      for (const id of ids) broken.add(id)
      yield* after(20)
      broken.add("net")
      assert.deepStrictEqual(yield* after(90), [`chat firing: ${BLIND}`])
      broken.delete("net")
      yield* after(10)
      broken.clear()
      assert.deepStrictEqual(yield* after(75), [`chat resolved: Over: ${BLIND}`])
    }),
  )

  it.effect("monitors that fail together share one, which hides no later failure", () =>
    Effect.gen(function* () {
      const some = ids.slice(0, 30)
      const alerting = yield* makeFaultAlerting({ monitors: [...some, "vault"].map((id) => monitor(id)) })
      const { broken, start, after } = alerting
      yield* start()
      for (const id of some)
        yield* Effect.andThen(
          after(1),
          Effect.sync(() => broken.add(id)),
        )
      assert.deepStrictEqual(yield* after(75), ["chat firing: 30 monitors are not seeing events"])
      broken.add("vault").delete("m0")
      assert.deepStrictEqual(yield* after(75), ["chat firing: Monitor vault is not seeing events"])
      broken.add("net")
      assert.deepStrictEqual(yield* after(75), [`chat firing: ${BLIND}`], "the monitors have not recovered")
      broken.clear()
      assert.lengthOf(yield* after(45), 3)
      assert.isEmpty(alerting.openIncidents())
    }),
  )

  it.effect("a failing destination is reported through the others, and learns later what it has missed", () =>
    Effect.gen(function* () {
      const { broken, arrivals, start, after } = yield* makeFaultAlerting({
        sinks: ["chat", "mail"].map(destination),
        routes: [routeTo("chat"), routeTo("mail")],
      })
      yield* start()
      broken.add("net").add("chat")
      assert.deepStrictEqual(yield* after(150), [`mail firing: ${BLIND}`, "mail firing: Sink chat is not delivering"])
      assert.include(arrivals[1]!.text, "HTTP 502")
      broken.delete("net")
      assert.deepStrictEqual(yield* after(45), [`mail resolved: Over: ${BLIND}`])
      broken.clear()
      assert.deepStrictEqual(yield* after(110), [
        `chat resolved: Over: ${BLIND}`,
        "mail resolved: Over: Sink chat is not delivering",
      ])
    }),
  )
})

it.effect("the heartbeat stops while every destination of faults fails", () =>
  Effect.gen(function* () {
    const { broken, heartbeats, start, after } = yield* makeFaultAlerting()
    yield* start()
    broken.add("vault").add("chat")
    yield* after(80)
    assert.isAbove(heartbeats.sent, 0)
    heartbeats.sent = 0
    yield* after(130)
    assert.strictEqual(heartbeats.sent, 0)
    broken.delete("chat")
    assert.include(yield* after(75), "chat firing: Monitor vault is not seeing events")
    assert.isAbove(heartbeats.sent, 0)
  }),
)

it.effect("a sink with a new receiver tells that of an open fault, and of the incident that it has left behind", () =>
  Effect.gen(function* () {
    const { broken, arrivals, start, after } = yield* makeFaultAlerting()
    const { resources } = yield* start()
    broken.add("net")
    yield* after(75)
    yield* Effect.forkChild(resources.putSink({ ...destination("chat"), config: { id: "new" } }))
    assert.deepStrictEqual(yield* after(90), [`new firing: ${BLIND}`, "new firing: Sink chat needs attention"])
    assert.include(arrivals[2]!.text, arrivals[0]!.key)
  }),
)
