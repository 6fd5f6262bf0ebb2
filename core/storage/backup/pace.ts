import { Effect } from "effect"
import { fdatasyncSync } from "node:fs"
import { open } from "node:fs/promises"
import { attempt } from "./error.ts"

/** The length of a pause, as a multiple of the flush before it. */
const PAUSE = 2

/**
 * Creates a file, and returns the function to call after each small write to it. That flushes the file, and then leaves
 * the disk to the commits of a server for a while. It blocks the thread, because SQLite's backup reports its progress synchronously.
 */
export const paceWrites = Effect.fnUntraced(function* (path: string) {
  const { fd } = yield* Effect.acquireRelease(
    attempt(`write ${path}`, () => open(path, "wx")),
    (file) => Effect.promise(() => file.close()),
  )
  const neverNotified = new Int32Array(new SharedArrayBuffer(4))
  return (): void => {
    const startedAt = performance.now()
    fdatasyncSync(fd)
    Atomics.wait(neverNotified, 0, 0, PAUSE * (performance.now() - startedAt))
  }
})
