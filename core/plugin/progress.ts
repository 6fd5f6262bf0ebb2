import { Clock, Context, Effect } from "effect"

/** @internal The effect that a node's client runs for each answer, which shows that slow work still advances. */
export const NoteProgress = Context.Reference<Effect.Effect<void>>("blockwatcher/NoteProgress", {
  defaultValue: () => Effect.void,
})

/**
 * Makes a timeout that starts again with each answer of a node. Works that share a node's rate can share the timeout, so
 * that none fails because it waits for the others.
 *
 * @internal
 */
export const makeStallTimeout = <Stalled>(ms: number, stalled: () => Stalled) => {
  let answeredAt = -Infinity
  const note = Effect.map(Clock.currentTimeMillis, (now) => void (answeredAt = now))
  const stall = Effect.gen(function* () {
    for (let leftMs = ms; leftMs > 0; leftMs = answeredAt + ms - (yield* Clock.currentTimeMillis))
      yield* Effect.sleep(leftMs)
    return yield* Effect.fail(stalled())
  })
  return Effect.fnUntraced(function* <A, E, R>(work: Effect.Effect<A, E, R>) {
    const noting = Effect.provideService(work, NoteProgress, Effect.andThen(note, yield* NoteProgress))
    return yield* Effect.raceFirst(Effect.tap(noting, note), stall)
  })
}
