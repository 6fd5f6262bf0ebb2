import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { Feed } from "../../../../core/index.ts"
import { Activity } from "../../../../core/services/activity.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import { startAlertmanager } from "../../../support/destinations/alertmanager.ts"
import { makeTime } from "../../../support/destinations/time.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { tickUntil } from "../../../support/test-clock.ts"
import { waitFor } from "../../../support/wait.ts"
import { TimedChain } from "../../../core/rules/gates/chain.ts"
import { twoLevels } from "../../../core/rules/gates/on-call.ts"
import { FIRING, recordLog, refusalOf, RESOLVED, RETRACTED, startDestination } from "./driver.ts"
import { type Told, TRANSACTION_URL } from "./driver.ts"
import { pluginServices } from "../sink.ts"

const start = Effect.gen(function* () {
  const service = yield* startAlertmanager()
  return { service, ...(yield* startDestination(alertmanager, service.config)) }
})

describe("the alertmanager sink", () => {
  it.live(
    "makes no second alert of a reminder, also after the monitor's labels have changed, but one of an update",
    () =>
      Effect.gen(function* () {
        const service = yield* startAlertmanager()
        const chain = new TimedChain()
        const monitor = { id: "m", network: "n", selector: {}, predicate: "value < 10", sinks: ["am"] }
        const gate = { type: "edge", by: "key", repeat: "1m", repeatWhen: "value == 0" }
        const runtime = yield* startRuntime({
          plugins: [chain.plugin, alertmanager],
          resources: {
            networks: [{ id: "n", module: "timed", config: {} }],
            sinks: [{ id: "am", module: "alertmanager", config: service.config }],
          },
        })
        const severities = Effect.map(service.open, (alerts) => alerts.map(({ labels }) => labels["severity"]).join())
        yield* resourcesOf(runtime).putMonitor({ ...monitor, gate })
        chain.add(1, [{ key: "a", value: 1 }])
        yield* waitFor("the alert", severities, (open) => open === "warning")
        yield* resourcesOf(runtime).putMonitor({ ...monitor, gate, severity: "critical" })
        chain.add(61)
        chain.add(62, [
          { key: "a", value: 50 },
          { key: "b", value: 1 },
        ])
        yield* waitFor("only the other alert", severities, (open) => open === "critical")
        chain.add(63, [{ key: "b", value: 0 }])
        yield* waitFor("its update", severities, (open) => open === "critical,critical")
        const backlog = Context.get(runtime, Activity).sinks(["am"])
        yield* waitFor("its outcome is stored", backlog, ([sink]) => sink!.backlog === 0)
        yield* resourcesOf(runtime).deleteMonitor("m")
        const [update] = yield* waitFor("only the update", service.open, (open) => open.length === 1)
        assert.isBelow(Date.parse(update!.endsAt), Date.now() + 2 * 3_600_000)
      }),
  )

  it.live("makes one alert of a gate's incident until it is acknowledged, and ends an escalation with its alert", () =>
    Effect.gen(function* () {
      const [service, chain] = [yield* startAlertmanager(), new TimedChain()]
      const monitors = [twoLevels("a", { incident: "safe" }), twoLevels("b", { incident: "safe" }), twoLevels("c")]
      const runtime = yield* startRuntime({
        plugins: [chain.plugin, alertmanager],
        resources: {
          networks: [{ id: "net", module: "timed", config: {} }],
          sinks: [{ id: "am", module: "alertmanager", config: service.config }],
          routes: [{ id: "pages", match: { severity: ["critical"] }, sinks: ["am"] }],
          monitors,
        },
      })
      const names = Effect.map(service.open, (all) => all.map(({ labels }) => labels["alertname"]).toSorted())
      for (const [i, value] of [8, 1].entries()) chain.add(i + 1, [{ key: "a", value }])
      yield* waitFor("the incident and the escalation", names, (open) => open.join() === "a,c")
      chain.add(3, [{ key: "a", value: 50 }])
      yield* waitFor("only the incident", names, (open) => open.join() === "a")
      yield* Context.get(runtime, Feed).acknowledge({ severity: ["critical"] })
      yield* waitFor("its end", names, (open) => open.length === 0)
    }),
  )

  it.live("repeats an escalation after both have restarted, until its alert resolves", () =>
    Effect.gen(function* () {
      const [path, chain] = [yield* databaseFile, new TimedChain()]
      const startBoth = Effect.tap(startAlertmanager(), ({ config }) =>
        startRuntime({
          path,
          plugins: [chain.plugin, alertmanager],
          resources: {
            networks: [{ id: "net", module: "timed", config: {} }],
            sinks: [{ id: "am", module: "alertmanager", config }],
            routes: [{ id: "pages", match: { severity: ["critical"] }, sinks: ["am"] }],
            monitors: [twoLevels("m")],
          },
        }),
      )
      const holds = (service: Effect.Success<typeof startBoth>, count: number) =>
        waitFor(`${count} are open`, service.open, ({ length }) => length === count, 20_000)
      yield* Effect.gen(function* () {
        const service = yield* startBoth
        for (const [i, value] of [8, 1].entries()) chain.add(i + 1, [{ key: "a", value }])
        yield* holds(service, 1)
      }).pipe(Effect.scoped)
      const service = yield* startBoth
      yield* holds(service, 1)
      chain.add(3, [{ key: "a", value: 50 }])
      yield* holds(service, 0)
    }),
  )

  it.live("repeats a plain match with its first end after both have restarted, but not a retracted one", () =>
    Effect.gen(function* () {
      const [path, feed] = [yield* databaseFile, new ScriptedFeed()]
      const startBoth = Effect.tap(startAlertmanager(), ({ config }) =>
        startRuntime({
          path,
          plugins: [scriptedSource(feed, "source"), alertmanager],
          resources: {
            networks: [{ id: "n", module: "source", config: {} }],
            sinks: [{ id: "am", module: "alertmanager", config }],
            monitors: [{ id: "m", network: "n", selector: { name: "Drain" }, sinks: ["am"] }],
          },
        }),
      )
      const [before] = yield* Effect.gen(function* () {
        const { open } = yield* startBoth
        feed.append([{ name: "Drain", value: 1n }], [{ name: "Drain", value: 2n }])
        yield* waitFor("both matches", open, ({ length }) => length === 2)
        feed.fork(feed.blocks.length - 1, "b", [], [])
        return yield* waitFor("the retraction", open, ({ length }) => length === 1)
      }).pipe(Effect.scoped)
      const after = yield* waitFor("the repeat", (yield* startBoth).open, ({ length }) => length > 0)
      assert.lengthOf(after, 1)
      assert.deepInclude(after[0], { labels: before!.labels, endsAt: before!.endsAt })
    }),
  )

  it.live("identifies an alert by valid labels that a monitor cannot replace, and has values in annotations", () =>
    Effect.gen(function* () {
      const { service, deliver } = yield* start
      yield* deliver(["a", { labels: { severity: "low", "on-call": "x", "on.call": "y", "1st": "z" } }])
      const [alert] = yield* service.open
      assert.deepStrictEqual(alert?.labels, {
        alertname: "outflow",
        network: "mainnet",
        severity: "warning",
        alert_id: "a",
        exported_severity: "low",
        on_call: "x",
        on_call_2: "y",
        _1st: "z",
      })
      assert.include(alert?.annotations, {
        summary: "Large outflow",
        field_Block: "19,000,000",
        transaction_url: TRANSACTION_URL,
      })
    }),
  )

  it.live("keeps a firing alert for a year, a match for an hour and a test for two minutes", () =>
    Effect.gen(function* () {
      const { service, deliver } = yield* start
      yield* deliver(["firing", FIRING], ["match"], ["test", { test: true }])
      const minutes = (yield* service.open).map(({ labels, startsAt, endsAt }) => [
        labels["alert_id"],
        (Date.parse(endsAt) - Date.parse(startsAt)) / 60_000,
      ])
      assert.deepStrictEqual(Object.fromEntries(minutes), { firing: 365 * 24 * 60, match: 60, test: 2 })
    }),
  )

  it.live("ends and reopens an alert whose monitor has other labels by now, also without its receipt", () =>
    Effect.gen(function* () {
      const { service, deliver, receipts } = yield* start
      const edited = { severity: "info", labels: {} } as const
      yield* deliver(["a", FIRING])
      yield* deliver(["a", { ...RESOLVED, ...edited }])
      assert.isEmpty(yield* service.open)
      yield* deliver(["a", { ...RESOLVED, retracted: true }, FIRING])
      assert.lengthOf(yield* service.open, 1)
      receipts.clear()
      yield* deliver(["a", { ...FIRING, ...RETRACTED, ...edited }])
      assert.isEmpty(yield* service.open)
    }),
  )

  it.effect("ends an alert on a server whose clock is behind", () =>
    Effect.gen(function* () {
      const { service, deliver } = yield* start
      yield* TestClock.setTime(Date.now() - 600_000)
      yield* deliver(["a", FIRING])
      yield* TestClock.setTime(Date.now() + 50_000)
      yield* deliver(["a", RESOLVED])
      assert.isEmpty(yield* service.open)
    }),
  )

  it.live("posts a backlog as separate alerts, and restores the firing ones after a restart", () =>
    Effect.gen(function* () {
      const { service, sink, deliverAll, receipts } = yield* start
      const keys = Array.from({ length: 300 }, (_, i) => `key-${i}`)
      yield* deliverAll([...keys.map((key): Told => [key, FIRING]), ["key-0", RESOLVED], ["key-299", RESOLVED]])
      assert.lengthOf(yield* service.open, 298)
      yield* service.server.kill
      const restarted = yield* startAlertmanager({ port: service.port })
      assert.isEmpty(yield* restarted.open)
      yield* sink.refresh!(keys.slice(1, -1).map((key) => receipts.get(key)!))
      assert.lengthOf(yield* restarted.open, 298)
    }),
  )

  it.effect("gets back only the alerts and matches that last, when a runtime finds it restarted", () =>
    Effect.gen(function* () {
      const service = yield* startAlertmanager()
      yield* TestClock.setTime(Date.now())
      const [feed, time] = [new ScriptedFeed(), makeTime()]
      const monitor = { network: "net", selector: { name: "Transfer" }, sinks: ["manager"] }
      yield* startRuntime({
        plugins: [scriptedSource(feed, "source"), time.watch(alertmanager)],
        resources: {
          networks: [{ id: "net", module: "source", config: {} }],
          sinks: [{ id: "manager", module: "alertmanager", config: service.config }],
          monitors: [
            { ...monitor, id: "plain", predicate: "args.value == 2" },
            { ...monitor, id: "resolves", predicate: "args.value == 1", gate: { type: "edge" } },
            { ...monitor, id: "fires", gate: { type: "edge" } },
          ],
        },
      })
      const shows = ({ open }: typeof service, names: string) =>
        time.until(
          `it shows ${names}`,
          Effect.map(
            open,
            (alerts) =>
              alerts
                .map(({ labels }) => labels["alertname"])
                .toSorted()
                .join() === names,
          ),
        )
      feed.append([], [transfer(1)])
      yield* shows(service, "fires,resolves")
      feed.append([transfer(2)])
      yield* shows(service, "fires,plain")
      yield* service.server.kill
      yield* shows(yield* startAlertmanager({ port: service.port }), "fires,plain")
    }),
  )

  it.effect("delivers while one member hangs, and gives that member the ending later", () => {
    const log = recordLog()
    return Effect.gen(function* () {
      yield* TestClock.setTime(Date.now())
      const [service, other] = [yield* startAlertmanager(), yield* startReceiver()]
      const { deliver } = yield* startDestination(alertmanager, { urls: [other.origin, service.url] })
      yield* deliver(["a", FIRING], ["b", FIRING])
      other.always({ kind: "hang" })
      const fiber = yield* Effect.forkChild(deliver(["a", RESOLVED]))
      yield* tickUntil("the ending is delivered", () => fiber.pollUnsafe() !== undefined)
      yield* Fiber.join(fiber)
      assert.lengthOf(yield* service.open, 1)
      assert.include(log.lines.join(), `Alertmanager at ${other.origin} is slow`)
      other.always(respond(200))
      yield* tickUntil("it is sent again", () => other.requests.length > 2)
      assert.deepStrictEqual(other.requests[2]?.body, other.requests[1]?.body)
    }).pipe(Effect.provide(log.layer))
  })

  it.live("is blocked only if every member refuses, and shows no credential", () =>
    Effect.gen(function* () {
      const [service, proxy] = [yield* startAlertmanager(), yield* startReceiver()]
      proxy.always(({ headers }) => respond(401, { body: `${headers["authorization"]} is wrong` }))
      const make = (...urls: ReadonlyArray<string>) =>
        startDestination(
          alertmanager,
          { urls, headers: { Authorization: "env:LOGIN" } },
          pluginServices({ LOGIN: "Bearer hunter2hunter2" }),
        )
      const failure = yield* Effect.flip((yield* make(proxy.origin)).deliver(["a"]))
      assert.include(failure, { _tag: "Transient", blocked: true })
      assert.include(failure.reason, "Bearer *** is wrong; check its address")
      assert.strictEqual((yield* (yield* make(`${service.url}/api/v2/alerts`)).check).result, "GOOD")
      const both = yield* make(service.url, proxy.origin)
      assert.strictEqual((yield* both.check).result, "REFUSED")
      assert.isEmpty(yield* service.open)
      yield* both.deliver(["a"])
      yield* service.server.kill
      assert.include(yield* Effect.flip(both.deliver(["b"])), { _tag: "Transient", blocked: false })
      assert.include(yield* refusalOf(alertmanager, { urls: [proxy.origin, "host:9093"] }), "urls.1")
    }),
  )
})
