import { assert, it } from "@effect/vitest"
import { Context, Effect, Metric, Schema } from "effect"
import { Action, Actions, EventType } from "../../../core/index.ts"
import { CAUSES, type FaultCode, TROUBLES } from "../../../core/model/causes.ts"
import { rootFaults } from "../../../core/services/health/fault-alerts/root-faults.ts"
import { type Fault, faultOf, reportedFault } from "../../../core/services/health/faults/fault.ts"
import { faults } from "../../../core/services/health/faults/faults.ts"
import { setFaultGauges } from "../../../core/services/health/gauges/faults.ts"
import { collected } from "../../../core/services/health/gauges/state.ts"
import { StorageError } from "../../../core/storage/error.ts"
import { formatted, metricsBody } from "../../../server/http/metrics.ts"
import { refuser } from "../../support/host-sinks.ts"
import { resourcesOf, type Runtime, startOver, startRuntime } from "../../support/runtime.ts"
import { definitions } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor } from "../../support/wait.ts"
import { checkAlerts, checkSeries, promtool, samplesOf, seriesOf } from "./promtool.ts"

const CODES = Object.keys(CAUSES) as Array<FaultCode>
const GENERAL = { critical: "CriticalFault", warning: "WarningFault" }

/** The alerts that have fired at any time, by these labels. */
const fired = (labels: string) => `group by (${labels}) (max_over_time(ALERTS{alertstate="firing"}[1d]))`

const bodyOf = (all: ReadonlyArray<Fault>) => Effect.flatMap(collected(setFaultGauges(rootFaults(all, []))), formatted)
const ofSink = { kind: "sink", resource: "hook", text: "" } as const
const ofNetwork = { kind: "network", resource: "net", text: "" } as const
const ofMonitor = (resource: string) => ({ kind: "monitor", resource, network: "net", text: "" }) as const

it.live("each cause fires the alert of its severity if no other rule reports it, and so does a future one", () =>
  Effect.gen(function* () {
    const all = [...CODES, "not_invented_yet"].flatMap((code) =>
      (["critical", "warning"] as const).map((severity) => ({
        instance: `${code} ${severity}`,
        fault: reportedFault(code, { ...ofSink, severity }),
      })),
    )
    const input = yield* Effect.forEach(all, ({ instance, fault }) =>
      Effect.map(bodyOf([fault]), (body) => seriesOf([body, body], instance)),
    )
    const expected = all.map(
      ({ instance, fault }) => `{alertname="Blockwatcher${GENERAL[fault.severity]}",instance="${instance}"}`,
    )
    assert.isNull(yield* checkSeries(input.flat(), [[fired("alertname, instance"), expected]]))
  }),
)

it.live("each trouble fires one alert, whether or not it has a rule of its own", () =>
  Effect.gen(function* () {
    const codes = CODES.filter((code) => code in TROUBLES)
    const input = yield* Effect.forEach(codes, (code) =>
      Effect.map(bodyOf([faultOf(code, ofSink)]), (ofFault) => {
        const body = `${ofFault}
blockwatcher_trouble_start_time_seconds{cause="${code}",network="net",sink="hook"} 1
blockwatcher_lag_seconds{network="net"} 300
blockwatcher_owed_deliveries{network="net",sink="hook"} 1`
        return seriesOf([body, body], code)
      }),
    )
    const once = `count by (instance) (${fired("alertname, instance")})`
    assert.isNull(yield* checkSeries(input.flat(), [[once, codes.map((code) => `{instance="${code}"}`)]]))
  }),
)

it.live("a fault with an older rule fires only that, and an effect of another fault fires none", () =>
  Effect.gen(function* () {
    const ofNet = 'network="net"'
    const cases: ReadonlyArray<readonly [ReadonlyArray<Fault>, series: string, alerts: ReadonlyArray<string>]> = [
      [[faultOf("network_skipping", ofNetwork)], `recent_gaps{${ofNet}} 3`, ["NetworkSkipping"]],
      [[faultOf("network_failed", ofNetwork)], `network_state{${ofNet},state="FAILED"} 1`, ["NetworkFailed"]],
      [[faultOf("network_error", ofNetwork)], `network_error{${ofNet}} 1`, ["NetworkError"]],
      [[faultOf("network_held", ofNetwork)], `network_error{${ofNet}} 1`, ["NetworkError"]],
      [[faultOf("sink_paused", ofSink)], 'sink_state{sink="hook",state="PAUSED"} 1', ["SinkPaused"]],
      [[faultOf("sink_failed", ofSink)], 'sink_state{sink="hook",state="FAILED"} 1', ["SinkFailed"]],
      [[faultOf("backlog_old", ofSink)], 'owed_oldest_seconds{sink="hook"} 4000', ["BacklogOld"]],
      [[faultOf("dead_letters_ended", ofSink)], `dead_letters{${ofNet}} 1`, ["DeadLetters"]],
      [[faultOf("retractions_given_up", ofSink)], 'orphaned_matches{sink="hook"} 1', ["OrphanedMatches"]],
      [[faultOf("list_unread", ofMonitor("a"))], 'monitor_error{monitor="a"} 1', ["MonitorError"]],
      [[faultOf("unserved", ofMonitor("a"))], 'monitor_gap{monitor="a"} 1', ["MonitorGap"]],
      [[faultOf("list_unread", ofMonitor("b"))], 'monitor_gap{monitor="a"} 1', ["MonitorGap", "CriticalFault"]],
      [
        [faultOf("sink_down", ofSink), faultOf("network_held", { ...ofNetwork, sink: "hook" })],
        'trouble_start_time_seconds{cause="sink_down",sink="hook"} 1',
        ["SinkDown"],
      ],
    ]
    const input = yield* Effect.forEach(cases, ([all, series], i) =>
      Effect.map(bodyOf(all), (body) => seriesOf(["", `${body}\nblockwatcher_${series}`], `${i}`)),
    )
    const expected = cases.flatMap(([, , alerts], i) =>
      alerts.map((name) => `{alertname="Blockwatcher${name}",instance="${i}"}`),
    )
    assert.isNull(yield* checkSeries(input.flat(), [[fired("alertname, instance"), expected]]))
  }),
)

it.live.each([
  ["a fault that passes", "1 1 stale", []],
  ["a fault that every third scrape cannot read", "1 1 stale ".repeat(5).trim(), [GENERAL.critical]],
] as const)("the wait judges %s", ([, values, alerts]) =>
  Effect.gen(function* () {
    const { series } = seriesOf(["", yield* bodyOf([faultOf("network_paused", ofNetwork)])])[0]!
    const expected = alerts.map((name) => `{alertname="Blockwatcher${name}"}`)
    assert.isNull(yield* checkSeries([{ series, values }], [[fired("alertname"), expected]]))
  }),
)

it.live.each([
  ["the only target vanishes", ["1x15 stale"], true],
  ["one of two vanishes", ["1x15 stale", "1x40"], true],
  ["a pod is recreated", ["1x15 stale", "_x18 1x22"], false],
  ["a new pod starts before the old one stops", ["1x18 stale", "_x15 1x25"], false],
] as const)("a target that is gone fires an alert, unless another has taken its place: %s", ([, targets, fires]) =>
  Effect.gen(function* () {
    const input = targets.map((values, i) => ({ series: `up{job="blockwatcher",instance="${i}"}`, values }))
    const expected = fires ? ['{alertname="BlockwatcherTargetGone"}'] : []
    assert.isNull(yield* checkSeries(input, [[fired("alertname"), expected]], 40))
  }),
)

it.live("thousands of faults give few series, which hold no text, and a cause is not lost among effects", () =>
  Effect.gen(function* () {
    const monitors = Array.from({ length: 2_000 }, (_, i) => faultOf("predicate_failing", ofMonitor(`m${i}`)))
    const letters = ["a", "b"].map((instance) => faultOf("dead_letters", { ...ofSink, instance, text: "it said no" }))
    const elsewhere = faultOf("predicate_failing", { ...ofMonitor("last"), network: "other" })
    const body = yield* bodyOf([faultOf("network_failed", ofNetwork), ...monitors, elsewhere, ...letters])
    const samples = [...samplesOf(body)]
    assert.lengthOf(samples, 24)
    assert.match(body, /monitor="last".*root="true"/)
    assert.strictEqual(samples.find(([series]) => series.includes("dead_letters"))![1], 2)
    assert.notInclude(body, "it said no")
  }),
)

const scrape = (runtime: Runtime) => Effect.provideContext(metricsBody, runtime)
const faultLines = (body: string) => body.split("\n").filter((line) => line.startsWith("blockwatcher_faults"))
const withOwnMetrics = Effect.provideServiceEffect(
  Metric.MetricRegistry,
  Effect.sync(() => new Map()),
)

it.live("a program's failed credit and its paused network reach Prometheus", () =>
  Effect.gen(function* () {
    const Paid = EventType.make({ name: "paid", version: 1, schema: Schema.Struct({}) })
    const credit = Action.make({ name: "credit", on: Paid, retry: { maxAttempts: 1 }, run: () => Effect.fail("lost") })
    const runtime = yield* startRuntime({
      plugins: [scriptedSource(new ScriptedFeed())],
      resources: definitions([refuser("mine").sink]),
      actions: [credit],
    })
    assert.isEmpty(faultLines(yield* scrape(runtime)))
    yield* Context.get(runtime, Actions).emit(Paid, {})
    yield* resourcesOf(runtime).pauseNetwork("test")
    yield* waitFor("both are faults", Effect.provideContext(faults, runtime), ({ length }) => length === 2)
    const body = yield* waitFor("both have a series", scrape(runtime), (one) => faultLines(one).length === 2)
    assert.sameMembers(faultLines(body), [
      'blockwatcher_faults{code="action_failed",cause="action_failed",severity="warning",kind="action",action="credit",root="true"} 1',
      'blockwatcher_faults{code="network_paused",cause="network_paused",severity="critical",kind="network",network="test",root="true"} 1',
    ])
    assert.isNull(yield* promtool(["check", "metrics"], body))
    assert.isNull(yield* checkAlerts([body, body], [GENERAL.critical, GENERAL.warning]))
  }).pipe(withOwnMetrics),
)

it.live.each(["fails", "hangs"] as const)("a scrape answers if a read of the faults %s, and fires an alert", (how) =>
  Effect.gen(function* () {
    const gate = Promise.withResolvers<ReadonlyArray<never>>()
    const journalGaps =
      how === "fails"
        ? Effect.fail(new StorageError({ operation: "journalGaps", reason: "damaged", retryable: false }))
        : Effect.uninterruptible(Effect.promise(() => gate.promise))
    const { runtime } = yield* startOver(() => ({ journalGaps: () => journalGaps }), {})
    yield* Effect.addFinalizer(() => Effect.sync(() => gate.resolve([])))
    const body = yield* scrape(runtime)
    assert.include(faultLines(body).join(), 'code="status_incomplete"')
    assert.isNull(yield* checkAlerts([body, body], [GENERAL.warning]))
  }).pipe(withOwnMetrics),
)
