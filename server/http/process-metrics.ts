import { existsSync, readdirSync } from "node:fs"
import { Effect, Metric, Result, type Scope } from "effect"
import { exposeGauge } from "../../core/base/for-server.ts"
import { version } from "../package.ts"

const TICK_MS = 100
/** A delay of this length counts as blocked. */
const BLOCKED_SECONDS = 0.25

const delay = Metric.histogram("blockwatcher_event_loop_delay_seconds", {
  description: "How late a timer fires, sampled ten times a second.",
  boundaries: [0.002, 0.01, 0.05, 0.1, 0.25, 1, 5, 15],
})

const blocked = Metric.counter("blockwatcher_event_loop_blocked_seconds_total", {
  description: "The sum of the event loop delays of 250 ms or more.",
  incremental: true,
})

/** Measures the event loop's delay until the scope closes. Uses a plain timer, because only real time matters. */
const watchEventLoop: Effect.Effect<void, never, Scope.Scope> = Effect.acquireRelease(
  Effect.map(Effect.context<never>(), (context) => {
    let last = performance.now()
    return setInterval(() => {
      const now = performance.now()
      const seconds = Math.max(0, now - last - TICK_MS) / 1000
      last = now
      delay.updateUnsafe(seconds, context)
      blocked.updateUnsafe(seconds < BLOCKED_SECONDS ? 0 : seconds, context)
    }, TICK_MS).unref()
  }),
  (timer) => Effect.sync(() => clearInterval(timer)),
).pipe(Effect.asVoid)

const cpuTime = () => {
  const { user, system } = process.cpuUsage()
  return { count: (user + system) / 1e6, incremental: true }
}

/** Reading the folder needs a descriptor too, and so fails if the process has none left. */
const countFiles = () =>
  Result.getOrElse(
    Result.try(() => readdirSync("/dev/fd").length),
    () => Number.NaN,
  )

const exposeCpuTime = Effect.acquireRelease(
  Effect.map(Effect.context<never>(), (context) => {
    const cpu = Metric.counter("process_cpu_seconds_total", { description: "User and system CPU time." })
    return Metric.registerUnsafe(cpu, context, { get: cpuTime, update: () => {}, modify: () => {} })
  }),
  (registration) => Effect.sync(() => registration.remove()),
)

const expose = (name: string, description: string, read: () => number, attributes = {}) =>
  exposeGauge(name, { description, attributes }, read)

/** Registers the process's metrics until the scope closes, under the names that Prometheus clients use. */
export const exposeProcessMetrics = Effect.gen(function* () {
  yield* watchEventLoop
  yield* exposeCpuTime
  yield* expose("blockwatcher_build_info", "Always 1, with the labels version and node_version.", () => 1, {
    version,
    node_version: process.versions.node,
  })
  yield* expose("process_start_time_seconds", "When the process started.", () => performance.timeOrigin / 1000)
  yield* expose("process_resident_memory_bytes", "Resident memory.", () => process.memoryUsage.rss())
  yield* expose(
    "nodejs_heap_size_used_bytes",
    "The used part of the JavaScript heap.",
    () => process.memoryUsage().heapUsed,
  )
  // Windows has no such folder.
  if (existsSync("/dev/fd")) yield* expose("process_open_fds", "Open file descriptors.", countFiles)
})
