import { closeSync, constants, fstatSync, openSync } from "node:fs"
import { Effect, Layer } from "effect"
import { logTo } from "../../logging/layer.ts"
import { readLogSettings } from "../../logging/settings.ts"

/**
 * A descriptor of standard output that does not block. Node makes pipes and sockets non-blocking, but not terminals, and
 * another process on the same pipe can undo it. So those two are opened again, where the system allows it.
 */
const standardOutput = Effect.suspend(() => {
  const { fd, isTTY } = process.stdout
  if (!isTTY && !fstatSync(fd).isFIFO()) return Effect.succeed<number>(fd)
  return Effect.acquireRelease(
    Effect.try(() => openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY)),
    (reopened) => Effect.sync(() => closeSync(reopened)),
  ).pipe(Effect.orElseSucceed(() => fd))
})

/** Logs to standard output. `readEnvironment` reports invalid settings, together with all other problems. */
export const loggingLayer = Layer.unwrap(Effect.zipWith(standardOutput, readLogSettings([]), logTo))
