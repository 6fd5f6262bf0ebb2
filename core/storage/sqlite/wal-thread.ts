import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import { Clock, Effect, FiberSet, Result, type Scope } from "effect"
import { type Native, rows } from "./native.ts"

const ENTRY = new URL(`wal-thread-main${extname(import.meta.filename)}`, import.meta.url)

/** The length of the log, in pages, from which the thread copies it. */
const THREAD_PAGES = 500

/**
 * The time in ms within which the log must grow by `THREAD_PAGES` for the thread to start. The thread needs about 13
 * MB, so only a busy database gets one.
 */
const BUSY_MS = 1000

/**
 * The length of the log, in pages, from which a commit copies what the thread has left. Under constant writes, only
 * that lets the log start over.
 */
const COMMIT_PAGES = 2000

/**
 * Copies the write-ahead log of a busy database into its file, in a thread. SQLite would do that during a commit, and hold
 * the event loop until megabytes are on disk. Returns the function to call after each commit.
 */
export const makeWalThread = Effect.fnUntraced(function* (
  native: Native,
): Effect.fn.Return<() => void, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const fork = yield* FiberSet.makeRuntime()
  const log = rows<readonly [busy: number, pages: number]>(native, "PRAGMA wal_checkpoint(NOOP)")
  let worker: Worker | null = null
  /** Whether the thread is copying. It stays set if the thread fails. */
  let isCopying = false
  /** The length of the log when the current measurement began. */
  let before = { pages: Infinity, at: 0 }
  // It is asked to end: terminating a thread while it loads the driver aborts the whole process.
  yield* Effect.addFinalizer(() =>
    Effect.callback<void>((resume) => {
      if (worker === null || worker.threadId === -1) return resume(Effect.void)
      worker.once("exit", () => resume(Effect.void)).postMessage("close", [])
    }),
  )

  const report = (error: unknown) =>
    fork(Effect.logWarning("the thread that copies SQLite's write-ahead log failed; commits do it instead", error))

  const isBusy = (pages: number): boolean => {
    const at = clock.currentTimeMillisUnsafe()
    if (pages < before.pages || at - before.at > BUSY_MS) before = { pages, at }
    return pages - before.pages >= THREAD_PAGES
  }

  const start = (): Worker => {
    const [, , file] = rows<readonly [number, string, string]>(native, "PRAGMA database_list").get()!
    native.pragma(`wal_autocheckpoint = ${COMMIT_PAGES}`)
    return new Worker(ENTRY, { workerData: file, execArgv: [] })
      .on("message", () => (isCopying = false))
      .on("error", report)
  }

  const copyIfDue = () => {
    if (isCopying) return
    const [, pages] = log.get()!
    if (worker === null ? !isBusy(pages) : pages < THREAD_PAGES) return
    isCopying = true
    worker ??= start()
    worker.postMessage("copy", [])
  }

  // The commit has succeeded, whatever happens here.
  return () => Result.getOrElse(Result.try(copyIfDue), report)
})
