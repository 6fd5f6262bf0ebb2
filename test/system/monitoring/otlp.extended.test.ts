import { assert, it } from "@effect/vitest"
import { Effect, Layer, Metric } from "effect"
import { FetchHttpClient } from "effect/http"
import { OtlpMetrics, OtlpSerialization } from "effect/observability"
import log from "../../../plugins/sinks/log/index.ts"
import { serve } from "../../server/access/support.ts"
import { waitForLetters } from "../../support/dead-letters.ts"
import { refuser } from "../../support/host-sinks.ts"
import { startReceiver } from "../../support/receiver.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { wait, waitUntil } from "../../support/wait.ts"

it.live("a program's OTLP exporter gets all that /metrics has, and loses the series of a deleted sink", () =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    const runtime = yield* startRuntime({
      plugins: [scriptedSource(feed), log],
      resources: {
        networks: [{ id: "test", module: "scripted", config: {} }],
        sinks: [refuser("refuser").sink],
        monitors: [allTransfers(["refuser"])],
      },
    })
    yield* resourcesOf(runtime).putSink({ id: "spare", module: "log", config: {} })
    feed.append([transfer(1)])
    yield* waitForLetters(runtime, 1)
    const url = yield* Effect.provideContext(serve({}), runtime)
    const scrape = wait(async () => (await fetch(new URL("/metrics", url))).text())
    const served = (yield* scrape)
      .matchAll(/^# TYPE (\w+)/gm)
      .map(([, name]) => name!)
      .toArray()
    assert.includeMembers(served, ["blockwatcher_faults", "blockwatcher_dead_letters", "blockwatcher_build_info"])
    assert.notInclude(served, "blockwatcher_gauges_read_time_seconds", "a scrape must not start the copying")

    const collector = yield* startReceiver()
    const exporter = OtlpMetrics.layer({
      url: collector.origin,
      resource: { serviceName: "shop" },
      exportInterval: 100,
    })
    yield* Layer.build(Layer.provide(exporter, [OtlpSerialization.layerJson, FetchHttpClient.layer]))
    const exported = () => String(collector.requests.at(-1)?.body)
    yield* waitUntil("all are exported", () => served.every((name) => exported().includes(`"name":"${name}"`)), 30_000)
    const series = (yield* scrape).split("\n").filter((line) => line.startsWith("blockwatcher_sink_state"))
    assert.lengthOf(new Set(series), series.length)

    assert.include(exported(), '"spare"')
    yield* resourcesOf(runtime).deleteSink("spare")
    yield* waitUntil("its series is gone", () => !exported().includes('"spare"'), 30_000)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
)
