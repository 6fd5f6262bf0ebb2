import { once } from "node:events"
import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import { Effect, Pool } from "effect"
import { Transient } from "../../../../core/plugin/error.ts"
import { NAME } from "./engine.ts"

const ENTRY = new URL(`thread-main${extname(import.meta.filename)}`, import.meta.url)

/** Renders in a thread that starts on demand and ends when idle. The result is the body, or the template's error. */
export const makeRenderThread = Effect.fnUntraced(function* (code: string) {
  const acquire = Effect.acquireRelease(
    // An error after an interrupted render has no other listener, and must not end the process.
    Effect.sync(() => new Worker(ENTRY, { workerData: code, execArgv: [] }).on("error", () => {})),
    (worker) => Effect.promise(() => worker.terminate()),
  )
  const pool = yield* Pool.makeWithTTL({ acquire, min: 0, max: 1, timeToLive: "1 minute" })

  return Effect.fnUntraced(function* (variables: string) {
    const worker = yield* Pool.get(pool)
    const [answer] = yield* Effect.tryPromise({
      try: () => {
        worker.postMessage(variables, [])
        return once(worker, "message")
      },
      catch: (cause) => new Transient({ reason: `${NAME}: the rendering thread failed: ${String(cause)}` }),
    }).pipe(
      // Otherwise the next message would get this one's body.
      Effect.onError(() => Pool.invalidate(pool, worker)),
    )
    return answer as string | Error
  }, Effect.scoped)
})
