import { Effect } from "effect"
import { once } from "node:events"
import { open } from "node:fs/promises"
import { Worker } from "node:worker_threads"
import { attempt } from "./error.ts"

const FLUSHER = `
  const { parentPort, workerData } = require("node:worker_threads")
  const timer = setInterval(require("node:fs").fdatasyncSync, 2, workerData)
  parentPort.once("message", () => clearInterval(timer)).postMessage("ready")`

/**
 * Creates a file and keeps flushing it while `write` fills it. One large flush at the end would hold up the commits of a
 * server on the same disk. It takes a thread, because SQLite writes synchronously.
 */
export const flushSteadily = Effect.fnUntraced(function* <A, E>(path: string, write: Effect.Effect<A, E>) {
  const what = `write ${path}`
  const { fd } = yield* Effect.acquireRelease(
    attempt(what, () => open(path, "wx")),
    (file) => Effect.promise(() => file.close()),
  )
  const flusher = yield* Effect.acquireRelease(
    attempt(what, () => new Worker(FLUSHER, { eval: true, workerData: fd, execArgv: [] })),
    (worker) => Effect.promise(() => worker.terminate()),
  )
  const writeAll = attempt(what, () => once(flusher, "message")).pipe(
    Effect.andThen(write),
    Effect.tap(() => Effect.sync(() => flusher.postMessage("stop", []))),
  )
  // A failed flush is reported only once, so the thread's error must fail the copy.
  const [, written] = yield* Effect.all([attempt(what, () => once(flusher, "exit")), writeAll], { concurrency: 2 })
  return written
}, Effect.scoped)
