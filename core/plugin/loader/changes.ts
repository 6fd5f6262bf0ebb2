import { Effect } from "effect"

const POLL = "500 millis"

/**
 * How long the files must stay the same before a change counts. Editors write a file in several steps, and a checkout
 * changes many files.
 */
const QUIET = "200 millis"

/**
 * Returns an effect that waits until `snapshot` stays at a new value: at first, one other than `initial`. It
 * polls, because file events miss swapped symbolic links, network volumes and many container mounts.
 */
export const changesOf = <R>(
  snapshot: Effect.Effect<string, never, R>,
  initial: string,
): Effect.Effect<void, never, R> => {
  let last = initial
  return Effect.gen(function* () {
    while (true) {
      const current = yield* Effect.delay(snapshot, POLL)
      if (current === last || current !== (yield* Effect.delay(snapshot, QUIET))) continue
      last = current
      return
    }
  })
}
