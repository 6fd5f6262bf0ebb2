/* SQLite answers at once, so nothing could happen between two reads of a Stream. This lets time pass there. */
import { Effect, Layer } from "effect"
import { Storage } from "../../../core/index.ts"
import type { Random } from "../../../server/devnet/simulated/random.ts"

/** Delays some reads, and some of their results, by up to `mostMs`. */
export const slowReads = (random: Random, mostMs: number) => {
  const delay = Effect.suspend(() => (random.chance(0.25) ? Effect.sleep(mostMs * random.next() ** 3) : Effect.void))
  const slow =
    <Input extends ReadonlyArray<unknown>, A, E>(read: (...input: Input) => Effect.Effect<A, E>) =>
    (...input: Input) =>
      delay.pipe(
        Effect.andThen(() => read(...input)),
        Effect.tap(delay),
      )
  return Layer.effect(
    Storage,
    Storage.useSync((storage) => ({
      ...storage,
      networkSnapshot: slow(storage.networkSnapshot),
      lateMatches: slow(storage.lateMatches),
      anchors: slow(storage.anchors),
      feedPage: slow(storage.feedPage),
      feedStates: slow(storage.feedStates),
    })),
  )
}
