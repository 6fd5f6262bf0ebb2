/*
 * An exporter, such as Effect's for OTLP, takes a snapshot of the registry and cannot wait for a database. So the gauges of
 * the runtime's state are copied into the registry every few seconds. That begins with the first snapshot, so a program
 * without an exporter pays nothing.
 */
import { Clock, Effect, Latch, Metric } from "effect"
import { backgroundJob } from "../../../plugin/background-job.ts"
import { type Registry, readStateGauges } from "./state.ts"

const EVERY = "5 seconds"

const readTime = Metric.gauge("blockwatcher_gauges_read_time_seconds", {
  description: "When the gauges of faults, networks and sinks were read. Only a program's own exporter gets it.",
})

/** The hooks of the copies. */
const forExporters = new WeakSet<object>()

/** The series of a registry without the copies, for a caller that reads `readStateGauges` itself. */
export const withoutCopies = (registry: Registry): Registry =>
  new Map(registry.entries().filter(([, { id, hooks }]) => id !== readTime.id && !forExporters.has(hooks)))

/** Keeps the copies current until it is interrupted. */
export const copyGaugesForExporters = Effect.gen(function* () {
  const registry = yield* Metric.MetricRegistry
  const wanted = yield* Latch.make()
  let readAt = 0
  const hooks = {
    get: () => {
      wanted.openUnsafe()
      return { value: readAt / 1000 }
    },
    update: () => {},
    modify: () => {},
  }
  const registration = Metric.registerUnsafe(readTime, yield* Effect.context<never>(), hooks)

  let copies: Registry = new Map()
  const replaceCopies = (next: Registry) => {
    for (const [key, series] of copies) if (registry.get(key) === series) registry.delete(key)
    for (const [key, series] of next) {
      forExporters.add(series.hooks)
      registry.set(key, series)
    }
    copies = next
  }
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      registration.remove()
      replaceCopies(new Map())
    }),
  )

  const copy = Effect.gen(function* () {
    replaceCopies(yield* readStateGauges)
    readAt = yield* Clock.currentTimeMillis
  })
  return yield* wanted.whenOpen(backgroundJob("read the gauges for exporters", copy, { after: EVERY }))
}).pipe(Effect.scoped)
