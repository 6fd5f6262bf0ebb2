import { Effect } from "effect"

const POLL_MS = 500

/** Up to this many files are polled every `POLL_MS`. More are polled less often, so that they cost no more CPU time. */
const FILES_PER_POLL = 2000

/**
 * How long the files must stay the same before a change counts. Editors write a file in several steps, and a checkout
 * changes many files.
 */
const QUIET = "200 millis"

/**
 * Returns an effect that waits until `snapshot` stays at a new value: at first, one other than `initial`. It
 * polls, because file events miss swapped symbolic links, network volumes and many container mounts.
 *
 * @param countFiles how many files the snapshot looks at, if there can be thousands
 */
export const changesOf = <R>(
  snapshot: Effect.Effect<string, never, R>,
  initial: string,
  countFiles: () => number = () => 0,
): Effect.Effect<void, never, R> => {
  let last = initial
  return Effect.gen(function* () {
    while (true) {
      const current = yield* Effect.delay(snapshot, POLL_MS * Math.max(1, countFiles() / FILES_PER_POLL))
      if (current === last || current !== (yield* Effect.delay(snapshot, QUIET))) continue
      last = current
      return
    }
  })
}
