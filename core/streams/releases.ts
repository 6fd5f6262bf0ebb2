/* Decides which of two releases keeps a table while both run, as in a rolling deploy. */
import { Clock, Effect, Schedule } from "effect"
import { makeStreamTrouble } from "../history/feed/presence.ts"
import { Storage } from "../storage/storage.ts"
import type { Plan } from "./plan.ts"

/**
 * Returns a function that ranks the definitions of this runtime's Streams, as `OpenStream.since`. A runtime that started later
 * ranks higher. Within one runtime, the definitions that were first used later do.
 */
export const makeRanking = Effect.gen(function* () {
  const startedAt = yield* Clock.currentTimeMillis
  const orderOfUse = new Map<string, number>()
  return ({ definitions }: Plan): number => startedAt + orderOfUse.getOrInsert(definitions, orderOfUse.size)
})

/**
 * Waits while a newer release has a Stream open on the same table. Otherwise the two would undo each other's work for as long
 * as both run. Failing would not help, because a restart would make this release the newer one.
 */
export const untilNewest = Effect.fnUntraced(function* ({ revisions, definitions, position }: Plan, since: number) {
  const storage = yield* Storage
  const setTrouble = yield* makeStreamTrouble([...revisions.keys()])
  const isSuperseded = Effect.gen(function* () {
    const isNewer = (yield* storage.openStreams(yield* Clock.currentTimeMillis)).some(
      (other) =>
        other.lineage === position.lineage &&
        other.definitions !== definitions &&
        (other.since > since || (other.since === since && other.definitions! > definitions)),
    )
    const detail =
      "waits, because a process that started later keeps the same table with other monitors. It goes on when that one stops, or a minute after it crashes"
    yield* setTrouble(isNewer ? { cause: "stream_outdated", detail } : null)
    return isNewer
  })
  yield* Effect.repeat(isSuperseded, { while: (waits) => waits, schedule: Schedule.spaced("1 second") })
}, Effect.scoped)
